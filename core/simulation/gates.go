package simulation

import (
	"cmp"
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

// TakeGates implements scheduler.Gates. A gate's failure ends the simulation, whose result would not be the gate's.
func (s *simulation) TakeGates() (gates []scheduler.Gate, done func()) {
	for _, p := range s.config.Gates {
		m := p.Manifest()
		call := func(ctx context.Context, request *abi.GateRequest) (abi.GateAnswer, error) {
			answer, fault, err := p.Gate(ctx, request)
			if err = cmp.Or(err, fault); err != nil {
				s.gateFault = fmt.Errorf("gate %s failed: %w", m.Name, err)
			}
			return answer, err
		}
		gates = append(gates, scheduler.Gate{Name: m.Name, Inputs: m.Inputs, Call: call})
	}
	return gates, func() {}
}
