package imagestore

import (
	"archive/tar"
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// enrootFiles returns an archive with an image's configuration in the files in which enroot keeps it.
func enrootFiles(c v1.Config) ([]byte, error) {
	var archive bytes.Buffer
	out := tar.NewWriter(&archive)
	for _, file := range enrootTexts(c) {
		if err := out.WriteHeader(&tar.Header{Name: file[0], Mode: 0o644, Size: int64(len(file[1]))}); err != nil {
			return nil, err
		}
		if _, err := out.Write([]byte(file[1])); err != nil {
			return nil, err
		}
	}
	err := out.Close()
	return archive.Bytes(), err
}

// EnrootFiles returns the names and texts of the files in which a squashfs would have the image's OCI configuration.
func (i *Image) EnrootFiles() [][2]string {
	if len(i.Env)+len(i.Workdir)+len(i.Entrypoint) == 0 {
		return nil
	}
	return enrootTexts(v1.Config{Env: i.Env, WorkingDir: i.Workdir, Entrypoint: i.Entrypoint, Cmd: i.Cmd})
}

func enrootTexts(c v1.Config) [][2]string {
	return [][2]string{
		{"etc/environment", environmentFile(c)},
		{"etc/fstab", fstabFile(c)},
		{"etc/rc", rcFile(c)},
		{"etc/rc.local", "# /etc/rc sources this file before it runs the entry point.\n"},
	}
}

// environmentFile has a variable on each line, so a newline in a value becomes a space.
func environmentFile(c v1.Config) string {
	var text strings.Builder
	for _, variable := range c.Env {
		fmt.Fprintln(&text, strings.ReplaceAll(variable, "\n", " "))
	}
	return text.String()
}

// fstabFile makes each volume writable.
func fstabFile(c v1.Config) string {
	var text strings.Builder
	for _, volume := range slices.Sorted(maps.Keys(c.Volumes)) {
		if strings.HasPrefix(volume, "/") && !strings.ContainsAny(volume, " \t\r\n\\$") && !strings.Contains(volume, "..") {
			fmt.Fprintf(&text, "${ENROOT_ROOTFS}%s %[1]s none x-create=dir,bind,rw,nosuid,nodev\n", volume)
		}
	}
	return text.String()
}

// rcFile changes to the working directory, and runs the entry point with the script's arguments or the default command.
func rcFile(c v1.Config) string {
	if len(c.Entrypoint)+len(c.Cmd) == 0 {
		c.Cmd = []string{"/bin/sh"}
	}
	workdir := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`").Replace(cmp.Or(c.WorkingDir, "/"))
	return fmt.Sprintf(`mkdir -p "%s" 2> /dev/null
cd "%[1]s" && unset OLDPWD || exit 1

if [ -s /etc/rc.local ]; then
    . /etc/rc.local
fi

if [ $# -gt 0 ]; then
    exec %[2]s "$@"
else
    exec %[2]s %[3]s
fi
`, workdir, shellWords(c.Entrypoint), shellWords(c.Cmd))
}

func shellWords(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return strings.Join(quoted, " ")
}
