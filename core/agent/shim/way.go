package shim

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// nobody is a user that every Unix has and that owns nothing.
const nobody = 65534

// TryWay tells what keeps the users of this machine from the directories that their jobs need.
func TryWay(spoolDir, tmpDir string) error {
	if os.Geteuid() != 0 {
		return nil // all jobs are of the agent's own user
	}
	stranger := account{credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	return stranger.do(func() error { return checkWay(spoolDir, tmpDir) })
}

// checkWay tells whether the caller can pass to the spool, where a job's script and the agent's socket are, and to where
// jobs have their temporary directories. It blames the directory that is to be opened.
func checkWay(spoolDir, tmpDir string) error {
	for _, way := range []struct{ to, key string }{{spoolDir, "spool_dir"}, {tmpDir, "tmp_dir"}} {
		if mayPass(way.to) {
			continue
		}
		closed := way.to
		for parent := filepath.Dir(closed); parent != closed && !mayPass(parent); parent = filepath.Dir(closed) {
			closed = parent
		}
		return fmt.Errorf("%[1]s is not accessible to them, and jobs need %[2]s: chmod o+x %[1]s, or set %[3]s in the agent's configuration", closed, way.to, way.key)
	}
	return nil
}

// mayPass checks the thread's file system credentials, which the kernel uses with AT_EACCESS.
func mayPass(dir string) bool {
	return unix.Faccessat(unix.AT_FDCWD, dir, unix.X_OK, unix.AT_EACCESS) == nil
}
