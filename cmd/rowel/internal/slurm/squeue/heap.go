package squeue

import (
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// slowAnswer is the time after which an answer is probably a long queue.
const slowAnswer = 10 * time.Millisecond

// useHugePages gives the heap free space in transparent huge pages, which many distributions grant only on request.
// Page faults are otherwise a third of the time for a long queue. The space takes no memory until it is used.
var useHugePages = sync.OnceFunc(func() {
	if unix.Madvise(make([]byte, 64<<20), unix.MADV_HUGEPAGE) == nil {
		runtime.GC()
	}
})
