// A gate that defers jobs with the hint after=N until the rule quota has counted N submissions, and keeps jobs off
// nodes for which no check has published the value runs. The feed "turnstile" makes it fail.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func main() {}

func init() {
	sdk.Register(sdk.Gate{
		Info: sdk.Info{Name: "turnstile", Version: "1.0.0"}, OnFailure: abi.OnFailureDeny, Judge: judge,
		Inputs: []string{abi.InputNodes, abi.InputState, "state:quota", "feed:turnstile"},
	})
}

func judge(r *abi.GateRequest, answer *abi.GateAnswer) {
	if _, broken := r.Data.Feed("turnstile"); broken {
		panic("told to")
	}
	r.Data.Set("called", []byte("yes"))
	var unchecked []string
	for _, node := range r.Nodes {
		if node.Values["runs"] == 0 {
			unchecked = append(unchecked, node.Name)
		}
	}
	used := string(r.Data.StateOf("quota").Get("used"))
	for _, job := range r.Jobs {
		if want := job.Hint("after"); want > used {
			answer.Defer(job.ID, "waiting for submission "+want)
		}
		answer.Exclude(unchecked, "no node is checked", job.ID)
	}
}
