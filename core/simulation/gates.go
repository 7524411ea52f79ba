package simulation

import (
	"cmp"
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

// ruleFailures is how the rules of a simulation have failed.
type ruleFailures struct {
	fatal error
	jobs  map[uint64]bool // that the notes have counted
}

// TakeGates implements scheduler.Gates. The failure of a whole call ends the simulation, whose result would not be the
// rule's. Under a specification, an error for one job is counted and treated as a controller treats it.
func (s *simulation) TakeGates() (gates []scheduler.Gate, done func()) {
	f := &s.ruleFailures
	for _, p := range s.config.Gates {
		m := p.Manifest()
		call := func(ctx context.Context, request *abi.GateRequest) (abi.GateAnswer, error) {
			answer, fault, err := p.Gate(ctx, s.withoutTwins(request))
			if err = cmp.Or(err, fault); err != nil {
				f.fatal = cmp.Or(f.fatal, fmt.Errorf("rule %s failed: %w", m.Name, err))
			}
			for _, e := range answer.Errors {
				id := request.Jobs[e.Index].ID
				if s.config.Spec == nil || e.Mistake {
					f.fatal = cmp.Or(f.fatal, fmt.Errorf("rule %s failed for job %d: %s", m.Name, id, e.Reason))
				} else if !f.jobs[id] {
					lazymap.Get(&f.jobs, id, func() bool { return true })
					s.account.notes.Add(fmt.Sprintf("rule %s fails in %s: %.200s", m.Name, e.Function, e.Reason), 1)
				}
			}
			s.releaseExempt(m.Name, &answer)
			return answer, err
		}
		gates = append(gates, scheduler.Gate{Name: m.Name, Inputs: m.Inputs, Deny: p.OnFailure() == abi.OnFailureDeny, Call: call})
	}
	return gates, func() {}
}
