// Package prefault has another CPU map the heap pages that package initialization is about to use. Page faults are a
// third of a short command's time. Like package redirect, it is initialized early because it imports so little.
package prefault

import (
	"runtime"
	"syscall"
	"unsafe"
)

const (
	probeBytes    = 72 << 10   // whole heap pages, and too many for the stack
	heapBytes     = 1280 << 10 // about what a short command allocates
	populateWrite = 23         // MADV_POPULATE_WRITE, from Linux 5.14
)

// The advice changes no memory's content, so a wrong address or a refusal only loses the gain.
func init() {
	if runtime.GOMAXPROCS(0) == 1 { // as in shims, whose memory adds up
		return
	}
	probe := make([]byte, probeBytes)
	next := uintptr(unsafe.Pointer(&probe[0])) + probeBytes // a new heap grows upwards
	go func() { _, _, _ = syscall.RawSyscall(syscall.SYS_MADVISE, next, heapBytes, populateWrite) }()
}
