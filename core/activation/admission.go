package activation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// rule is an active admission rule, which is held open for one job.
type rule struct {
	activation core.Activation // of the guest
	guest      *guest
	release    func()
	shadow     bool // its verdicts are not counted
}

func (r rule) readsGiven() bool {
	return !slices.Contains(r.guest.plugin.Manifest().Inputs, abi.InputBrief)
}

// Admit calls the active admission rules for a job, in their order. Each rule sees the amendments of the earlier ones,
// and the caller sees all of them. user is the authenticated submitter, and notes are messages for that user.
//
// A Denied error is a rule's rejection, and names the rule. The error is Unavailable while a rule is not loaded.
func (r *Registry) Admit(ctx context.Context, user string, job *core.Submission) (notes []string, err error) {
	c := &candidate{user: user, job: job}
	notes, err = r.admit(ctx, job, func(brief bool) *candidate {
		if !brief {
			c.given = plugin.GivenFields(job)
		}
		return c
	})
	if err != nil || c.readsHints {
		return notes, err
	}
	return append(notes, r.hintWarnings(&job.Spec)...), nil
}

// admit runs the rules. It calls describe only if there are any, before it fills in the job's defaults. brief
// is true if no rule reads the given fields.
func (r *Registry) admit(ctx context.Context, job *core.Submission, describe func(brief bool) *candidate) (notes []string, err error) {
	rules, view, err := r.acquireRules()
	if errors.Is(err, ErrLoading) {
		wait, cancel := context.WithTimeout(ctx, ruleWait)
		resume := watchdog.Pause(ctx) // the loop that loads them is watched
		r.Await(wait, core.PluginAdmission)
		resume()
		cancel()
		rules, view, err = r.acquireRules()
	}
	if err != nil {
		return nil, err
	}
	defer func() {
		for _, active := range rules {
			active.release()
		}
	}()
	shadow := r.shadowRule()
	if len(rules) == 0 && (shadow == nil || job.Spec.Validate() != nil) {
		return nil, nil
	}
	if err := job.Spec.Validate(); err != nil { // an invalid request has no effective size
		return nil, err
	}
	brief := shadow == nil && !slices.ContainsFunc(rules, rule.readsGiven)
	c := describe(brief)
	for _, active := range rules {
		view.Rules().Assign(&job.Spec)
		if shadow != nil && shadow.Name == active.activation.Name { // it would take this rule's place
			r.offerToShadow(shadow, c)
			shadow = nil
		}
		note, err := r.applyRule(ctx, active, view, c)
		if err != nil {
			return nil, err
		}
		if note != "" {
			notes = append(notes, active.activation.Name+": "+note)
		}
	}
	if shadow != nil {
		r.offerToShadow(shadow, c)
	}
	return notes, nil
}

// ReadsGroups reports whether an active admission rule reads the groups of a job's user, or may once it has loaded.
func (r *Registry) ReadsGroups() bool {
	r.reconcile()
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.ruleSlots, func(slot *core.PluginSlot) bool {
		s := r.slots[slotKey{slot.Kind, slot.Name}]
		return s == nil || s.guest == nil || slices.Contains(s.guest.plugin.Manifest().Inputs, abi.InputGroups)
	})
}

// acquireRules returns the rules in their order, or an Unavailable error if one is not loaded. on_failure applies only
// to failed calls, not to a rule that could not be called.
func (r *Registry) acquireRules() ([]rule, *state.View, error) {
	if r.simulated != nil {
		return r.simulated, r.config.View(), nil
	}
	view, _ := r.reconcile()
	r.mu.Lock()
	defer r.mu.Unlock()
	if name := r.loadingOf(core.PluginAdmission); name != "" {
		return nil, nil, core.Refuse(core.Unavailable, "admission_loading", name, ErrLoading)
	}
	var loaded []*slotState
	for _, slot := range r.ruleSlots {
		s := r.slots[slotKey{slot.Kind, slot.Name}]
		if s == nil {
			return nil, nil, core.Refuse(core.Unavailable, "admission_stopping")
		}
		if s.guest == nil {
			return nil, nil, core.Refuse(core.Unavailable, "admission_failed_to_start", slot.Active.PluginRef, s.failure.err)
		}
		loaded = append(loaded, s)
	}
	var rules []rule
	for _, s := range loaded {
		rules = append(rules, rule{activation: s.activation, guest: s.guest, release: r.acquire(s.guest)})
	}
	return rules, view, nil
}

