package procfs

import (
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// reaping keeps the I/O of one child out of the figures of another.
var reaping struct {
	sync.Mutex
	buffer [4096]byte
	io     int    // /proc/self/io if positive; opening it for each child would slow down short jobs
	peak   uint64 // of this process's memory when it was last read; it never falls
}

// launcherSlack covers the kernel's inexact count of resident pages.
const launcherSlack = 2 << 20

// Reap is wait4 with WNOHANG, and returns what the child and its own reaped children have used.
//
// The child's peak memory includes this process's, which it had between fork and exec, so RSS is 0 unless it is higher.
// Only root can read the I/O of a dead child, but the kernel adds it to the parent's.
func Reap(pid int) (reaped int, status unix.WaitStatus, used Usage, err error) {
	reaping.Lock()
	defer reaping.Unlock()
	buffer := reaping.buffer[:]
	if reaping.io <= 0 {
		reaping.io, _ = unix.Open("/proc/self/io", unix.O_RDONLY|unix.O_CLOEXEC, 0) // without it, the reads are empty
	}
	var final unix.Rusage
	before := readStart(buffer[:256], reaping.io)
	if reaped, err = unix.Wait4(pid, &status, unix.WNOHANG|unix.WALL, &final); reaped <= 0 {
		return reaped, status, used, err
	}
	if after := readStart(buffer[256:], reaping.io); len(before) > 0 && len(after) > 0 {
		read := keyed(after, "rchar:") - keyed(before, "rchar:")
		used.Read, used.Written = read-min(read, uint64(len(before))), keyed(after, "wchar:")-keyed(before, "wchar:")
	}
	used.User, used.System = time.Duration(final.Utime.Nano()), time.Duration(final.Stime.Nano())
	peak := uint64(final.Maxrss) << 10
	if peak > reaping.peak+launcherSlack {
		reaping.peak = keyed(readInto(buffer, "/proc/self/status"), "VmHWM:") << 10
	}
	if peak > reaping.peak+launcherSlack {
		used.RSS = peak
	}
	return reaped, status, used, nil
}

// readInto returns the start of a file, which is empty if that cannot be read.
func readInto(buffer []byte, path string) []byte {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	return readStart(buffer, fd)
}

func readStart(buffer []byte, fd int) []byte {
	n, _ := unix.Pread(fd, buffer, 0)
	return buffer[:max(n, 0)]
}
