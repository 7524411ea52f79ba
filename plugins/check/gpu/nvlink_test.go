package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestGPUsWithoutActiveNVLinks(t *testing.T) {
	const (
		first    = "GPU 0: NVIDIA X (UUID: GPU-a)\n"
		second   = "GPU 1: NVIDIA X (UUID: GPU-b)\n"
		active   = "\t Link 0: 25 GB/s\n"
		inactive = "NVML: Unable to retrieve NVLink information as all links are inActive\n"
	)
	for name, test := range map[string]struct{ config, elements, links, want string }{
		"no output":       {config: "{}"},
		"no NVLink":       {config: "{}", links: first + second},
		"no peer":         {config: "{}", links: first + inactive},
		"MIG":             {config: "{}", elements: tag("uuid", "GPU-b") + migMode, links: first + active + second + inactive},
		"links not used":  {config: `{"min_nvlinks":0}`, links: first + inactive + second + inactive},
		"one GPU cut off": {config: "{}", links: first + active + second + inactive, want: "GPU 1: 0 active NVLinks, expected 1"},
		"one GPU silent":  {config: "{}", links: first + active + second, want: "GPU 1: 0 active NVLinks, expected 1"},
		"all cut off": {
			config: "{}",
			links:  first + inactive + second + inactive,
			want:   "GPU 0: 0 active NVLinks, expected 1; GPU 1: 0 active NVLinks, expected 1",
		},
		"links required":  {config: `{"min_nvlinks":2}`, links: first, want: "GPU 0: 0 active NVLinks, expected 2"},
		"output required": {config: `{"min_nvlinks":2}`, want: "nvlink lists no NVLinks, expected 2"},
	} {
		node := abi.CheckRequest{Commands: []abi.CommandResult{
			{Name: "nvlink", Stdout: test.links},
			{Name: "nvidia-smi", Stdout: nvidia(test.elements)},
		}}
		if got := sdktest.Judge(t, check, test.config, node).Reason; got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
