package procfs

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// PathWait is a process that stays in one system call on a file. Path is empty for a file that it is closing.
type PathWait struct{ Name, Path string }

const maxInspectedThreads = 8192

// PathWaits returns the calls on files in which a user's threads among some processes sleep for a whole period. It reads their
// memory, which can block.
func PathWaits(pids []int, uid uint32, period time.Duration) (waits []PathWait) {
	var threads []string
	for _, pid := range pids {
		threads = append(threads, threadsOf(pid)...)
	}
	threads = threads[:min(len(threads), maxInspectedThreads)]
	before := map[string]sleep{}
	for _, thread := range threads {
		if s, onFile := sleepOf(thread, uid); onFile {
			before[thread] = s
		}
	}
	if len(before) == 0 {
		return nil
	}
	time.Sleep(period)
	for _, thread := range threads {
		earlier, slept := before[thread]
		if !slept {
			continue
		}
		if now, _ := sleepOf(thread, uid); now != earlier {
			continue
		}
		name := bytes.TrimSpace(readInto(make([]byte, 64), thread+"/comm"))
		wait := PathWait{Name: string(name), Path: earlier.path}
		if !slices.Contains(waits, wait) {
			waits = append(waits, wait)
		}
	}
	return waits
}

// sleep identifies one call of a thread.
type sleep struct {
	call string // the line of /proc/PID/syscall
	path string
}

func sleepOf(thread string, uid uint32) (s sleep, onFile bool) {
	s.call = string(readInto(make([]byte, 256), thread+"/syscall"))
	number, arguments, valid := parseSyscall(s.call)
	shape, known := shapeOf(number)
	if !valid || !known || !runsAs(thread, uid) {
		return s, false
	}
	switch shape {
	case closesFiles:
		return s, true
	case onDescriptor:
		s.path = descriptorPath(thread, arguments[0])
	case onPath:
		s.path = resolve(thread, unix.AT_FDCWD, arguments[0])
	case onDirectoryAndPath:
		s.path = resolve(thread, int32(arguments[0]), arguments[1])
	}
	return s, filepath.IsAbs(s.path) && !strings.HasPrefix(s.path, "/dev/") // a pipe or a terminal is expected to wait
}

// runsAs is false for a setuid program, whose memory is not its user's to see.
func runsAs(thread string, uid uint32) bool {
	_, ids, _ := bytes.Cut(readInto(make([]byte, 1024), thread+"/status"), []byte("\nUid:"))
	fields := bytes.Fields(ids)
	const realEffectiveSaved = 3
	isOther := func(id []byte) bool { return number(id) != uint64(uid) }
	return len(fields) >= realEffectiveSaved && !slices.ContainsFunc(fields[:realEffectiveSaved], isOther)
}

// parseSyscall reads a line of /proc/PID/syscall. It is not valid for a thread that runs, or is in no call.
func parseSyscall(line string) (number uintptr, arguments [2]uint64, valid bool) {
	fields := strings.Fields(line)
	if len(fields) <= len(arguments) {
		return 0, arguments, false
	}
	var values [3]uint64
	for i := range values {
		value, err := strconv.ParseUint(fields[i], 0, 64)
		if err != nil {
			return 0, arguments, false
		}
		values[i] = value
	}
	return uintptr(values[0]), [2]uint64(values[1:]), true
}

// callShape says which arguments of a system call name its file.
type callShape int

const (
	onDescriptor callShape = iota
	onPath
	onDirectoryAndPath
	closesFiles // their descriptors are gone already
)

func shapeOf(number uintptr) (_ callShape, known bool) {
	switch number {
	case unix.SYS_READ, unix.SYS_WRITE, unix.SYS_PREAD64, unix.SYS_PWRITE64, unix.SYS_READV, unix.SYS_WRITEV, unix.SYS_PREADV,
		unix.SYS_PWRITEV, unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_FTRUNCATE, unix.SYS_FALLOCATE, unix.SYS_GETDENTS64,
		unix.SYS_FSTAT, unix.SYS_FLOCK, unix.SYS_FCNTL, unix.SYS_LSEEK, unix.SYS_COPY_FILE_RANGE, unix.SYS_FCHDIR:
		return onDescriptor, true
	case unix.SYS_EXECVE, unix.SYS_CHDIR, unix.SYS_STATFS, unix.SYS_TRUNCATE, unix.SYS_GETXATTR, unix.SYS_LGETXATTR:
		return onPath, true
	case unix.SYS_OPENAT, unix.SYS_OPENAT2, unix.SYS_STATX, unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2, unix.SYS_MKDIRAT,
		unix.SYS_UNLINKAT, unix.SYS_RENAMEAT2, unix.SYS_READLINKAT, unix.SYS_FCHMODAT, unix.SYS_UTIMENSAT, unix.SYS_LINKAT:
		return onDirectoryAndPath, true
	case unix.SYS_CLOSE, unix.SYS_DUP3, unix.SYS_EXIT_GROUP:
		return closesFiles, true
	}
	shape, known := ownCalls()[number]
	return shape, known
}

func descriptorPath(thread string, fd uint64) string {
	path, _ := os.Readlink(thread + "/fd/" + strconv.FormatUint(fd, 10))
	return path
}

// resolve returns the path at an address of a thread, relative to a directory.
func resolve(thread string, dir int32, address uint64) string {
	var path string
	if memory, err := os.Open(thread + "/mem"); err == nil {
		text := make([]byte, unix.PathMax)
		n, _ := memory.ReadAt(text, int64(address)) // it ends with its mapping
		_ = memory.Close()
		path, _, _ = strings.Cut(string(text[:n]), "\x00")
	}
	if filepath.IsAbs(path) {
		return path
	}
	base, _ := os.Readlink(thread + "/cwd")
	if dir != unix.AT_FDCWD {
		base = descriptorPath(thread, uint64(dir))
	}
	return filepath.Join(base, path)
}
