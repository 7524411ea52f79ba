package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestLinksAreComparedWithEarlierReadingsOfTheBoot(t *testing.T) {
	node := abi.CheckRequest{Data: abi.NewData(abi.State{})}
	for _, step := range []struct{ boot, link, want string }{
		{boot: "a", link: "25 GB/s"},
		{boot: "a", link: "<inactive>", want: "GPU 0: 0 active NVLinks, expected 1"},
		{boot: "b", link: "<inactive>"},
	} {
		node.Facts.BootID = step.boot
		node.Commands = []abi.CommandResult{{Name: "nvlink", Stdout: "GPU 0: NVIDIA X (UUID: GPU-a)\n\t Link 0: " + step.link}}
		if got := sdktest.Judge(t, check, "{}", node).Reason; got != step.want {
			t.Errorf("%+v: got %q", step, got)
		}
	}
}

func TestGPUsWithoutActiveNVLinks(t *testing.T) {
	const (
		first    = "GPU 0: NVIDIA X (UUID: GPU-a)\n"
		second   = "GPU 1: NVIDIA X (UUID: GPU-b)\n"
		active   = "\t Link 0: 25 GB/s\n"
		unused   = "\t Link 1: <inactive>\n"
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
		"no bridge":       {config: "{}", links: first + inactive + second + inactive},
		"bridged":         {config: "{}", links: first + active + unused + second + active + unused},
		"one link less":   {config: "{}", links: first + active + active + second + active + unused, want: "GPU 1: 1 active NVLinks, expected 2"},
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
