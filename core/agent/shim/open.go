package shim

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
)

const (
	maxLinks      = 40     // in one path, as in the kernel
	procRootInode = 1      // PROC_ROOT_INO
	noSymlinks    = 0x2000 // ST_NOSYMFOLLOW

	leasePoll    = 20 * time.Millisecond
	leaseTimeout = 5 * time.Minute // the kernel ends a lease after fs.lease-break-time, by default 45 s
)

var (
	errProcessPath = errors.New("permission denied: the path leads to a process's directory in /proc; name an ordinary file")
	// errOwnDescriptor is for a path that leads to /proc/self/fd/N. It would be the agent's descriptor, not the job's.
	errOwnDescriptor = errors.New("permission denied: the path leads to /proc/self/fd; name an ordinary file")

	errProcFile = errors.New("permission denied: a file in /proc cannot hold a job's output; name an ordinary file")
)

// openAs opens a path with an account's rights. It does not wait for the other end of a
// pipe: a job whose output is a pipe that nobody reads is refused rather than stuck.
func openAs(acc account, path string, flags int, mode uint32) (*os.File, error) {
	fd := -1
	open := func() (err error) {
		fd, err = acc.openPath(path, flags|unix.O_NONBLOCK|unix.O_NOCTTY, mode)
		return err
	}
	err := acc.do(open)
	// The file has a lease, such as an NFS delegation. The first attempt has told its holder to give it up.
	for late := time.Now().Add(leaseTimeout); errors.Is(err, unix.EWOULDBLOCK) && time.Now().Before(late); {
		time.Sleep(leasePoll)
		err = acc.do(open)
	}
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	if err := unix.SetNonblock(fd, false); err != nil {
		_ = unix.Close(fd)
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), nil
}

// openOutputAs is openAs for a file that this process also reads or writes itself. It refuses all of /proc, whose
// files check the credentials of each read and write.
func openOutputAs(acc account, path string, flags int, mode uint32) (*os.File, error) {
	file, err := openAs(acc, path, flags, mode)
	if err == nil && isProc(int(file.Fd())) {
		_ = file.Close()
		return nil, &os.PathError{Op: "open", Path: path, Err: errProcFile}
	}
	return file, err
}

// openPath is open(2), but does not enter /proc/PID: whatever a thread's credentials are, the kernel lets it into the
// memory and descriptors of its own process. Symbolic links are therefore followed here, one component at a time,
// which needs no openat2 and cannot be raced. O_CREAT also creates missing directories. The caller is within do.
func (a account) openPath(path string, flags int, mode uint32) (int, error) {
	dir := unix.AT_FDCWD
	enter := func(next int) {
		if dir >= 0 {
			_ = unix.Close(dir)
		}
		dir = next
	}
	defer enter(-1)
	guard := linkGuard{submittedAt: a.submittedAt, creates: flags&unix.O_CREAT != 0}
	for links := 0; ; {
		name, rest, inner := strings.Cut(path, "/")
		if name == "" && inner {
			name = "/"
		}
		if name, rest = cmp.Or(name, "."), strings.TrimLeft(rest, "/"); isProcess(dir, name) {
			if _, own := core.OwnDescriptor("/proc/" + name + "/" + rest); own {
				return -1, errOwnDescriptor
			}
			if a.credential != nil || isOwnProcess(dir, name) {
				return -1, errProcessPath
			}
			return openAt(dir, path, flags, mode) // the agent's own user gains nothing, and may mean /proc/1/fd/1
		}
		how := flags
		if inner {
			how = unix.O_PATH | unix.O_DIRECTORY
		}
		onlyNew := !inner && guard.protectsFromWriting()
		if onlyNew {
			how |= unix.O_EXCL
		}
		fd, err := openAt(dir, name, how|unix.O_NOFOLLOW, mode)
		if err == unix.ENOENT && inner && flags&unix.O_CREAT != 0 {
			if err = unix.Mkdirat(dir, name, 0o755); err == nil || err == unix.EEXIST { // another job may have been faster
				fd, err = openAt(dir, name, how|unix.O_NOFOLLOW, mode)
			}
		}
		switch {
		case err == nil && inner:
			enter(fd)
			guard.entered(dir, rest)
			path = rest
			continue
		case err == unix.EEXIST && onlyNew:
			return -1, guard.refusal()
		case err == nil && guard.protectsFromReading(fd):
			_ = unix.Close(fd)
			return -1, guard.refusal()
		case err != unix.ELOOP && err != unix.ENOTDIR:
			return fd, err
		}
		if links++; links > maxLinks {
			return -1, unix.ELOOP
		}
		target, link, err := linkTarget(dir, name, inner)
		if err != nil {
			return -1, err
		}
		if !a.trustsLinks && !guard.follow(name, &link, rest) {
			return -1, guard.refusal()
		}
		path = target
		if inner {
			path += "/" + rest
		}
	}
}

func openAt(dir int, name string, flags int, mode uint32) (fd int, err error) {
	for err = unix.EINTR; err == unix.EINTR; {
		fd, err = unix.Openat(dir, name, flags|unix.O_CLOEXEC, mode)
	}
	return fd, err
}

// linkTarget returns the path that a name stands for, under the kernel's rules for following links: the mount option
// nosymfollow, and fs.protected_symlinks for the last component.
func linkTarget(dir int, name string, inner bool) (_ string, link unix.Stat_t, _ error) {
	fd, err := openAt(dir, name, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return "", link, err
	}
	defer unix.Close(fd)
	var parent unix.Stat_t
	var mount unix.Statfs_t
	if err := errors.Join(unix.Fstat(fd, &link), unix.Fstatat(dir, ".", &parent, 0), unix.Fstatfs(fd, &mount)); err != nil {
		return "", link, fmt.Errorf("symbolic link %s: %w", name, err)
	}
	const shared = unix.S_ISVTX | unix.S_IWOTH
	switch isLink := link.Mode&unix.S_IFMT == unix.S_IFLNK; {
	case !isLink && inner && link.Mode&unix.S_IFMT != unix.S_IFDIR:
		return "", link, unix.ENOTDIR
	case !isLink: // it was replaced meanwhile
		return name, unix.Stat_t{}, nil
	case mount.Flags&noSymlinks != 0:
		return "", link, unix.ELOOP
	case !inner && parent.Mode&shared == shared && link.Uid != parent.Uid && int(link.Uid) != os.Geteuid():
		return "", link, unix.EACCES
	}
	target := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(fd, "", target)
	return string(target[:max(n, 0)]), link, err
}

func isProc(fd int) bool {
	var mount unix.Statfs_t
	return unix.Fstatfs(fd, &mount) == nil && mount.Type == unix.PROC_SUPER_MAGIC
}

// isProcess reports whether a name in a directory is that of a process or thread in a procfs.
func isProcess(dir int, name string) bool {
	if _, err := strconv.ParseUint(name, 10, 32); err != nil && name != "self" && name != "thread-self" {
		return false
	}
	var info unix.Stat_t
	return unix.Fstat(dir, &info) == nil && info.Ino == procRootInode && isProc(dir)
}

func isOwnProcess(proc int, name string) bool {
	var info unix.Stat_t
	return strings.HasSuffix(name, "self") || unix.Fstatat(proc, "self/task/"+name, &info, 0) == nil
}
