package activation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Gate is an active scheduling rule.
type Gate struct {
	core.Activation
	Edition [2]uint64 // changes when another guest answers, or the circuit breaker is reset
	Inputs  []string
	Deny    bool // a failed call defers its jobs
	Shadow  bool // it is in core.ShadowSlot

	// Call returns the rule's answer, or why it has none. A rule that is not loaded always fails.
	Call func(context.Context, *abi.GateRequest) (abi.GateAnswer, error)
}

// Gates returns the active rules in call order, a shadow rule last, and what to call after using them.
func (r *Registry) Gates() (gates []Gate, done func()) {
	view, _ := r.reconcile()
	r.mu.Lock()
	defer r.mu.Unlock()
	var shadows []Gate
	var holds []func()
	for _, slot := range r.gateSlots {
		if slot.Active == nil {
			continue
		}
		s := r.slots[slotKey{slot.Kind, slot.Name}]
		g := unloadedGate(view, slot, s)
		loaded := s != nil && s.guest != nil
		if loaded {
			g = r.loadedGate(view, s)
			holds = append(holds, r.acquire(s.guest))
		}
		g.Shadow = slot.Name == core.ShadowSlot
		if !g.Shadow {
			gates = append(gates, g)
		} else if loaded {
			shadows = append(shadows, g)
		}
	}
	return append(gates, shadows...), func() {
		for _, release := range holds {
			release()
		}
	}
}

// gateDenies reports whether the jobs of a failed call wait.
func gateDenies(view *state.View, a *core.Activation) bool {
	installed := view.Plugin(a.PluginRef)
	return installed == nil || cmp.Or(a.OnFailure, installed.OnFailure) == abi.OnFailureDeny
}

// unloadedGate stands for a rule without a guest. on_failure applies only once loading has failed. r.mu is held.
func unloadedGate(view *state.View, slot *core.PluginSlot, s *slotState) Gate {
	g := Gate{Activation: *slot.Active, Deny: true}
	if s != nil && s.failure.appliesTo(slot) {
		g.Edition = [2]uint64{0, slot.Active.Index} // differs from that while loading, and from every loaded one
		g.Deny = gateDenies(view, slot.Active)
	}
	g.Call = func(context.Context, *abi.GateRequest) (abi.GateAnswer, error) {
		return abi.GateAnswer{}, errors.New("the rule is not loaded")
	}
	return g
}

// loadedGate returns the rule in a slot that has a guest. r.mu is held.
func (r *Registry) loadedGate(view *state.View, s *slotState) Gate {
	p, a := s.guest.plugin, s.activation
	g := Gate{Activation: a, Edition: [2]uint64{a.Index, s.resetIndex}, Inputs: p.Manifest().Inputs, Deny: gateDenies(view, &a)}
	g.Call = func(ctx context.Context, request *abi.GateRequest) (abi.GateAnswer, error) {
		answer, failure, err := p.GateJobs(ctx, request)
		var fault *plugin.Fault
		if errors.As(failure, &fault) && fault.Kind != plugin.FaultOpen {
			r.log.Warn("rule failed", "plugin", a.Name, "plugin_version", a.Version, "jobs", len(request.Jobs),
				"kind", fault.Kind, "error", fault.Cause)
		}
		if fault != nil { // users may see it
			return answer, fault.Cause
		}
		return answer, err
	}
	return g
}

// testGate returns an error if a rule answers neither about a synthetic job nor without jobs. The result does not
// depend on the cluster, so it can decide whether an active rule starts.
func testGate(ctx context.Context, p *plugin.Plugin, data *abi.Data) error {
	now, inputs := time.Now().UnixMilli(), p.Manifest().Inputs
	job := abi.GateJob{
		ID: 1, Elements: 1, Name: "drill", User: "drill", Partition: core.DefaultPartition, NodeCount: 1, CPUs: 1,
		TimeSeconds: 3600, Submitted: now, Attempt: 1,
	}
	if slices.Contains(inputs, abi.InputRequests) {
		job.Request = &abi.Submission{JobName: job.Name, Partition: job.Partition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, TimeSeconds: job.TimeSeconds}
	}
	request := &abi.GateRequest{Now: now, Scoring: slices.Contains(inputs, abi.InputScoring), Data: data, Jobs: []abi.GateJob{job}}
	request.Costing = !request.Scoring && slices.Contains(inputs, abi.InputOnlyScoring)
	if slices.Contains(inputs, abi.InputNodes) {
		request.Nodes = []abi.GateNode{{Name: "drill", CPUs: 1, Free: &abi.FreeResources{CPUs: 1}}}
	}
	_, fault, err := p.GateJobs(ctx, request)
	if fault == nil {
		return err
	}
	request.Jobs = request.Jobs[:0]
	if _, general, err := p.GateJobs(ctx, request); general == nil {
		return err
	}
	return fmt.Errorf("test call with a synthetic job: %w", fault)
}

// tryRule tries a proposed rule on the jobs that a specification allows. For a version that was active before, a
// failure is only a warning: the trial includes users' jobs, and one of those must not prevent a rollback.
func (r *Registry) tryRule(ctx context.Context, p *plugin.Plugin, proposed *proposal) (warnings []string, _ error) {
	if r.config.TryRule == nil {
		return nil, nil
	}
	defer p.Reset() // trial jobs do not count toward the circuit breaker
	g := Gate{Activation: core.Activation{PluginRef: core.PluginRef{Name: p.Manifest().Name}}, Inputs: p.Manifest().Inputs}
	g.Call = func(ctx context.Context, request *abi.GateRequest) (abi.GateAnswer, error) {
		answer, fault, err := p.GateJobs(ctx, request)
		return answer, errors.Join(fault, err)
	}
	warnings, err := r.config.TryRule(ctx, g, proposed.spec)
	if err != nil && proposed.wasActive && ctx.Err() == nil {
		return []string{err.Error()}, nil
	}
	return warnings, err
}
