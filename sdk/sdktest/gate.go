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

// Rule is Gate for a rule. The answer has both the verdicts and the scores.
func Rule(t testing.TB, rule sdk.Rule, config string, request abi.GateRequest) abi.GateAnswer {
	t.Helper()
	answer := Gate(t, rule.Gate(), config, request)
	if rule.Score != nil {
		request.Scoring, request.Data = true, request.Data.Clone()
		answer.Scores = Gate(t, rule.Gate(), config, request).Scores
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
