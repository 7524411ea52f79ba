package container

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// withoutFUSE returns the variable with which a task unpacks its image, and finds the programs in the directory "path".
func (j *testJob) withoutFUSE() string {
	put(j.T, j.dir+"/path/squashfuse_ll", "#!/bin/sh\nexit 1")
	return " PATH=" + j.dir + "/path:/bin"
}

func TestOverwrittenImageIsReported(t *testing.T) {
	j := newTestJob(t, nil)
	j.want("_IMAGE=image.sqsh _NAME=renamed", "", "")
	j.squash("new.sqsh", "-all-root", "-noD")
	must(t, os.Rename(j.dir+"/new.sqsh", j.dir+"/image.sqsh"))
	j.want("_IMAGE=image.sqsh _NAME=unpacked"+j.withoutFUSE(), "", "rowel: unpacking…")
	_, finish := j.background("_IMAGE=image.sqsh _NAME=mounted", "echo up; read -r x")
	put(t, j.dir+"/image.sqsh", "another image")
	if got := finish(); !strings.Contains(got, "image.sqsh: the file was overwritten") {
		t.Errorf("the running task ended with %q", got)
	}
	j.want("_NAME=mounted", "echo ran", "container image …image.sqsh: the file was overwritten…[exit status 1]")
	j.want("_NAME=renamed", "cat /etc/marker", "original")
	j.want("_NAME=unpacked", "cat /etc/marker", "original")
}

// writeSIF wraps image.sqsh in image.sif.
func (j *testJob) writeSIF() {
	squashfs, err := os.ReadFile(j.dir + "/image.sqsh")
	must(j.T, err)
	header := make([]byte, 4096)
	copy(header[32:], "SIF_MAGIC")
	const descriptor = 128
	for offset, value := range map[int]int{
		88: 1, 96: descriptor,
		descriptor:      1<<32 | 0x4004, // a partition that is in use
		descriptor + 17: len(header), descriptor + 25: len(squashfs),
		descriptor + 201: 2<<32 | 1, // the primary one, a squashfs
	} {
		binary.LittleEndian.PutUint64(header[offset:], uint64(value))
	}
	put(j.T, j.dir+"/image.sif", string(header)+string(squashfs))
}

func TestOldUnsquashfsUnpacksSIF(t *testing.T) {
	j := newTestJob(t, nil)
	j.writeSIF()
	program := testenv.Program(t, "unsquashfs", "squashfs-tools")
	const device = `echo "create_inode: could not create character device x, because you're not superuser!" >&2; `
	for _, test := range []struct{ version, end, want string }{
		{"4.3", device, "…original"},
		{"4.3", `rm "$dir/etc/marker"`, "…the image is corrupt…[exit status 1]"},
		{"4.4", device + `: >"$dir/etc/marker"; exit 1`, "…the image is corrupt…[exit status 1]"},
		{"4.4", device + "exit 1", "…original"},
		{"4.4", device + "kill -9 $$", "…[exit status 1]"},
	} {
		put(t, j.dir+"/path/unsquashfs", `#!/bin/sh
			case " $* " in
			" -version ") echo "unsquashfs version `+test.version+` (date)"; exit 1;;
			*" -o "*) [ `+test.version+` != 4.3 ] || exit 1;;
			esac
			[ $1 != -ll ] || exec `+program+` "$@"
			dir=${10}
			`+program+` "$@"; `+test.end)
		j.begin()
		j.want("_IMAGE=image.sif"+j.withoutFUSE(), "cat /etc/marker", test.want)
	}
}
