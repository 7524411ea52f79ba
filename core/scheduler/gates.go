package scheduler

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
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

// prepare begins a pass: it takes the next cycle number, and builds the input behind the active gates. It commits their
// state changes. See pipeline.build for reuse.
func (s *Scheduler) prepare(ctx context.Context, p *pipeline, r pass, reuse bool) error {
	s.number = max(s.number+1, r.view.Index()) // so it also exceeds the numbers of earlier leaders
	p.declareInputs(r.policy, s.config.Loads, r.view)
	var active []Gate
	if s.config.Gates != nil {
		var done func()
		active, done = s.config.Gates.TakeGates()
		defer done()
	}
	if len(active) == 0 {
		p.gates = gate.Stage{}
		p.build(r.scope, s.config.MaxJobs, s.number, reuse)
		return nil
	}
	cycle := gate.Cycle{View: r.view}
	for _, g := range active {
		if g.Shadow == nil || r.scope.Sharing.JobsPerCPU == 0 { // the first call has reported on these jobs
			cycle.Gates = append(cycle.Gates, gate.Gate(g))
		}
	}
	if values, known := s.config.Loads.(NodeValues); known {
		cycle.Values = values.NodeValues
	}
	p.queue.Update(r.scope)
	changes, err := p.gates.Select(ctx, cycle, &p.queue, &p.window, p.windowOptions(s.config.MaxJobs))
	if err != nil {
		return err
	}
	if _, err := s.committer.Commit(ctx, core.Plan{Cycle: s.number, State: changes}); err != nil {
		p.gates.Forget()
		return err
	}
	p.window.DropPartialJobs()
	p.input.Build(&p.window, s.number)
	p.built = builtInput{fingerprint: p.input.Fingerprint()}
	return nil
}
