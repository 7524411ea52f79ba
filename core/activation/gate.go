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

// Gate is an active gate.
type Gate struct {
	core.Activation
	Edition [2]uint64 // changes when another guest answers, or the circuit breaker is reset
	Inputs  []string
	Deny    bool // a failed call defers its jobs
	Shadow  bool // it is in core.ShadowSlot

	// Call returns the gate's answer, or why it has none. A gate that is not loaded always fails.
	Call func(context.Context, *abi.GateRequest) (abi.GateAnswer, error)
}

// Gates returns the active gates in call order, a shadow gate last, and what to call after using them.
func (r *Room) Gates() (gates []Gate, done func()) {
	view, _ := r.seat()
	r.mu.Lock()
	defer r.mu.Unlock()
	var shadows []Gate
	var holds []func()
	for _, slot := range r.gateSlots {
		if slot.Active == nil {
			continue
		}
		s := r.seats[place{slot.Kind, slot.Name}]
		g := unloadedGate(view, slot, s)
		if s != nil && s.guest != nil {
			g, holds = r.loadedGate(view, s), append(holds, r.hold(s.guest))
		}
		if g.Shadow = slot.Name == core.ShadowSlot; !g.Shadow {
			gates = append(gates, g)
		} else if s != nil && s.guest != nil {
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

// unloadedGate stands for a gate without a guest. on_failure applies only once loading has failed. r.mu is held.
func unloadedGate(view *state.View, slot *core.PluginSlot, s *seat) Gate {
	g := Gate{Activation: *slot.Active, Deny: true}
	if s != nil && s.failed.holds(slot) {
		g.Edition[1], g.Deny = slot.Active.Index, gateDenies(view, slot.Active)
	}
	g.Call = func(context.Context, *abi.GateRequest) (abi.GateAnswer, error) {
		return abi.GateAnswer{}, errors.New("the gate is not loaded")
	}
	return g
}

// loadedGate describes the guest of a seat. r.mu is held.
func (r *Room) loadedGate(view *state.View, s *seat) Gate {
	p, a := s.guest.plugin, s.at
	g := Gate{Activation: a, Edition: [2]uint64{a.Index, s.reset}, Inputs: p.Manifest().Inputs, Deny: gateDenies(view, &a)}
	g.Call = func(ctx context.Context, request *abi.GateRequest) (abi.GateAnswer, error) {
		answer, failure, err := p.Gate(ctx, request)
		var fault *plugin.Fault
		if errors.As(failure, &fault) && fault.Kind != plugin.FaultOpen {
			r.log.Warn("gate failed, applying its on_failure", "plugin", a.Name, "plugin_version", a.Version,
				"kind", fault.Kind, "error", fault.Cause)
		}
		return answer, errors.Join(failure, err)
	}
	return g
}

// rehearseGate asks a gate about a synthetic job, and drops its effects. Any verdict will do.
func rehearseGate(ctx context.Context, p *plugin.Plugin, data *abi.Data) error {
	now, inputs := time.Now().UnixMilli(), p.Manifest().Inputs
	job := abi.GateJob{
		ID: 1, Elements: 1, Name: "drill", User: "drill", Partition: core.DefaultPartition, NodeCount: 1, CPUs: 1,
		TimeSeconds: 3600, Submitted: now,
	}
	if slices.Contains(inputs, abi.InputRequests) {
		job.Request = &abi.Submission{JobName: job.Name, Partition: job.Partition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, TimeSeconds: job.TimeSeconds}
	}
	for _, scoring := range []bool{false, true} {
		if scoring && !slices.Contains(inputs, abi.InputScoring) || !scoring && slices.Contains(inputs, abi.InputOnlyScoring) {
			continue
		}
		request := &abi.GateRequest{Now: now, Scoring: scoring, Data: data, Jobs: []abi.GateJob{job}}
		if slices.Contains(inputs, abi.InputNodes) {
			request.Nodes = []abi.GateNode{{Name: "drill", CPUs: 1}}
		}
		_, fault, err := p.Gate(ctx, request)
		if fault != nil {
			return fmt.Errorf("test call with a synthetic job: %w", fault)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
