//go:build wasip1

package sdk

import (
	"runtime"
	"unsafe"

	"github.com/rowelhq/rowel/sdk/abi"
)

// guest holds what the host was given pointers to, so that the collector keeps it. The
// host calls one export at a time.
var guest struct {
	in  []uint64 // words, because a picture's columns are 8-aligned
	out []byte
}

//go:wasmexport rowel_abi_v1
func exportVersion() int32 { return abi.Minor }

//go:wasmexport rowel_alloc
func exportAlloc(size uint32) unsafe.Pointer {
	words := (int(size) + 7) / 8
	if words > cap(guest.in) {
		guest.in = nil // let the collector have it before asking for more
		guest.in = make([]uint64, max(words+words/4, 1))
	}
	return unsafe.Pointer(unsafe.SliceData(guest.in))
}

//go:wasmexport rowel_describe
func exportDescribe() uint64 { return answer(plugin().describe()) }

//go:wasmexport rowel_configure
func exportConfigure(size uint32) uint64 {
	if err := SetUp(plugin(), request(size)); err != nil {
		return answer([]byte(err.Error()))
	}
	return 0
}

// The host calls the one of these that the manifest's kind names.

//go:wasmexport rowel_policy_cycle
func exportPolicyCycle(size uint32) uint64 { return work(size) }

//go:wasmexport rowel_check
func exportCheck(size uint32) uint64 { return work(size) }

//go:wasmexport rowel_admit
func exportAdmit(size uint32) uint64 { return work(size) }

//go:wasmexport rowel_react
func exportReact(size uint32) uint64 { return work(size) }

//go:wasmexport rowel_gate
func exportGate(size uint32) uint64 { return work(size) }

func work(size uint32) uint64 {
	defer collect(size)
	return answer(plugin().work(request(size), guest.out))
}

var (
	asked     uint64 // bytes of requests since the heap was last looked at
	glance    uint64 = minGlance
	heap      runtime.MemStats
	collected uint64 // bytes that had been allocated when the heap was last collected
)

// The heap is looked at after glance bytes of requests, when garbageBytes are expected to be reached. Looking takes longer than
// answering a small request, and empties the allocator's caches.
const (
	minGlance    = 32 << 10
	maxGlance    = 256 << 10
	garbageBytes = 2 << 20
)

// collect ends what the garbage collector may have begun, which it does after 4 MiB, or at twice what the last time left.
// It works on goroutines of its own, and those run only while the host calls: after some hundred calls a collection
// was never over, and memory grew with each that followed.
func collect(size uint32) {
	if asked += 1<<10 + uint64(size); asked < glance {
		return
	}
	before := heap.TotalAlloc
	runtime.ReadMemStats(&heap)
	if heap.TotalAlloc-collected >= garbageBytes {
		runtime.GC()
		collected = heap.TotalAlloc
	}
	expected := asked * (collected + garbageBytes - heap.TotalAlloc) / max(heap.TotalAlloc-before, 1)
	asked, glance = 0, max(minGlance, min(expected, maxGlance))
}

func plugin() Plugin {
	if registered == nil {
		panic("the plugin did not call sdk.Register in an init function")
	}
	return registered
}

func request(size uint32) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(guest.in))), int(size))
}

// answer tells the host where out is. The caller's bytes are kept until the next answer.
func answer(out []byte) uint64 {
	if len(out) == 0 {
		return 0
	}
	guest.out = out[:len(out):cap(out)]
	return uint64(abi.NewResult(uint32(uintptr(unsafe.Pointer(unsafe.SliceData(out)))), uint32(len(out))))
}
