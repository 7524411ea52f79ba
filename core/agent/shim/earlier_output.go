package shim

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/pattern"
)

// notKeptError says why an earlier attempt's output is truncated instead of moved. The job runs all the same.
type notKeptError struct {
	path  string
	cause error
}

func (e notKeptError) Error() string {
	return fmt.Sprintf("the earlier output in %s is not kept: %v", e.path, e.cause)
}

// appendsTo reports whether the job keeps what an output file has. A rerun does not erase the output of other jobs.
func (j *job) appendsTo(path string) bool {
	return j.info.Spec.On().Append || slices.Contains(j.order.GetLaunch().GetEarlierOutput().GetShared(), path)
}

// moveEarlierOutput gives the file of the last attempt a hidden name, and puts an empty one in its place. It does nothing
// unless the path is a regular file that the job can have written. A first attempt keeps the default file of an older job
// with its ID, as of another cluster, as attempt 0. It can hang.
func (j *job) moveEarlierOutput(acc account, path string) error {
	earlier := j.order.GetLaunch().GetEarlierOutput()
	parent, name := filepath.Split(path)
	reusesName := j.info.Attempt == 1 && name == "slurm-"+j.info.DisplayID()+".out"
	if (earlier == nil && !reusesName) || j.appendsTo(path) {
		return nil
	}
	nameOf := func(attempt uint32) string { return pattern.EarlierFile(name, j.info.ID, attempt) }
	err := acc.do(func() error {
		dir, err := acc.openPath(parent+".", unix.O_PATH|unix.O_DIRECTORY, 0)
		if err != nil {
			return nil // opening the file reports it, or creates the directory
		}
		defer unix.Close(dir)
		if expired := earlier.GetExpiredAttempt(); expired > 0 {
			_ = unix.Unlinkat(dir, nameOf(expired), 0) // that attempt may have left none
		}
		var file unix.Stat_t
		if unix.Fstatat(dir, name, &file, unix.AT_SYMLINK_NOFOLLOW) != nil {
			return nil
		}
		isOlder := time.Unix(file.Mtim.Unix()).Before(j.info.SubmittedAt.Add(-clockTolerance))
		if file.Mode&unix.S_IFMT != unix.S_IFREG || isOtherPerson(file.Uid) || (isOlder && !reusesName) {
			return nil
		}
		return replaceFile(dir, name, nameOf(earlier.GetAttempt()), &file)
	})
	if err != nil {
		return notKeptError{path: path, cause: err}
	}
	return nil
}

// replaceFile renames a file, and creates an empty one with its name, mode and group. After an error nothing has changed.
func replaceFile(dir int, name, hidden string, file *unix.Stat_t) error {
	// NFS has no RENAME_NOREPLACE. A hidden name is taken only if job IDs were reused.
	for unix.Fstatat(dir, hidden, new(unix.Stat_t), unix.AT_SYMLINK_NOFOLLOW) == nil {
		hidden += "~"
	}
	if err := unix.Renameat(dir, name, dir, hidden); err != nil {
		return os.NewSyscallError("rename", err)
	}
	empty, err := openAt(dir, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL, 0o600)
	if errors.Is(err, unix.EEXIST) {
		return nil
	}
	if err != nil { // the directory or the quota is full
		return errors.Join(os.NewSyscallError("create", err), unix.Renameat(dir, hidden, dir, name))
	}
	mode := file.Mode & 0o666
	if unix.Fchown(empty, -1, int(file.Gid)) != nil {
		mode &^= 0o060 // it would be another group's
	}
	_ = unix.Fchmod(empty, mode) // some file systems have no modes
	return unix.Close(empty)
}
