package scheduler

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/bisect"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/scheduler/internal/input"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// One user's job must not switch a policy off for all users. After a fault, the scheduler looks for the jobs without
// which the policy works. If they are one user's, they wait, and are passed to the policy only now and then. In such a
// cycle the policy may fail again, and the fallback may then start them.

const (
	culpritBudget = 2 * time.Second // of one search; the next is no sooner than firstCulpritRetry

	firstCulpritRetry = 30 * time.Second
	lastCulpritRetry  = 10 * time.Minute
)

// Prober is a Policy that can be called without consequences.
type Prober interface {
	// Probe makes a call that its circuit breaker does not count, and returns the fault.
	Probe(ctx context.Context, picture *abi.Picture) error
	// Reset closes the circuit breaker and forgets the faults so far.
	Reset()
}

// faultyJobs are the jobs for which one policy fails.
type faultyJobs struct {
	jobs     map[core.JobID]faultyJob
	edition  uint64    // changes with the jobs that wait
	searched time.Time // when a search last found none
}

type faultyJob struct {
	spec    *core.JobSpec
	reason  string
	backoff time.Duration
	retry   time.Time // zero: the job is shown to the policy again
}

// asGate returns the rule that defers the culprits, if there are any.
func (c *faultyJobs) asGate(policy string, view *state.View, now time.Time) []gate.Gate {
	for id, known := range c.jobs {
		switch job := view.Job(id); {
		case job == nil || job.State != core.JobPending || job.Spec != known.spec:
			delete(c.jobs, id)
		case !known.retry.IsZero() && !now.Before(known.retry):
			known.retry = time.Time{}
			c.jobs[id], c.edition = known, c.edition+1
		}
	}
	if len(c.jobs) == 0 {
		return nil
	}
	call := func(_ context.Context, r *abi.GateRequest) (answer abi.GateAnswer, _ error) {
		for _, job := range r.Jobs {
			if known := c.jobs[core.JobID(job.ID)]; !known.retry.IsZero() {
				answer.Defer(job.ID, known.reason)
			}
		}
		return answer, nil
	}
	return []gate.Gate{{Name: policy, Edition: [2]uint64{0, c.edition}, Call: call}}
}

// findFaultyJobs follows a fault of a pass's policy.
func (s *Scheduler) findFaultyJobs(ctx context.Context, p *pipeline, r pass) {
	prober, canProbe := r.policy.(Prober)
	now := r.scope.Now
	if !canProbe || now.Sub(p.faultyJobs.searched).Abs() < firstCulpritRetry {
		return
	}
	var b input.Builder
	b.Optional.Finished.Ignored = true
	declareInputs(&b.Optional, r.policy, s.config.Loads, r.view)
	found := bisect.Culprits(p.window.Jobs, culpritBudget, func(jobs []*eligible.Candidate) error {
		part := &window.Window{Queue: &p.queue}
		for _, c := range jobs {
			alone := *c
			alone.Alternative, part.Jobs = 0, append(part.Jobs, &alone)
		}
		return prober.Probe(ctx, s.buildProbe(&b, part))
	})
	jobs := slices.Collect(maps.Keys(found))
	ofOthers := func(c *eligible.Candidate) bool { return c.Job.Spec.User != jobs[0].Job.Spec.User }
	if ctx.Err() != nil || len(jobs) == 0 || slices.ContainsFunc(jobs, ofOthers) {
		p.faultyJobs.searched = now
		return
	}
	for c, cause := range found {
		backoff := min(max(2*p.faultyJobs.jobs[c.ID].backoff, firstCulpritRetry), lastCulpritRetry)
		reason := "the policy fails for this job: " + cause.Error()
		lazymap.Set(&p.faultyJobs.jobs, c.ID, faultyJob{spec: c.Job.Spec, reason: reason, backoff: backoff, retry: now.Add(backoff)})
		s.log.Warn("policy fails for one job, which waits", "plugin", r.policy.Name(), "job", c.Job.DisplayID(), "error", cause)
	}
	p.faultyJobs.edition++
	p.queue.PollAt(now.Add(backlogInterval))
	prober.Reset()
}
