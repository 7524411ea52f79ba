package sdk

import (
	"github.com/rowelhq/rowel/sdk/abi"
)

// Gate is a scheduling rule that evaluates all jobs in one function. [Rule] is easier to write.
type Gate struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that the plugin reads; see abi.GateInputs.
	Inputs []string

	// OnFailure is the fallback for a job if the rule fails for it: abi.OnFailureAllow or abi.OnFailureDeny. It is
	// required.
	OnFailure string

	// Judge adds deferrals and exclusions to the answer. Jobs that it does not mention pass.
	Judge func(r *abi.GateRequest, answer *abi.GateAnswer)
}

func (g Gate) describe() []byte     { return g.manifest(abi.KindGate, g.Inputs, nil, g.OnFailure) }
func (g Gate) configure() Configure { return g.Configure }

func (g Gate) work(request, out []byte) []byte {
	var answer abi.GateAnswer
	g.Judge(decode(request, readGateRequest), &answer)
	return appendGateAnswer(out[:0], &answer)
}
