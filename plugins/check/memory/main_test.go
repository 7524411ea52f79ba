package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestMemorySaysWhatIsMissing(t *testing.T) {
	for _, test := range []struct {
		config           string
		total, available uint64
		unfit            string
	}{
		{`{}`, 1000, 128, ""},
		{`{}`, 1000, 127, "127 MiB of memory are available, the minimum is 128 MiB"},
		{`{"min_available_mib":0}`, 1000, 0, ""},
		{`{"min_total_mib":1001}`, 1000, 900, "the machine has 1000 MiB of memory, the minimum is 1001 MiB"},
		{`{"min_total_mib":1000}`, 1000, 900, ""},
	} {
		facts := abi.Facts{MemoryMiB: &test.total, AvailableMiB: &test.available}
		if got := sdktest.Judge(t, check, test.config, abi.CheckRequest{Facts: facts}); got.Reason != test.unfit {
			t.Errorf("%s: %q, want %q", test.config, got.Reason, test.unfit)
		}
	}
}

func TestMemoryThatNobodyMeasuredIsNoFault(t *testing.T) {
	got := sdktest.Judge(t, check, `{"min_total_mib":1000}`, abi.CheckRequest{})
	if got.Verdict != abi.VerdictFit {
		t.Errorf("a node whose memory was not measured is %s: %s", got.Verdict, got.Reason)
	}
}
