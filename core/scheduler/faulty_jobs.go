package scheduler

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/bisect"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// One user's job must not switch a policy off for all users. After a fault, the scheduler looks for the jobs without
// which the policy works (fault_search.go). A pending one waits, and is passed to the policy only now and then. In such
// a cycle the policy may fail again, and the fallback may then start it. One that has started is masked in the input.

const (
	firstCulpritRetry = 30 * time.Second
	lastCulpritRetry  = 10 * time.Minute
)

// policyFails begins the reason of such a job, behind the policy's name. core/internal/faultyjobs reads it.
const policyFails = "the policy fails for this job: "

// faultyJobs are the jobs for which the policies of one pipeline fail. Only the substitute's has several policies.
type faultyJobs struct {
	jobs    map[core.JobID]faultyJob // the pending ones
	edition uint64                   // changes with the jobs that wait
	streak  bisect.Streak

	inherits bool // the next window may have jobs that an earlier leader has found
}

type faultyJob struct {
	spec          *core.JobSpec
	policy, cause string
	backoff       time.Duration
	retry         time.Time // zero: the job is shown to the policy again
}

func (f faultyJob) waits() bool { return !f.retry.IsZero() }

func (f faultyJob) reason() string { return f.policy + ": " + policyFails + f.cause }

// add makes a pending job wait, twice as long as the last time.
func (f *faultyJobs) add(job *core.Job, policy, cause string, now time.Time) {
	backoff := min(max(2*f.jobs[job.ID].backoff, firstCulpritRetry), lastCulpritRetry)
	faulty := faultyJob{spec: job.Spec, policy: policy, cause: cause, backoff: backoff, retry: now.Add(backoff)}
	lazymap.Set(&f.jobs, job.ID, faulty)
	f.edition++
}

// inherit takes a new leader's faulty jobs from their pending reasons, and reports whether it has found any.
func (f *faultyJobs) inherit(policy string, jobs []*eligible.Candidate, now time.Time) (found bool) {
	if !f.inherits {
		return false
	}
	f.inherits = false
	prefix := faultyJob{policy: policy}.reason()
	for _, c := range jobs {
		cause, isFaulty := strings.CutPrefix(c.Job.Message, prefix)
		if isFaulty && c.Job.Reason == core.ReasonPolicy && !f.jobs[c.ID].waits() {
			f.add(c.Job, policy, cause, now)
			found = true
		}
	}
	return found
}

// asGates returns a rule for each policy that fails for jobs, which defers them.
func (f *faultyJobs) asGates(view *state.View, now time.Time) (gates []gate.Gate) {
	var policies []string
	for id, known := range f.jobs {
		switch job := view.Job(id); {
		case job == nil || job.State != core.JobPending || job.Spec != known.spec:
			delete(f.jobs, id)
			continue
		case known.waits() && !now.Before(known.retry):
			known.retry = time.Time{}
			f.jobs[id] = known
			f.edition++
		}
		if !slices.Contains(policies, known.policy) {
			policies = append(policies, known.policy)
		}
	}
	for _, policy := range slices.Sorted(slices.Values(policies)) {
		call := func(_ context.Context, r *abi.GateRequest) (answer abi.GateAnswer, _ error) {
			for _, job := range r.Jobs {
				if known := f.jobs[core.JobID(job.ID)]; known.waits() && known.policy == policy {
					answer.Defer(job.ID, policyFails+known.cause)
				}
			}
			return answer, nil
		}
		gates = append(gates, gate.Gate{Name: policy, Edition: [2]uint64{0, f.edition}, Call: call})
	}
	return gates
}

// keepReasons gives the faulty jobs of the window their reasons, in place of those of the fallback's plan.
func (f *faultyJobs) keepReasons(q *eligible.Queue, jobs []*eligible.Candidate) {
	faulty := map[core.JobID]*core.Job{}
	for _, c := range jobs {
		if f.jobs[c.ID].waits() {
			faulty[c.ID] = c.Job
		}
	}
	q.Waits = slices.DeleteFunc(q.Waits, func(w core.Wait) bool { return faulty[w.Job] != nil })
	for _, c := range jobs {
		if job := faulty[c.ID]; job != nil {
			q.SetReason(job, gate.Because(f.jobs[c.ID].reason()))
			delete(faulty, c.ID) // it may have several candidates
		}
	}
}

// isolateFaultyJobs follows a fault of a pass's policy. It forgives the fault if some jobs are its cause.
func (s *Scheduler) isolateFaultyJobs(ctx context.Context, p *pipeline, r pass) {
	prober, canProbe := r.policy.(Prober)
	if !canProbe {
		return
	}
	search := s.newFaultSearch(p, prober, r.view)
	if found := search.culprits(ctx); len(found) > 0 {
		p.input.Optional.Masked = search.stillMasked()
		s.isolate(p, prober, found)
	}
}

// isolate keeps some jobs from a policy, and closes its circuit breaker.
func (s *Scheduler) isolate(p *pipeline, policy Prober, found []culprit) {
	for _, c := range found {
		if c.job.State == core.JobPending {
			p.faultyJobs.add(c.job, policy.Name(), c.cause, p.queue.Now)
		} else {
			lazymap.Set(&p.input.Optional.Masked, c.job.ID, true)
		}
	}
	first := found[0]
	s.log.Warn("policy fails for some jobs, which are kept from it", "plugin", policy.Name(), "jobs", len(found),
		"job", first.job.DisplayID(), "state", first.job.State, "error", first.cause)
	p.queue.PollAt(p.queue.Now.Add(backlogInterval))
	policy.Reset()
}
