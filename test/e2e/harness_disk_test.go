package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
)

// disk is an ext4 file system of a test's own, in an image file behind a loop device. It
// fails as real ones do.
type disk struct {
	t     testing.TB
	image string
	path  string // where it is mounted
}

// newDisk makes and mounts a disk of so many MiB. Without the rights for it the test is
// skipped, in CI it fails.
func newDisk(t testing.TB, mib int64) *disk {
	t.Helper()
	testenv.Root(t, "mount a file system on a loop device")
	testenv.Program(t, "mkfs.ext4", "e2fsprogs")
	if _, err := os.Stat("/dev/loop-control"); err != nil {
		testenv.Missing(t, "loop devices: %v", err)
	}
	dir, err := os.MkdirTemp("", "rowel-disk-") // not t.TempDir: the mount must go first
	if err != nil {
		t.Fatal(err)
	}
	d := &disk{t: t, image: filepath.Join(dir, "image")}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.WriteFile(d.image, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(d.image, mib<<20); err != nil {
		t.Fatal(err)
	}
	command(t, "mkfs.ext4", "-q", "-F", d.image)
	d.mount(filepath.Join(dir, "mount"))
	return d
}

const mountOptions = "loop,errors=remount-ro" // the latter as distributions mount their disks

// mount mounts the image and unmounts it when the test is over, whatever holds it.
func (d *disk) mount(at string) {
	d.t.Helper()
	d.path = at
	if err := os.Mkdir(at, 0o755); err != nil {
		d.t.Fatal(err)
	}
	command(d.t, "mount", "-o", mountOptions, d.image, at)
	d.t.Cleanup(func() {
		d.thaw()
		_ = exec.Command("umount", "-l", at).Run()
	})
}

// dies makes every later read and write fail with EIO, and nothing that was not on disk
// reach it any more.
func (d *disk) dies() {
	d.t.Helper()
	const shutdown, withoutFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	d.control(shutdown, withoutFlush)
}

// freezes makes writes wait until the disk thaws.
func (d *disk) freezes() {
	d.t.Helper()
	const freeze = 0xc0045877 // FIFREEZE
	d.control(freeze, 0)
}

func (d *disk) thaw() {
	dir, err := os.Open(d.path)
	if err != nil {
		return
	}
	defer dir.Close()
	const thaw = 0xc0045878                             // FITHAW
	_ = unix.IoctlSetPointerInt(int(dir.Fd()), thaw, 0) // it may not be frozen
}

func (d *disk) control(request uint, argument int) {
	d.t.Helper()
	dir, err := os.Open(d.path)
	if err != nil {
		d.t.Fatal(err)
	}
	defer dir.Close()
	if err := unix.IoctlSetPointerInt(int(dir.Fd()), request, argument); err != nil {
		d.t.Fatalf("ioctl %#x on %s: %v", request, d.path, err)
	}
}

// turnsReadOnly has the kernel find an error in the file system, which then takes no more
// writes, also not to open files. An ordinary remount would be refused while they are open.
func (d *disk) turnsReadOnly() {
	d.t.Helper()
	device := filepath.Base(d.device())
	if err := os.WriteFile(filepath.Join("/sys/fs/ext4", device, "trigger_fs_error"), []byte("a test"), 0); err != nil {
		d.t.Fatal(err)
	}
}

// device returns the loop device that is mounted.
func (d *disk) device() string {
	d.t.Helper()
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		d.t.Fatal(err)
	}
	for line := range strings.Lines(string(mounts)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[1] == d.path {
			return fields[0]
		}
	}
	d.t.Fatalf("%s is not mounted", d.path)
	return ""
}

// mountAgain mounts the disk anew, as after a start of the machine.
func (d *disk) mountAgain() {
	d.t.Helper()
	command(d.t, "umount", d.path)
	// A mount namespace of another test can keep the old file system alive. A copy of the image gets a new one.
	command(d.t, "cp", "--sparse=always", d.image, d.image+".next")
	d.image += ".next"
	command(d.t, "mount", "-o", mountOptions, d.image, d.path)
}

// fills takes all room that is left and returns the file that has it.
func (d *disk) fills() string {
	d.t.Helper()
	path := filepath.Join(d.path, "filler")
	file, err := os.Create(path)
	if err != nil {
		d.t.Fatal(err)
	}
	defer file.Close()
	for size := 1 << 20; size >= 512; size /= 2 {
		for chunk := make([]byte, size); err == nil; {
			_, err = file.Write(chunk)
		}
		if !errors.Is(err, unix.ENOSPC) {
			d.t.Fatal(err)
		}
		err = nil
	}
	return path
}

// afterPowerCut returns a disk that holds what had reached the image of this one, which
// must have died: what the machine would find when it has power again.
func (d *disk) afterPowerCut() *disk {
	d.t.Helper()
	dir, err := os.MkdirTemp("", "rowel-disk-")
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = os.RemoveAll(dir) })
	after := &disk{t: d.t, image: filepath.Join(dir, "image")}
	command(d.t, "cp", "--sparse=always", d.image, after.image)
	after.mount(filepath.Join(dir, "mount"))
	return after
}

// remove gives its loop device and its room back before the test is over. Nothing may use it any more.
func (d *disk) remove() {
	d.t.Helper()
	command(d.t, "umount", d.path)
	if err := os.RemoveAll(filepath.Dir(d.image)); err != nil {
		d.t.Fatal(err)
	}
}
