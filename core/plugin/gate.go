package plugin

import (
	"context"
	"fmt"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Gate calls a gate. fault is the guest's failure or its open circuit breaker; the caller applies on_failure. An error
// means that the guest was not called: ctx was done, or the plugin is closed or of another kind.
func (p *Plugin) Gate(ctx context.Context, request *abi.GateRequest) (answer abi.GateAnswer, fault, err error) {
	fault, err = p.consult(ctx, abi.KindGate, request, &answer, func() error { return checkGateAnswer(request, &answer) })
	if fault != nil || err != nil {
		return abi.GateAnswer{}, fault, err
	}
	return answer, nil, nil
}

// checkGateAnswer checks that an answer names only jobs of its request, and makes its reasons printable.
func checkGateAnswer(request *abi.GateRequest, answer *abi.GateAnswer) error {
	verdicts := len(answer.Deferred) + len(answer.Excluded) + len(answer.Preferred)
	switch {
	case request.Scoring && (verdicts > 0 || len(answer.Scores) != len(request.Jobs)):
		return fmt.Errorf("%d scores and %d verdicts for %d jobs: a request for scores takes one score for each job, and no verdict",
			len(answer.Scores), verdicts, len(request.Jobs))
	case !request.Scoring && len(answer.Scores) > 0:
		return fmt.Errorf("the request is not for scores: declare the input %s, and give them only if the request has it set", abi.InputScoring)
	case verdicts == 0:
		return nil
	}
	asked := make(map[uint64]bool, len(request.Jobs))
	for i := range request.Jobs {
		asked[request.Jobs[i].ID] = true
	}
	check := func(verdict string, jobs []uint64, reason *string) error {
		for _, job := range jobs {
			if !asked[job] {
				return fmt.Errorf("job %d is %s, but is not a pending job of the request", job, verdict)
			}
		}
		return sentence(reason, verdict != "preferred", verdict)
	}
	for _, p := range answer.Preferred {
		if len(p.Scores) != len(request.Nodes) {
			return fmt.Errorf("a preference has %d scores for %d nodes: declare the input nodes, and score each", len(p.Scores), len(request.Nodes))
		}
		if err := check("preferred", p.Jobs, new("")); err != nil {
			return err
		}
	}
	for i := range answer.Deferred {
		if err := check("deferred", answer.Deferred[i].Jobs, &answer.Deferred[i].Reason); err != nil {
			return err
		}
	}
	for i := range answer.Excluded {
		if err := check("excluded", answer.Excluded[i].Jobs, &answer.Excluded[i].Reason); err != nil {
			return err
		}
	}
	return nil
}
