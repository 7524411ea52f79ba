package shim

import (
	"runtime"
	"testing"
)

func TestNewShimIsNotTrimmedAndAUsedOneIs(t *testing.T) {
	for _, test := range []struct {
		name            string
		allocated, live uint64
		want            bool
	}{
		{"first job", 1 << 20, 0, false},
		{"many short jobs, no collection yet", 3 << 20, 0, true},
		{"quiet since the last trim", 16 << 10, 1 << 20, false},
		{"busy since the last trim", 1 << 20, 1 << 20, true},
		{"little garbage beside many steps", 1 << 20, 64 << 20, false},
	} {
		if got := worthTrimming(test.allocated, test.live); got != test.want {
			t.Errorf("%s: trimmed is %t, want %t", test.name, got, test.want)
		}
	}
}

// A runtime that dropped one of the metrics would make heapBytes panic in a shim.
func TestHeapBytesReadsTheRuntime(t *testing.T) {
	runtime.GC()
	if allocated, live := heapBytes(); allocated == 0 || live == 0 {
		t.Errorf("allocated %d and live %d bytes after a collection", allocated, live)
	}
}
