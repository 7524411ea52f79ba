package spawn

import (
	"math"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
)

// CanCloneInto reports whether clone3 takes a cgroup, as from Linux 5.7 on, unless a seccomp filter blocks it. The probe
// names a descriptor that cannot exist, so it creates no process.
var CanCloneInto = sync.OnceValue(func() bool {
	arguments := cloneArguments{flags: unix.CLONE_INTO_CGROUP, cgroup: math.MaxInt32}
	_, _, errno := unix.Syscall(unix.SYS_CLONE3, uintptr(unsafe.Pointer(&arguments)), unsafe.Sizeof(arguments), 0)
	return errno == unix.EBADF
})

// addCgroups has the kernel create the child in its cgroup, or else has the child move itself, which can take milliseconds.
func (c *child) addCgroups(dirs []cgroupfs.Dir) error {
	for _, dir := range dirs {
		clonesInto := dir.Unified && CanCloneInto()
		path, flags := dir.JoinFile(), unix.O_WRONLY
		if clonesInto {
			path, flags = dir.Path, unix.O_PATH
		}
		fd, err := unix.Open(path, flags|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		c.opened = append(c.opened, fd)
		if clonesInto {
			c.into = cloneArguments{flags: shareFlags | unix.CLONE_INTO_CGROUP, exitSignal: uint64(unix.SIGCHLD), cgroup: uint64(fd)}
		} else {
			c.add("enter the cgroup", unix.SYS_WRITE, uintptr(fd), address(c, cString("0")), 1)
		}
	}
	return nil
}
