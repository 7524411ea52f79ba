package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestGPUsAreCountedByNode(t *testing.T) {
	shown := func(n uint32) *uint32 { return &n }
	const config = `{"expect":4,"nodes":{"big":8,"login":0}}`
	for _, test := range []struct {
		config, node string
		gpus         *uint32
		unfit        string
	}{
		{`{}`, "n1", nil, ""},
		{config, "n1", shown(4), ""},
		{config, "n1", shown(5), ""},
		{config, "n1", shown(3), "the kernel shows 3 GPUs, 4 are expected"},
		{config, "n1", nil, "the GPU count is unknown, 4 are expected"},
		{config, "n1", shown(0), "the kernel shows 0 GPUs, 4 are expected"},
		{config, "big", shown(4), "the kernel shows 4 GPUs, 8 are expected"},
		{config, "login", nil, ""},
	} {
		request := abi.CheckRequest{Node: test.node, Facts: abi.Facts{GPUs: test.gpus}}
		if got := sdktest.Judge(t, check, test.config, request); got.Reason != test.unfit {
			t.Errorf("%s on %s: %q, want %q", test.config, test.node, got.Reason, test.unfit)
		}
	}
}