// applyRule has one rule review a job, applies its amendments, and returns its note.
func (r *Registry) applyRule(ctx context.Context, active rule, view *state.View, c *candidate) (note string, err error) {
	inputs := active.guest.plugin.Manifest().Inputs
	request := r.admissionRequest(view, c, inputs)
	data, err := r.ruleData(ctx, active.guest, view)
	if err != nil {
		return "", err
	}
	var writes []abi.Entry    // of the call for the allocation that the job is expected to get; each starts from data
	var outcome plugin.Ruling // counted once, however many calls the review takes
	reviewed := review{view: view, rule: active.activation.Name, inputs: inputs, given: c.given}
	reviewed.call = func(job abi.Submission) (plugin.Ruling, error) {
		if outcome.Fault != nil { // one job counts at most once toward a rule's circuit breaker
			return plugin.Ruling{Admitted: outcome.Admitted, Message: outcome.Message}, nil
		}
		request.Job, request.Data = job, data.Clone()
		ruling, err := r.callRule(ctx, active, request)
		if ruling.Admitted && reviewed.expected {
			writes = request.Data.Changes()
		}
		if reviewed.expected && err == nil && !c.readsHints && !active.shadow {
			c.readsHints = r.dependsOnHints(ctx, active, &c.job.Spec, *request, data, ruling)
		}
		if ruling.Fault != nil || outcome.Set == nil {
			outcome = ruling
		}
		return ruling, err
	}
	amended, err := reviewed.run(*c.job)
	if err == nil && c.update != nil {
		err = c.amendUpdate(reviewed.rule, &amended, slices.Contains(inputs, abi.InputSubmitted))
	}
	c.fault = outcome.Fault
	outcome.Admitted = err == nil
	hasVerdict := err == nil || core.KindOf(err) == core.Denied
	if hasVerdict && !active.shadow {
		r.countVerdict(active.activation.PluginRef, outcome)
	}
	if err != nil {
		return "", err
	}
	data.Commit(writes)
	*c.job, c.given = amended, reviewed.given
	return strings.Join(reviewed.notes, "; "), nil
}

// callRule calls a rule once. A fault counts toward its circuit breaker only if it also fails for the synthetic job, so that
// one user cannot switch it off for the others.
func (r *Registry) callRule(ctx context.Context, active rule, request *abi.AdmissionRequest) (plugin.Ruling, error) {
	p := active.guest.plugin
	ruling, err := p.AdmitJob(ctx, request)
	if err != nil {
		return ruling, core.Refuse(core.Unavailable, "admission_call_failed", active.activation.Name, err)
	}
	if fault, failed := errors.AsType[*plugin.Fault](ruling.Fault); failed && fault.Kind != plugin.FaultOpen {
		_ = testAdmissionRule(ctx, p, r.Data(p)) // the circuit breaker counts its failure
	}
	return ruling, nil
}

// countVerdict counts a rule's verdict for the metrics, and logs a failed call.
func (r *Registry) countVerdict(active core.PluginRef, ruling plugin.Ruling) {
	verdict := VerdictAccepted
	switch {
	case ruling.Fault != nil:
		verdict = VerdictFailed
	case !ruling.Admitted:
		verdict = VerdictRejected
	case ruling.Set != nil:
		verdict = VerdictAmended
	}
	r.mu.Lock()
	r.verdicts[verdict]++
	r.mu.Unlock()
	var fault *plugin.Fault
	if errors.As(ruling.Fault, &fault) && fault.Kind != plugin.FaultOpen {
		r.log.Warn("admission rule failed, applying its on_failure", "plugin", active.Name, "plugin_version", active.Version,
			"kind", fault.Kind, "admitted", ruling.Admitted, "error", fault.Cause)
	}
}

// Verdict is the outcome of calling an admission rule for one job.
type Verdict string

// The verdicts.
const (
	VerdictAccepted Verdict = "accepted"
	VerdictAmended  Verdict = "amended"
	VerdictRejected Verdict = "rejected"
	VerdictFailed   Verdict = "failed" // on_failure decided
)

// Rulings returns the number of jobs that got each verdict.
func (r *Registry) Rulings() map[Verdict]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := make(map[Verdict]uint64)
	for _, v := range []Verdict{VerdictAccepted, VerdictAmended, VerdictRejected, VerdictFailed} {
		counts[v] = r.verdicts[v]
	}
	return counts
}

// testAdmissionRule calls a rule with a synthetic job. Any verdict passes; a fault does not.
func testAdmissionRule(ctx context.Context, p *plugin.Plugin, data *abi.Data) error {
	job := core.Submission{
		Spec: core.JobSpec{
			Name: "drill", User: "drill", UID: 1000, GID: 1000, Partition: core.DefaultPartition,
			Nodes: 1, Tasks: 1, CPUsPerTask: 1, WorkDir: "/", Output: "drill-%j.out", TimeLimit: time.Hour,
		},
		Payload: core.Payload{Script: []byte("#!/bin/sh\ntrue\n")},
	}
	ruling, err := p.Admit(ctx, &abi.AdmissionRequest{
		Now: time.Now().UnixMilli(), User: "drill", UID: 1000, GID: 1000, Job: plugin.Submission(&job), Data: data,
		Partitions: []abi.Partition{{Name: core.DefaultPartition, Nodes: 1, InService: 1, CPUs: 1, Memory: 1024}},
	})
	if err == nil && ruling.Fault != nil {
		return fmt.Errorf("test call with a synthetic job: %w", ruling.Fault)
	}
	return err
}
