//go:build wasip1

package sdk

import (
	"runtime"
	"unsafe"

	"github.com/rowelhq/rowel/sdk/abi"
)

// guest holds the buffers whose addresses the host has, so that the garbage collector does not free them. It needs no
// lock, because the host calls one export at a time.
var guest struct {
	in  []uint64 // words, because the columns of a scheduling input are 8-byte aligned
	out []byte
}

//go:wasmexport rowel_abi_v1
func exportVersion() int32 { return abi.Minor }

//go:wasmexport rowel_alloc
func exportAlloc(size uint32) unsafe.Pointer {
	words := (int(size) + 7) / 8
	if words > cap(guest.in) {
		guest.in = nil // lets the garbage collector free the old buffer first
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

// The host calls only the export for the kind in the plugin's manifest.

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

// work passes the request in the input buffer to the plugin, and returns the location of its answer.
func work(size uint32) uint64 {
	defer collect(size)
	return answer(plugin().work(request(size), guest.out))
}

// The state of collect.
var (
	requestBytes   uint64                     // request bytes since the heap statistics were last read
	sampleInterval uint64 = minSampleInterval // the requestBytes at which they are read again
	heap           runtime.MemStats
	collected      uint64 // the heap's TotalAlloc at the last collection
)

// Reading the heap statistics takes longer than answering a small request, and flushes the allocator's caches. So they
// are read only when garbageBytes are expected to have been allocated, at an interval that is measured in request
// bytes.
const (
	minSampleInterval = 32 << 10
	maxSampleInterval = 256 << 10
	requestOverhead   = 1 << 10 // added to each request's size, so that small requests count too
	garbageBytes      = 2 << 20
)

// collect runs a full garbage collection once garbageBytes have been allocated since the last one. size is that of the
// request just answered.
//
// The runtime starts its own collection at 4 MiB, or at twice the live heap. That runs on background goroutines, which
// make progress only during the host's calls. Without collect it may never finish, and memory grows with each call.
func collect(size uint32) {
	requestBytes += requestOverhead + uint64(size)
	if requestBytes < sampleInterval {
		return
	}

	// Sample the heap, and collect if enough has been allocated.
	before := heap.TotalAlloc
	runtime.ReadMemStats(&heap)
	if heap.TotalAlloc-collected >= garbageBytes {
		runtime.GC()
		collected = heap.TotalAlloc
	}

	// Schedule the next sample for when the current allocation rate reaches garbageBytes.
	allocated := max(heap.TotalAlloc-before, 1)
	remaining := collected + garbageBytes - heap.TotalAlloc
	expected := requestBytes * remaining / allocated
	sampleInterval = max(minSampleInterval, min(expected, maxSampleInterval))
	requestBytes = 0
}

// plugin returns the registered plugin, and panics if there is none.
func plugin() Plugin {
	if registered == nil {
		panic("the plugin did not call sdk.Register in an init function")
	}
	return registered
}

// request returns the first size bytes of the input buffer, which the host has filled.
func request(size uint32) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(guest.in))), int(size))
}

// answer returns the address and length of out as an abi.Result, or 0 if out is empty. It keeps out alive until the
// next answer.
func answer(out []byte) uint64 {
	if len(out) == 0 {
		return 0
	}
	guest.out = out[:len(out):cap(out)]
	address := uint32(uintptr(unsafe.Pointer(unsafe.SliceData(out))))
	return uint64(abi.NewResult(address, uint32(len(out))))
}
