package gate

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/sdk/abi"
)

// outlook is a cluster that differs from the real one in its running jobs. A rule is asked about it with an ordinary
// request, so it needs to know nothing of this.
type outlook struct {
	running, ended []*core.Job  // the real ones
	started        []core.Start // pending jobs that count as running
	hash           uint64       // of all but ended

	hasStrangers bool // the pending jobs seem to be of a user and an account that have no other job
}

var nodeSeed = maphash.MakeSeed()

// newOutlook returns the cluster without some of its running jobs.
func newOutlook(q *eligible.Queue, hasEnded func(*core.Job) bool) *outlook {
	o := &outlook{hash: 1}
	for job := range q.Source.Allocated() {
		if hasEnded(job) {
			o.ended = append(o.ended, job)
		} else {
			o.running = append(o.running, job)
			o.hash = mix(mix(o.hash, uint64(job.ID)), uint64(job.Attempt))
		}
	}
	return o
}

// outlookAt returns the cluster at a time in Unix milliseconds, if each job runs to its limit and none starts.
func (x *selection) outlookAt(at int64) *outlook {
	return newOutlook(x.queue, func(job *core.Job) bool { return inventory.ExpectedEnd(job) <= at })
}

// with returns the outlook in which some more jobs have started.
func (o outlook) with(starts ...core.Start) *outlook {
	o.started = slices.Concat(o.started, starts)
	for _, start := range starts {
		o.hash = mix(mix(o.hash, uint64(start.Job)), maphash.String(nodeSeed, start.Partition))
		for _, name := range start.Nodes {
			o.hash = mix(o.hash, maphash.String(nodeSeed, name))
		}
	}
	return &o
}

// forStrangers returns the outlook with hasStrangers.
func (o outlook) forStrangers() *outlook {
	o.hasStrangers, o.hash = true, mix(o.hash, 0)
	return &o
}

// stranger is no valid name of a user or an account.
const stranger = "(another owner)"

func giveToStranger(j *abi.GateJob) {
	j.User, j.ParentAccounts = stranger, nil
	if j.Account != "" {
		j.Account = stranger
	}
	if j.Request != nil {
		j.Request.Account = j.Account
	}
}

// countOutlook sets the counts of the source's requests to those of its outlook, if it has one.
func (s *requestSource) countOutlook(ctx context.Context) {
	o, g := s.outlook, s.gate
	if o == nil || !g.Has(abi.InputCounts) {
		return
	}
	amounts := s.Counts.amountsOf(g, o.running)
	if len(o.started) > 0 {
		request := s.counting(nil)
		for _, start := range o.started {
			request.Jobs = append(request.Jobs, s.plannedJob(start))
		}
		answer, _ := g.Call(ctx, request) // after a failure they add nothing, as running jobs do
		amounts = append(amounts, answer.Counted...)
	}
	s.counts = finiteSums(amounts)
}

// refuses reports whether the rule defers the job of a start at a time, or excludes one of its nodes.
func (s *requestSource) refuses(ctx context.Context, start core.Start, at time.Time) (bool, error) {
	s.countOutlook(ctx)
	request := s.withoutJobs(1)
	request.Now = at.UnixMilli()
	request.Jobs = append(request.Jobs, s.plannedJob(start))
	answer, err := s.gate.Call(ctx, request)
	if err == nil && slices.ContainsFunc(answer.Errors, func(e abi.JobError) bool { return e.Function != abi.FunctionPrefer }) {
		err = errors.New(answer.Errors[0].Reason)
	}
	hasNode := func(e abi.Exclusion) bool {
		return slices.ContainsFunc(e.Nodes, func(name string) bool { return slices.Contains(start.Nodes, name) })
	}
	defers := slices.ContainsFunc(answer.Deferred, func(d abi.Deferral) bool { return d.Allow == 0 })
	return defers || slices.ContainsFunc(answer.Excluded, hasNode), err
}

// runningJobs returns GateRequest.Running.
func (s *requestSource) runningJobs() (jobs []abi.GateJob) {
	o := s.outlook
	if o == nil {
		o = &outlook{running: slices.Collect(s.assessor.Source.Allocated())}
	}
	for _, job := range o.running {
		jobs = append(jobs, s.runningJob(job))
	}
	for _, start := range o.started {
		jobs = append(jobs, s.plannedJob(start))
	}
	return jobs
}

// freeResources returns what each node has free. The jobs that only count as running take nothing.
func (s *requestSource) freeResources() []core.Resources {
	if s.outlook == nil {
		return s.assessor.Nodes.Free
	}
	return s.assessor.Nodes.FreeWithout(s.outlook.ended)
}

// suppose returns a selection for a question about an outlook. It shares the verdicts, calls no shadow rule, and records
// neither failures nor state changes.
func (x *selection) suppose(o *outlook) *selection {
	supposed := *x
	supposed.outlook, supposed.isHypothetical, supposed.Forecast = o, true, true
	supposed.Gates = slices.DeleteFunc(slices.Clone(x.Gates), func(g Gate) bool { return g.Shadow != nil })
	supposed.deferred = deferrals{}
	supposed.hindered = map[*eligible.Candidate]*hindrance{}
	return &supposed
}

// passing returns for those of some jobs that would pass in an outlook what the rules would leave of each.
func (x *selection) passing(ctx context.Context, o *outlook, jobs []*eligible.Candidate) map[*eligible.Candidate]*eligible.Candidate {
	copies := make([]*eligible.Candidate, len(jobs))
	for i, c := range jobs {
		copies[i] = new(*x.original(c))
	}
	supposed := x.suppose(o)
	supposed.applyRules(ctx, copies)
	passed := make(map[*eligible.Candidate]*eligible.Candidate, len(jobs))
	for i, c := range jobs {
		if !supposed.deferred.has(copies[i]) {
			passed[c] = copies[i]
		}
	}
	return passed
}
