package shim

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
)

// FuzzOpenPath compares openPath with the kernel's resolution, in a tree with all kinds of links.
func FuzzOpenPath(f *testing.F) {
	root := f.TempDir()
	err := errors.Join(
		os.MkdirAll(root+"/d/1", 0o755), os.WriteFile(root+"/d/self", nil, 0o644), unix.Mkfifo(root+"/fifo", 0o644),
	)
	for name, target := range map[string]string{
		"abs": root + "/d", "deep": "d/1", "file": "abs/self", "loop": "loop", "none": "missing", "null": os.DevNull, "slash": "d/",
	} {
		err = errors.Join(err, os.Symlink(target, filepath.Join(root, name)))
	}
	if err != nil {
		f.Fatal(err)
	}
	for _, path := range []string{
		"", "d//self", "abs/self", "deep/../self", "file", "file/", "file/x", "loop", "loop/x", "none", "null", "fifo", "slash/1/.",
	} {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, path string) {
		if strings.Count(path, "..") > 1 || strings.Contains(path, "\x00") || len(path) > 1000 {
			return // it may leave the tree, or is refused before it is resolved
		}
		identify := func(fd int, err error) (found unix.Stat_t, _ error) {
			if err == nil {
				err = errors.Join(unix.Fstat(fd, &found), unix.Close(fd))
			}
			return found, err
		}
		want, wantErr := identify(unix.Open(root+"/"+path, unix.O_NONBLOCK, 0))
		got, err := identify(account{}.openPath(root+"/"+path, unix.O_NONBLOCK, 0))
		if err != wantErr || got.Dev != want.Dev || got.Ino != want.Ino {
			t.Errorf("%q: inode %d (%v), the kernel finds %d (%v)", path, got.Ino, err, want.Ino, wantErr)
		}
	})
}

func TestOpenFollowsNoLinkThatAnotherUserPlanted(t *testing.T) {
	testenv.Root(t, "create another user's link")
	dir := t.TempDir()
	link := dir + "/link"
	if err := errors.Join(unix.Chmod(dir, 0o1777), os.Symlink(os.DevNull, link), os.Lchown(link, nobody, nobody)); err != nil {
		t.Fatal(err)
	}
	if _, err := openAs(account{}, link, unix.O_RDONLY, 0); !os.IsPermission(err) {
		t.Errorf("open: %v, want permission denied", err)
	}
}

// Devices such as /dev/kmsg check capabilities when they are opened.
func TestAccountHasNoCapabilities(t *testing.T) {
	testenv.Root(t, "switch users")
	var sets [2]unix.CapUserData
	err := account{credential: &syscall.Credential{Uid: nobody, Gid: nobody}}.do(func() error {
		return unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	})
	if err != nil || sets[0].Effective|sets[1].Effective != 0 {
		t.Errorf("effective capabilities %x (%v), want none", sets, err)
	}
}
