package sdktest

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Gate is like Judge for a gate. The gate sees only the inputs that it declares.
func Gate(t testing.TB, gate sdk.Gate, config string, request abi.GateRequest) abi.GateAnswer {
	t.Helper()
	if !slices.Contains(gate.Inputs, abi.InputNodes) {
		request.Nodes = nil
	}
	if !slices.Contains(gate.Inputs, abi.InputRunning) {
		request.Running = nil
	}
	if !slices.Contains(gate.Inputs, abi.InputTimeZone) {
		request.TimeZone = ""
	}
	request.Nodes = slices.Clone(request.Nodes)
	for i := range request.Nodes {
		if node := &request.Nodes[i]; !slices.Contains(gate.Inputs, abi.InputFree) {
			node.Free = nil
		} else if node.Free == nil {
			node.Free = &abi.FreeResources{CPUs: node.CPUs, MemoryMiB: node.MemoryMiB, GPUs: node.GPUs}
		}
	}
	request.Jobs = slices.Clone(request.Jobs)
	for i := range request.Jobs {
		if job := &request.Jobs[i]; !slices.Contains(gate.Inputs, abi.InputRequests) {
			job.Request = nil
		} else if job.Request == nil {
			job.Request = &abi.Submission{}
		}
	}
	var answer abi.GateAnswer
	request.Data.Commit(ask(t, gate, config, request, request.Data, &answer))
	return answer
}

// Rule is Gate for a rule. The answer has both the verdicts and the scores. If the rule counts, it first counts
// request.Running. A function that fails for a job fails the test.
func Rule(t testing.TB, rule sdk.Rule, config string, request abi.GateRequest) abi.GateAnswer {
	t.Helper()
	call := func(request abi.GateRequest) abi.GateAnswer {
		t.Helper()
		answer := Gate(t, rule.Gate(), config, request)
		for _, e := range answer.Errors {
			t.Errorf("%s fails for job %d: %s", e.Function, request.Jobs[e.Index].ID, e.Reason)
		}
		return answer
	}
	if rule.Count != nil && request.Counts == nil {
		counting := request
		counting.Counting, counting.Jobs, counting.Data = true, request.Running, request.Data.Clone()
		request.Counts = abi.SumCounts(call(counting).Counted)
	}
	answer := call(request)
	if rule.PreemptCost != nil {
		costing := request
		costing.Costing, costing.Jobs, costing.Data = true, request.Running, request.Data.Clone()
		answer.Costs = call(costing).Costs
	}
	if rule.Score != nil {
		request.Scoring, request.Data = true, request.Data.Clone()
		answer.Scores = call(request).Scores
	}
	return answer
}

// nativeGate returns a gate that finds data in its request.
func nativeGate(gate sdk.Gate, data *abi.Data) sdk.Gate {
	judge := gate.Judge
	gate.Judge = func(r *abi.GateRequest, answer *abi.GateAnswer) {
		r.Data = data
		judge(r, answer)
	}
	return gate
}
