package cgroup

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// canCloneInto reports whether clone3 takes a cgroup, as from Linux 5.7 on, unless a seccomp filter blocks it. The probe
// names a descriptor that cannot exist, so it creates no process.
var canCloneInto = sync.OnceValue(func() bool {
	arguments := [11]uint64{0: unix.CLONE_INTO_CGROUP, 10: math.MaxInt32} // struct clone_args: flags and cgroup
	_, _, errno := unix.Syscall(unix.SYS_CLONE3, uintptr(unsafe.Pointer(&arguments)), unsafe.Sizeof(arguments), 0)
	return errno == unix.EBADF
})

// ownThreads is more than a shim has.
const ownThreads = 256

// forkInside moves this process into the group while it forks. The caller must start no other process meanwhile.
func (g *unifiedGroup) forkInside(fork func() error) (err error) {
	membership, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return fmt.Errorf("find own cgroup: %w", err)
	}
	home := pathIn(string(membership), "")
	if home == "" {
		return errors.New("find own cgroup: /proc/self/cgroup has no entry for version 2")
	}
	if limit := figure(g.dir, "pids.max", ""); limit > 0 {
		if err := writeNumber(g.dir, "pids.max", limit+ownThreads); err == nil { // fails near the kernel's maximum
			defer g.restoreLimit(limit)
		}
	}
	if err := g.add(os.Getpid()); err != nil {
		return fmt.Errorf("enter cgroup: %w", err)
	}
	return errors.Join(fork(), writeNumber(filepath.Join(g.mount, home), "cgroup.procs", uint64(os.Getpid())))
}

func (g *unifiedGroup) restoreLimit(processes uint64) {
	_ = writeNumber(g.dir, "pids.max", processes) // the kernel has accepted this value before
}
