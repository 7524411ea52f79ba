package scheduler

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Gate defers jobs or keeps them off nodes, before any policy sees them.
type Gate struct {
	Name    string    // of the plugin, which owns the state
	Edition [2]uint64 // changes when the same input may get another answer, as after an activation or a reset
	Inputs  []string
	Deny    bool // a failed call defers its jobs; otherwise they pass

	// Call commits its writes to the request's Data. An error is the gate's failure, unless ctx is done.
	Call func(context.Context, *abi.GateRequest) (abi.GateAnswer, error)

	// Shadow, if set, receives the gate's verdicts, and they have no effect.
	Shadow func(core.ShadowFinding)
}

// Gates says which gates are active.
type Gates interface {
	// TakeGates returns them in call order, and what to call after using them. Policies.Changed covers their changes.
	TakeGates() (gates []Gate, done func())
}

// NodeValues is a Loads that also knows the values of health checks, for gates.
type NodeValues interface {
	NodeValues(node string) map[string]float64
}

// Gated reports whether the last cycle's gates deferred a job or excluded a node. Only the caller of Cycle may use it.
func (s *Scheduler) Gated() bool {
	for _, p := range s.pipelines {
		if p.gates.Restricts {
			return true
		}
	}
	return false
}

// prepareGated is prepare with the active gates. It commits their state changes.
func (s *Scheduler) prepareGated(
	ctx context.Context, p *pipeline, policy Policy, scope eligible.Scope, view *state.View, reuse bool,
) error {
	var active []Gate
	if s.config.Gates != nil {
		var done func()
		active, done = s.config.Gates.TakeGates()
		defer done()
	}
	if len(active) == 0 {
		p.gates = gate.Stage{}
		s.prepare(p, policy, scope, view, s.number, reuse)
		return nil
	}
	cycle := gate.Cycle{View: view}
	for _, g := range active {
		if g.Shadow == nil || scope.Sharing.JobsPerCPU == 0 { // the first call has reported on these jobs
			cycle.Gates = append(cycle.Gates, gate.Gate(g))
		}
	}
	if values, known := s.config.Loads.(NodeValues); known {
		cycle.Values = values.NodeValues
	}
	s.declareInputs(p, policy, view)
	p.queue.Update(scope)
	changes, err := p.gates.Select(ctx, cycle, &p.queue, &p.window, p.windowOptions(s.config.MaxJobs))
	if err != nil {
		return err
	}
	if _, err := s.committer.Commit(ctx, core.Plan{Cycle: s.number, State: changes}); err != nil {
		p.gates.Forget()
		return err
	}
	p.input.Build(&p.window, s.number)
	p.built = builtInput{fingerprint: p.input.Fingerprint()}
	return nil
}
