package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestResultIsFixedWhileTheEpilogRuns(t *testing.T) {
	for name, disturb := range map[string]func(*replica, core.JobID){
		"cancel": func(r *replica, id core.JobID) {
			_ = r.cancel(whole(id))
			r.report(id, core.JobFailed)
		},
		"lost shim": func(r *replica, id core.JobID) { r.report(id, core.JobNodeFail) },
		"nodes down": func(r *replica, id core.JobID) {
			r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n2", Down: true}}})
			wantState(r, id, core.JobCompleting)
			r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true}}})
		},
	} {
		r := newReplica(t)
		r.addNode("n1", 4, 0)
		r.addNode("n2", 4, 0)
		id := r.mustStart(r.submit(job(on(2), func(s *core.JobSpec) { s.Requeue = true }))[0], "n1", "n2")
		r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobFailed, ExitCode: 3, Completing: true}}})
		wantState(r, id, core.JobCompleting)
		want(t, name+": jobs on n1", r.View().Node("n1").Jobs, 1)
		disturb(r, id)
		wantState(r, id, core.JobFailed)
		want(t, name+": exit code", r.View().Job(id).ExitCode, 3)
		want(t, name+": jobs on n1 afterwards", r.View().Node("n1").Jobs, 0)
	}
}

func TestOnlyFailedStartsHoldAJob(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 4, 0)
	id := r.submit(job(func(s *core.JobSpec) { s.Requeue = true }))[0]
	for i, unstarted := range []bool{false, false, true, true, true} {
		want(t, "hold", r.View().Job(id).Held, core.NotHeld)
		r.now = r.now.Add(delayOf(r, id))
		r.mustStart(id, "n1")
		r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: uint32(i + 1), State: core.JobNodeFail, Unstarted: unstarted}}})
	}
	want(t, "hold after three failed starts", r.View().Job(id).Held, core.HeldByOperator)
}
