package plugin

import (
	"fmt"
	"sync"

	"github.com/tetratelabs/wazero/experimental"
	"golang.org/x/sys/unix"
)

const pageSize = 64 << 10

// memory is one instance's linear memory, and implements wazero's MemoryAllocator and LinearMemory. It reserves address
// space for the whole limit at once, and makes it accessible as the guest grows. Growing by copying would take seconds.
type memory struct {
	limit uint64

	mapped []byte // the reserved address space
	usable uint64 // the accessible bytes at its start
	denied bool   // the guest asked for more than the limit
	once   sync.Once
}

// Allocate implements experimental.MemoryAllocator. It cannot return an error, so an instance without memory fails at
// its first Reallocate.
func (m *memory) Allocate(_, maxSize uint64) experimental.LinearMemory {
	size := min(maxSize, m.limit) / pageSize * pageSize
	if size == 0 {
		return m
	}
	mapped, err := unix.Mmap(-1, 0, int(size), unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err == nil {
		m.mapped = mapped
	}
	return m
}

// Reallocate implements experimental.LinearMemory. The address never changes.
func (m *memory) Reallocate(size uint64) []byte {
	if size > uint64(len(m.mapped)) {
		m.denied = true
		return nil
	}
	if size > m.usable {
		if err := unix.Mprotect(m.mapped[m.usable:size], unix.PROT_READ|unix.PROT_WRITE); err != nil {
			m.denied = true
			return nil
		}
		m.usable = size
	}
	return m.mapped[:size:size]
}

// Free implements experimental.LinearMemory. wazero does not call it for every way in which an instance can end, so the
// instance's owner calls it too. The memory must not be accessed afterwards.
func (m *memory) Free() {
	m.once.Do(func() {
		if m.mapped == nil {
			return
		}
		if err := unix.Munmap(m.mapped); err != nil {
			panic(fmt.Sprintf("unmap the memory of a guest: %v", err)) // cannot happen to our own mapping
		}
		m.mapped = nil
	})
}
