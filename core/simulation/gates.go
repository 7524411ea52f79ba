package simulation

import (
	"cmp"
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

// TakeGates implements scheduler.Gates. A rule's failure ends the simulation, whose result would not be the rule's.
func (s *simulation) TakeGates() (gates []scheduler.Gate, done func()) {
	for _, p := range s.config.Gates {
		m := p.Manifest()
		call := func(ctx context.Context, request *abi.GateRequest) (abi.GateAnswer, error) {
			answer, fault, err := p.Gate(ctx, request)
			if err = cmp.Or(err, fault); err != nil {
				s.gateFault = cmp.Or(s.gateFault, fmt.Errorf("rule %s failed: %w", m.Name, err))
			}
			if len(answer.Errors) > 0 {
				e := answer.Errors[0]
				s.gateFault = cmp.Or(s.gateFault, fmt.Errorf("rule %s failed for job %d: %s", m.Name, request.Jobs[e.Index].ID, e.Reason))
			}
			return answer, err
		}
		gates = append(gates, scheduler.Gate{Name: m.Name, Inputs: m.Inputs, Call: call})
	}
	return gates, func() {}
}
