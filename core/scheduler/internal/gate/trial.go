package gate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Try asks a rule that is not active about some jobs, which have different IDs. It returns an error if the rule fails as
// a whole, if a function fails for all jobs, or for a mistake in its text. Other failures are warnings, one for each
// function and reason. describe names a job.
func Try(
	ctx context.Context, c Cycle, g Gate, scope eligible.Scope, jobs []*core.Job, describe func(*core.Job) string,
) (warnings []string, _ error) {
	c.Gates, c.Failures = []Gate{g}, &Failures{}
	c.Counts = new(Counter).Update(ctx, c, scope)
	var sizer eligible.Sizer
	sizer.Begin(scope)
	var candidates []*eligible.Candidate
	for _, job := range jobs {
		candidate := sizer.Size(job, job.Spec.Partition)
		candidate.Count = 1
		candidates = append(candidates, &candidate)
	}
	source := &requestSource{Cycle: c, gate: &g, assessor: &sizer.Assessor, priorities: c.View.Priorities(scope.Now), data: new(plugindata.Reader)}
	for _, question := range trialCalls(source) {
		r := question.ask(ctx, candidates)
		if err := cmp.Or(ctx.Err(), r.fault); err != nil {
			return nil, err
		}
		for i, score := range r.answer.Scores {
			if r.asked[i].Job.Spec.TimeLimit == core.Unlimited && score == math.MaxFloat64 {
				warnings = append(warnings, "a job without a time limit gets an infinite score, and so starts first: its time_seconds is 0")
				break
			}
		}
		for _, f := range trialFailures(&r, candidates) {
			text := fmt.Sprintf("%s fails for %d of %d trial jobs, such as %s: %s",
				cmp.Or(f.Function, "the rule"), f.jobs, len(jobs), describe(f.first), f.Reason)
			if f.Mistake || f.always {
				return nil, core.Errorf(core.Invalid, "%s", text)
			}
			warnings = append(warnings, text)
		}
	}
	return warnings, nil
}

// trialCalls returns a call for each kind of request that a rule gets.
func trialCalls(s *requestSource) (calls []call) {
	add := func(asksFor purpose, request func([]*eligible.Candidate) *abi.GateRequest) {
		calls = append(calls, call{Cycle: s.Cycle, gate: s.gate, purpose: asksFor, now: s.assessor.Now, request: request})
	}
	asRunning := func(jobs []*eligible.Candidate) *abi.GateRequest {
		r := s.pending(jobs)
		for i := range r.Jobs {
			r.Jobs[i].Start = r.Now
			for _, node := range s.assessor.Nodes.List[:min(len(s.assessor.Nodes.List), int(r.Jobs[i].NodeCount))] {
				r.Jobs[i].Nodes = append(r.Jobs[i].Nodes, node.Name)
			}
		}
		return r
	}
	if s.gate.Has(abi.InputCounts) {
		add(forCounts, func(jobs []*eligible.Candidate) *abi.GateRequest {
			r := asRunning(jobs)
			r.Counting, r.Counts = true, nil
			return r
		})
	}
	if s.gate.Has(abi.InputCosts) {
		add(forCosts, func(jobs []*eligible.Candidate) *abi.GateRequest {
			r := asRunning(jobs)
			r.Costing = true
			return r
		})
	}
	if s.gate.Has(abi.InputScoring) {
		add(forScores, func(jobs []*eligible.Candidate) *abi.GateRequest {
			r := s.pending(jobs)
			r.Scoring = true
			return r
		})
	}
	if !s.gate.Has(abi.InputOnlyScoring) {
		add(forVerdicts, func(jobs []*eligible.Candidate) *abi.GateRequest {
			r := s.pending(jobs)
			if s.gate.Has(abi.InputNodes) && len(r.Nodes) == 0 { // none has registered yet
				r.Nodes = []abi.GateNode{{Name: "trial", CPUs: 1, Free: &abi.FreeResources{CPUs: 1}}}
			}
			return r
		})
	}
	return calls
}

// trialFailure is the jobs for which one function fails with one reason.
type trialFailure struct {
	abi.JobError
	first  *core.Job
	jobs   int
	always bool // the function has worked for no job
}

func trialFailures(r *reply, jobs []*eligible.Candidate) (failures []trialFailure) {
	byFunction := map[string]int{}
	add := func(job *core.Job, e abi.JobError) {
		e.Index = 0
		at := slices.IndexFunc(failures, func(f trialFailure) bool { return f.JobError == e })
		if at < 0 {
			at = len(failures)
			failures = append(failures, trialFailure{JobError: e, first: job})
		}
		failures[at].jobs++
		byFunction[e.Function]++
	}
	for _, e := range r.answer.Errors {
		add(r.asked[e.Index].Job, e)
	}
	for _, c := range jobs {
		if r.omits(c) {
			add(c.Job, abi.JobError{Reason: r.omitted[c].reason})
		}
	}
	for i := range failures {
		failures[i].always = byFunction[failures[i].Function] == len(jobs)
	}
	return failures
}

// Foresee returns the score that a job which is not in the state would get, and the priority for that. With a partition
// list it is the best.
func (s *Scores) Foresee(ctx context.Context, c Cycle, scope eligible.Scope, job *core.Job) (priority uint32, value float64) {
	active, _, _ := scoring(c.Gates)
	own := newTable()
	new(batches).score(ctx, c, active, scope, slices.Values([]*core.Job{job}), own)
	value = -math.MaxFloat64
	for _, known := range own.jobs {
		value = max(value, known.value)
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.priorityOf(value), value
}
