package plugin

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func writtenFor(options string) []string {
	spec := core.JobSpec{Nodes: 1, Tasks: 1, Gres: "gpu:8,nic:1", Terms: &core.Terms{Licenses: "a:2"}}
	return WrittenOptions(&core.Submission{Spec: spec, Options: strings.Fields(options)})
}

func TestWrittenOptionsMustDescribeTheJob(t *testing.T) {
	for options, want := range map[string]string{
		"gres gres=gpu gres=nic,gpu:8 network=x":                       "gres=nic,gpu:8 network=x",
		"gres=nic gpus-per-node=8 licenses=a:2":                        "gpus-per-node=8 gres=nic licenses=a:2",
		"gres=gpu:1 gpus=1 licenses=a array=1 dependency=1 nodelist=n": "",
	} {
		if got := strings.Join(writtenFor(options), " "); got != want {
			t.Errorf("%s: got %q, want %q", options, got, want)
		}
	}
}

func FuzzWrittenOptions(f *testing.F) {
	f.Add("gres=nic gpus-per-socket=8 gpus=a:1 array=1-3%2 dependency=1?after:2 ntasks-per-gpu=2")
	f.Fuzz(func(t *testing.T, options string) {
		for _, option := range writtenFor(options) {
			if !slices.Contains(strings.Fields(options), option) {
				t.Errorf("%q was not given", option)
			}
		}
	})
}
