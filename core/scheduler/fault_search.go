package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/bisect"
	"github.com/rowelhq/rowel/core/scheduler/internal/call"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/input"
	"github.com/rowelhq/rowel/core/scheduler/internal/validate"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	searchBudget = 2 * time.Second // see bisect.Search

	// A call with some of the jobs times out after probeSlack times as long as the slowest that has passed, and no
	// sooner than minProbeTime. With the plugin's own deadline, the search for an endless loop would take minutes.
	probeSlack   = 10
	minProbeTime = time.Second
)

// Prober is a Policy that can be called without consequences.
type Prober interface {
	Policy
	// Probe is Cycle, but the circuit breaker does not count it. Users may see its error.
	Probe(ctx context.Context, picture *abi.Picture) (*abi.Plan, error)
	// Reset closes the circuit breaker and forgets the faults so far.
	Reset()
}

// culprit is a job for which a policy fails.
type culprit struct {
	job   *core.Job
	cause string
}

// faultSearch calls a policy with parts of a pipeline's last input, and checks the plans. The input stays as it is.
type faultSearch struct {
	s      *Scheduler
	p      *pipeline
	policy Prober
	view   *state.View

	input     input.Builder
	validator validate.Validator
	slowest   time.Duration // of the calls that have passed
}

func (s *Scheduler) newFaultSearch(p *pipeline, policy Prober, view *state.View) *faultSearch {
	x := &faultSearch{s: s, p: p, policy: policy, view: view}
	declareInputs(&x.input.Optional, policy, s.config.Loads, view)
	x.input.Optional.Finished = p.input.Optional.Finished
	x.input.Optional.Finished.Ignored = true
	return x
}

// unitOf returns the ID under which a job is searched for. The components of a heterogeneous job share one.
func unitOf(job *core.Job) core.JobID { return cmp.Or(job.HetLeader(), job.ID) }

// startedJobs returns the running and the finished jobs whose details the policy reads, unless they are masked.
func (x *faultSearch) startedJobs() (jobs []*core.Job) {
	if x.input.Optional.Has(abi.InputRunning) {
		jobs = slices.Collect(x.view.Allocated())
	}
	return append(jobs, x.input.Optional.Finished.Jobs()...)
}

// stillMasked returns the pipeline's masked jobs without those that have left its input.
func (x *faultSearch) stillMasked() map[core.JobID]bool {
	masked := map[core.JobID]bool{}
	for _, job := range x.startedJobs() {
		if x.p.input.Optional.Masked[job.ID] {
			masked[job.ID] = true
		}
	}
	return masked
}

// culprits returns the jobs that make the policy fail, or nil if the policy itself is broken.
func (x *faultSearch) culprits(ctx context.Context) (found []culprit) {
	// List the suspects. The likely ones are known to be faulty, or new.
	var jobs []*core.Job
	var newest core.JobID
	for _, c := range x.p.window.Jobs {
		jobs = append(jobs, c.Job)
		newest = max(newest, unitOf(c.Job))
	}
	started := x.startedJobs()
	jobs = append(jobs, started...)
	var units []core.JobID
	members := map[core.JobID][]*core.Job{}
	for _, job := range jobs {
		unit := unitOf(job)
		if members[unit] == nil {
			units = append(units, unit)
		}
		if !slices.Contains(members[unit], job) { // a job has a candidate for each of its partitions
			members[unit] = append(members[unit], job)
		}
	}

	causes := bisect.Search[core.JobID]{
		Try:    func(shown map[core.JobID]bool) error { return x.try(ctx, started, shown) },
		Owner:  func(unit core.JobID) string { return members[unit][0].Spec.User },
		Likely: func(unit core.JobID) bool { return unit == newest || x.p.faultyJobs.jobs[unit].spec != nil },
		Budget: searchBudget,
	}.Culprits(units)
	for _, unit := range slices.Sorted(maps.Keys(causes)) {
		for _, job := range members[unit] {
			found = append(found, culprit{job, causes[unit].Error()})
		}
	}

	// The policy must be seen to work for some pending job.
	isInnocent := func(c *eligible.Candidate) bool { return causes[unitOf(c.Job)] == nil }
	hasPassed := slices.ContainsFunc(x.p.window.Jobs, isInnocent)
	if len(found) == 0 || ctx.Err() != nil || (!hasPassed && !x.worksWithout(ctx, found)) {
		return nil
	}
	if hasPassed {
		x.p.faultyJobs.streak.End()
	}
	return found
}

// try calls the policy with some units. The other pending jobs are left out, and the other started ones masked.
func (x *faultSearch) try(ctx context.Context, started []*core.Job, shown map[core.JobID]bool) error {
	x.input.Optional.Masked = map[core.JobID]bool{}
	for _, job := range started {
		x.input.Optional.Masked[job.ID] = x.p.input.Optional.Masked[job.ID] || !shown[unitOf(job)]
	}
	return x.call(ctx, x.p.window.Subset(func(c *eligible.Candidate) bool { return shown[unitOf(c.Job)] }))
}

// worksWithout reports whether some jobs may be blamed although no other has passed. The policy must pass for a plain
// job of another user on the same cluster, and must not have failed for too many users in a row.
func (x *faultSearch) worksWithout(ctx context.Context, found []culprit) bool {
	var owners []string
	for _, c := range found {
		owners = append(owners, c.job.Spec.User)
		if !x.p.faultyJobs.streak.Add(c.job.Spec.User) {
			return false
		}
	}
	rules := x.view.Rules()
	short := core.JobSpec{Partition: found[0].job.Spec.Partition, TimeLimit: shortTrial}
	request := trialRequest(rules, trialUser(rules, owners), short)
	scope := x.s.scopeOf(assignmentOf(x.policy), x.view, x.p.queue.Now)
	job := &core.Job{
		ID: x.view.NextJob(), Spec: request, State: core.JobPending, Priority: request.Priority(),
		SubmittedAt: scope.Now,
	}
	scope.Source = withTrialJob{shortQueue{View: x.view, jobs: []*core.Job{job}}}
	var control pipeline
	control.selectJobs(scope, 1)

	plain := x.s.newFaultSearch(x.p, x.policy, x.view) // a Builder follows one queue
	plain.input.Optional.Masked = map[core.JobID]bool{}
	for _, started := range plain.startedJobs() {
		plain.input.Optional.Masked[started.ID] = true
	}
	plain.slowest = x.slowest
	return plain.call(ctx, &control.window) == nil
}

// withTrialJob is a state whose only pending job is not in it.
type withTrialJob struct{ shortQueue }

func (q withTrialJob) Job(id core.JobID) *core.Job {
	if id == q.jobs[0].ID {
		return q.jobs[0]
	}
	return q.View.Job(id)
}

// call returns why the policy has no valid plan for a window.
func (x *faultSearch) call(ctx context.Context, w *window.Window) error {
	x.input.Build(w, x.p.input.Picture.Cycle)
	probe, began := ctx, time.Now()
	if x.slowest > 0 {
		var cancel func()
		probe, cancel = context.WithTimeout(ctx, max(probeSlack*x.slowest, minProbeTime))
		defer cancel()
	}
	plan, err := x.policy.Probe(probe, &x.input.Picture)
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("timed out")
	}
	if err != nil {
		return err
	}
	x.slowest = max(x.slowest, time.Since(began), 1)
	if err := x.validator.Check(w, &x.input, plan); err != nil {
		return invalidPlan(err)
	}
	return nil
}

func invalidPlan(violation error) error {
	return fmt.Errorf("invalid plan (%s): %w", call.KindOf(violation), violation)
}
