package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func onTerms(terms core.Terms) func(*core.JobSpec) { return func(s *core.JobSpec) { s.Terms = &terms } }

func TestJobDoesNotStartBeforeItsTime(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	begin := r.now.Add(time.Hour)
	id := r.submit(job(onTerms(core.Terms{Begin: begin})))[0]
	want(t, "reason", r.View().Job(id).Reason, core.ReasonBeginTime)
	want(t, "refused", r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Refused, []string{"job 1 must not start before 2026-01-02T04:04:06Z"})
	r.now = begin
	r.mustStart(id, "n1")
}

func TestJobThatCannotEndByItsDeadlineIsRemoved(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	end := r.now.Add(90 * time.Minute)
	id := r.submit(job(onTerms(core.Terms{End: end})))[0] // of an hour
	expire := core.ApplyPlan{Plan: core.Plan{Expired: []core.JobID{id, 99}}}
	r.apply(expire)
	wantState(r, id, core.JobPending)
	r.now = end.Add(-time.Hour)
	want(t, "refused", r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Refused, []string{"job 1 can no longer finish by its deadline"})
	r.apply(expire)
	wantState(r, id, core.JobDeadline)
	want(t, "reason", r.View().Job(id).Reason, core.ReasonDeadline)
}

func TestJobWithDeadlineGetsTheTimeThatIsLeft(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 2, 0)
	end := r.now.Add(30 * time.Minute)
	short := r.submit(job(onTerms(core.Terms{End: end, MinTime: time.Minute})))[0]
	endless := r.submit(job(onTerms(core.Terms{End: end}), func(s *core.JobSpec) { s.TimeLimit = core.Unlimited }))[0]
	for _, id := range []core.JobID{short, endless} {
		r.mustStart(id, "n1")
		want(t, "limit", r.View().Job(id).Spec.TimeLimit, end.Sub(r.now).Truncate(time.Second))
	}
}
