package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestEventsOfAJob(t *testing.T) {
	r := withNodes(newReplica(t))
	r.automate("watcher")
	var id, elements core.JobID
	restart := func() core.Command {
		return core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: id, Nodes: []string{"n2"}}}}}
	}
	for _, step := range []struct {
		do     func()
		events string
	}{
		{func() { id = r.submit(job(requeueable))[0] }, "submitted"},
		{func() { r.mustStart(id, "n1") }, "started"},
		{func() { r.requeue(id) }, ""},
		{func() {
			r.now = r.now.Add(time.Hour)
			r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobCancelled}}}, restart())
		}, "requeued started"},
		{func() { r.report(id, core.JobCompleted) }, "ended"},
		{func() { r.updateAs(nil, id, core.JobChanges{AdminComment: new("seen")}) }, ""},
		{func() { elements = r.submit(job(array(t, "1-2")))[0] }, "submitted"},
		{func() { r.mustStart(elements, "n1") }, "started"},
	} {
		want(t, "events", kinds(r.eventsOf(step.do)), step.events)
	}
}

func TestEventHasTheRunTimeIfALateResultMayFollow(t *testing.T) {
	for _, c := range []struct {
		level    uint32
		requeues bool
		state    core.JobState
		seconds  uint64
	}{{6, false, core.JobNodeFail, 61}, {6, true, core.JobNodeFail, 61}, {5, false, core.JobNodeFail, 0}, {6, false, core.JobFailed, 0}} {
		r := withNodes(atLevel(c.level, newReplica(t)))
		r.automate("watcher")
		id := r.runAs(func(s *core.JobSpec) { s.Requeue = c.requeues })
		r.now = r.now.Add(time.Minute)
		event := r.eventsOf(func() { r.report(id, c.state) })[0]
		want(t, "run time", []any{event.Split, event.RunSeconds}, []any{c.seconds > 0, c.seconds})
	}
}

func TestEachEventFindsTheRecordOfItsAttempt(t *testing.T) {
	r := withNodes(newReplica(t))
	r.automate("watcher")
	again, cancelled := r.runAs(), r.runAs()
	requeueRunning(r, again)
	requeueRunning(r, cancelled)
	r.now = r.now.Add(time.Hour)
	r.mustStart(again, "n1")
	r.report(again, core.JobFailed)
	must(r.cancel(whole(cancelled)))
	want(t, "ends", waitingEnds(r.View(), "watcher"), []string{"1 REQUEUED", "2 REQUEUED", "1 FAILED", "2 CANCELLED"})
	want(t, "an attempt at another index", r.View().EndedAttempt(1, again, 1).State, core.JobRequeued)
	want(t, "the last at another index", r.View().EndedAttempt(1, again, 2).State, core.JobFailed)
	running := r.runAs()
	want(t, "one that runs", r.View().EndedAttempt(1, running, 1), nil)
}
