package bind

import (
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Modes of set_mempolicy(2), and a flag of get_mempolicy(2).
const (
	mpolPreferred   = 1
	mpolBind        = 2
	mpolMemsAllowed = 4
)

// host is what the kernel lets the calling process bind to.
type host struct {
	cpus        []int // of its cpuset, whatever its current affinity
	memoryNodes []int // none: memory policies are unavailable
}

// allowedCPUs asks for every CPU and reads back what the kernel granted.
func allowedCPUs() (ids []int) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, granted unix.CPUSet
	if unix.SchedGetaffinity(0, &before) != nil {
		return nil
	}
	granted.Fill()
	if unix.SchedSetaffinity(0, &granted) != nil {
		return nil
	}
	defer unix.SchedSetaffinity(0, &before)
	if unix.SchedGetaffinity(0, &granted) != nil {
		return nil
	}
	for id := range int(unsafe.Sizeof(granted)) * 8 {
		if granted.IsSet(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// allowedMemoryNodes returns nothing on a kernel without NUMA support and where seccomp blocks the call.
func allowedMemoryNodes() (ids []int) {
	var mask [16]uint64
	_, _, errno := unix.Syscall6(unix.SYS_GET_MEMPOLICY,
		0, uintptr(unsafe.Pointer(&mask)), uintptr(len(mask)*64), 0, mpolMemsAllowed, 0)
	for id := range len(mask) * 64 {
		if errno == 0 && mask[id/64]&(1<<(id%64)) != 0 {
			ids = append(ids, id)
		}
	}
	return ids
}
