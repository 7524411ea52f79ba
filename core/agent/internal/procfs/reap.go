package procfs

import (
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// reaping keeps the I/O of one child out of the figures of another.
var reaping sync.Mutex

// launcherSlack covers the kernel's inexact count of resident pages.
const launcherSlack = 2 << 20

// Reap is wait4 with WNOHANG, and returns what the child and its own reaped children have used.
//
// The child's peak memory includes this process's, which it had between fork and exec, so RSS is 0 unless it is higher.
// Only root can read the I/O of a dead child, but the kernel adds it to the parent's.
func Reap(pid int) (reaped int, status unix.WaitStatus, used Usage, err error) {
	reaping.Lock()
	defer reaping.Unlock()
	var buffer [4096]byte
	var final unix.Rusage
	before := readInto(buffer[:256], "/proc/self/io")
	if reaped, err = unix.Wait4(pid, &status, unix.WNOHANG|unix.WALL, &final); reaped <= 0 {
		return reaped, status, used, err
	}
	if after := readInto(buffer[256:], "/proc/self/io"); len(before) > 0 && len(after) > 0 {
		read := keyed(after, "rchar:") - keyed(before, "rchar:")
		used.Read, used.Written = read-min(read, uint64(len(before))), keyed(after, "wchar:")-keyed(before, "wchar:")
	}
	used.User, used.System = time.Duration(final.Utime.Nano()), time.Duration(final.Stime.Nano())
	if peak := uint64(final.Maxrss) << 10; peak > keyed(readInto(buffer[:], "/proc/self/status"), "VmHWM:")<<10+launcherSlack {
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
	n, _ := unix.Read(fd, buffer)
	return buffer[:max(n, 0)]
}
