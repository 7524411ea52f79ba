package shim

import (
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/rowelhq/rowel/core/internal/chans"
)

const (
	quietTime    = time.Second // without a job starting or ending, before the first check
	trimInterval = 10 * time.Second

	// Bytes allocated before a trim. The runtime's first collection takes more than 1 MiB of metadata for good, so a
	// shim that has run only a few jobs is smaller without any.
	firstTrimBytes = 2 << 20
	trimBytes      = 256 << 10
)

// trimMemory returns garbage to the kernel while the shim is quiet. The runtime alone would keep a heap of 4 MiB for
// each running job. busy receives a value when a job starts or ends.
func trimMemory(busy <-chan struct{}) {
	trimmed, _ := heapBytes()
	timer := time.NewTimer(quietTime)
	for {
		select {
		case <-busy:
			timer.Reset(quietTime)
		case <-timer.C:
			if allocated, live := heapBytes(); worthTrimming(allocated-trimmed, live) {
				debug.FreeOSMemory()
				trimmed = allocated
			}
			timer.Reset(trimInterval)
		}
	}
}

// worthTrimming takes the bytes allocated since the last trim, and those that the last collection found live, if any.
func worthTrimming(allocated, live uint64) bool {
	if live == 0 {
		return allocated > firstTrimBytes
	}
	return allocated > max(trimBytes, live/4)
}

// heapBytes does not use runtime.ReadMemStats, which costs most of the first collection's metadata.
func heapBytes() (allocated, live uint64) {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64(), samples[1].Value.Uint64()
}

// noteBusy postpones trimMemory.
func (s *server) noteBusy() { chans.Notify(s.busy) }
