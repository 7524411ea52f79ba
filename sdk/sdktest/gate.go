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

// PutState sets the state that a plugin under test reads with data.StateOf(plugin), and returns data.
func PutState(data *abi.Data, plugin string, entries map[string]string) *abi.Data {
	var other abi.Data
	for key, value := range entries {
		other.Set(key, []byte(value))
	}
	return data.PutFeed(abi.InputStateOf+plugin, other.State().Encode(), Now)
}
