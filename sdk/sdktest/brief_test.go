package sdktest_test

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestBriefRuleSeesTheResourcesButNoScript(t *testing.T) {
	rule := sdk.Admission{
		Info: sdk.Info{Name: "echo", Version: "1.0.0"}, OnFailure: abi.OnFailureDeny,
		Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
			return sdk.Warn(fmt.Sprint(r.Job.Nodes, len(r.Job.Script), len(r.Job.Argv), len(r.Job.Given), len(r.Partitions)))
		},
	}
	request := abi.AdmissionRequest{
		Job:        abi.Submission{Nodes: 3, Script: "#!", Argv: []string{"a"}, Given: []string{"nodes"}},
		Partitions: []abi.Partition{{Name: "main"}},
	}
	for want, inputs := range map[string][]string{"3 2 1 1 1": nil, "3 0 0 0 0": {abi.InputBrief}} {
		rule.Inputs = inputs
		if got := sdktest.Admit(t, rule, "", request).Message; got != want {
			t.Errorf("inputs %v: the rule saw %s, want %s", inputs, got, want)
		}
	}
}
