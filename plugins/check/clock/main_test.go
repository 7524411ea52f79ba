package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestClockMayBeOffALittleEitherWay(t *testing.T) {
	off := func(ms int64) *int64 { return &ms }
	for _, test := range []struct {
		config string
		offset *int64
		unfit  string
	}{
		{`{}`, off(1000), ""},
		{`{}`, off(-1000), ""},
		{`{}`, off(1001), "the clock is off by 1001 ms, the limit is 1000 ms"},
		{`{"max_offset_ms":50}`, off(-51), "the clock is off by -51 ms, the limit is 50 ms"},
		{`{}`, nil, ""},
		{`{"unknown":"unfit"}`, nil, "the clock offset is unknown"},
		{`{"unknown":"unfit"}`, off(0), ""},
	} {
		facts := abi.Facts{ClockOffset: test.offset}
		if got := sdktest.Judge(t, check, test.config, abi.CheckRequest{Facts: facts}); got.Reason != test.unfit {
			t.Errorf("%s: %q, want %q", test.config, got.Reason, test.unfit)
		}
	}
}
