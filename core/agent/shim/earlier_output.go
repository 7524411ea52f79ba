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

// replaceFile renames a file, and creates an empty one with its name and permissions. After an error nothing has changed.
func replaceFile(dir int, name, hidden string, file *unix.Stat_t) error {
	hidden, err := claimName(dir, hidden, file.Size)
	if err != nil {
		return err
	}
	if err := unix.Renameat(dir, name, dir, hidden); err != nil {
		return errors.Join(os.NewSyscallError("rename", err), unix.Unlinkat(dir, hidden, 0))
	}
	empty, err := openAt(dir, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL, 0o600)
	if errors.Is(err, unix.EEXIST) {
		return nil
	}
	if err != nil {
		return errors.Join(os.NewSyscallError("create", err), unix.Renameat(dir, hidden, dir, name))
	}
	copyPermissions(empty, fmt.Sprintf("/proc/self/fd/%d/%s", dir, hidden), file)
	return unix.Close(empty)
}

// claimName creates a file with an unused name, since NFS has no RENAME_NOREPLACE. It fails if there is no room for so many
// bytes: the rerun will write at least as much as the attempt that is kept.
func claimName(dir int, name string, bytes int64) (string, error) {
	file, err := openAt(dir, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL, 0o600)
	if errors.Is(err, unix.EEXIST) { // job IDs were reused
		return claimName(dir, name+"~", bytes)
	}
	if err != nil {
		return "", os.NewSyscallError("create", err)
	}
	if err := errors.Join(checkRoom(file, bytes), unix.Close(file)); err != nil {
		return "", errors.Join(err, unix.Unlinkat(dir, name, 0))
	}
	return name, nil
}

// checkRoom reserves the bytes, which obeys quotas. Where that is not supported, as in NFS 3, only free space counts.
func checkRoom(file int, bytes int64) error {
	err := unix.Fallocate(file, 0, 0, bytes)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return err
	}
	var disk unix.Statfs_t
	if err != nil && unix.Fstatfs(file, &disk) == nil && disk.Blocks > 0 && disk.Bavail*uint64(disk.Bsize) < uint64(bytes) {
		return unix.ENOSPC
	}
	return nil
}

// copyPermissions gives a new file of mode 0600 the group, mode and ACL of another. It stays private if it cannot have the same
// group or ACL, because the mode would then admit other users.
func copyPermissions(to int, from string, file *unix.Stat_t) {
	const maxAttributeBytes = 64 << 10
	if unix.Fchown(to, -1, int(file.Gid)) != nil {
		return
	}
	_ = unix.Fremovexattr(to, "system.posix_acl_access") // the directory may have given it one
	acl := make([]byte, maxAttributeBytes)
	for _, name := range []string{"system.posix_acl_access", "system.nfs4_acl"} {
		size, err := unix.Lgetxattr(from, name, acl)
		if err == nil {
			_ = unix.Fsetxattr(to, name, acl[:size], 0) // this sets the mode too
		}
		if !errors.Is(err, unix.ENODATA) && !errors.Is(err, unix.EOPNOTSUPP) {
			return
		}
	}
	_ = unix.Fchmod(to, file.Mode&0o666) // some file systems have no modes
}
