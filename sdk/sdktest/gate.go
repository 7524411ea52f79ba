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
	var answer abi.GateAnswer
	request.Data.Commit(ask(t, gate, config, request, request.Data, &answer))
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
