package state

import (
	"bytes"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// delayOf returns for how long a pending job may not start, and checks that its reason says so.
func delayOf(r *replica, id core.JobID) time.Duration {
	r.t.Helper()
	wantState(r, id, core.JobPending)
	job := r.View().Job(id)
	from, _ := job.Earliest()
	if !from.After(r.now) {
		return 0
	}
	if job.Held == core.NotHeld {
		want(r.t, "reason", job.Reason, core.ReasonBeginTime)
	}
	return from.Sub(r.now)
}

func requeueRunning(r *replica, id core.JobID) {
	one[core.Controlled](r, core.RequeueJobs{JobSelection: selected(id), By: "ada"})
	r.report(id, core.JobCancelled)
}

func requeueing(t *testing.T, changes ...func(*core.JobSpec)) (*replica, core.JobID) {
	r := newReplica(t)
	r.specify(specifyTiers)
	r.addNode("n1", 1, 1000)
	id := r.submit(job(append(changes, in("requeue"), func(s *core.JobSpec) { s.Requeue = true })...))[0]
	return r, r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Started[0]
}

func TestEveryKindOfRequeueWaitsLongerEachTime(t *testing.T) {
	report := func(r *replica, id core.JobID, report core.JobReport) core.ReportJobs {
		report.Job, report.Attempt = id, r.View().Job(id).Attempt
		return core.ReportJobs{Reports: []core.JobReport{report}}
	}
	for name, requeue := range map[string]func(*replica, core.JobID){
		"of a running job": requeueRunning,
		"of a finished job": func(r *replica, id core.JobID) {
			r.apply(report(r, id, core.JobReport{State: core.JobFailed}),
				core.RequeueJobs{JobSelection: selected(id), By: "ada", Finished: true})
		},
		"with a hold": func(r *replica, id core.JobID) {
			one[core.Controlled](r, core.RequeueJobs{JobSelection: selected(id), By: "ada", Hold: core.HeldByUser})
			r.apply(report(r, id, core.JobReport{State: core.JobCancelled}), core.ReleaseJobs{JobSelection: selected(id), By: "ada"})
		},
		"and a cancel": func(r *replica, id core.JobID) {
			one[core.Controlled](r, core.RequeueJobs{JobSelection: selected(id), By: "ada"})
			r.apply(report(r, id, core.JobReport{State: core.JobCancelled}), core.CancelJobs{JobSelection: selected(id), By: "ada"},
				core.RequeueJobs{JobSelection: selected(id), By: "ada", Finished: true})
		},
		"by preemption": func(r *replica, id core.JobID) {
			r.preempt(r.submit(job(in("urgent")))[0], "n1", id)
			r.report(id, core.JobCancelled)
		},
		"after a node failure": func(r *replica, _ core.JobID) {
			r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true}}}, core.MarkNodes{Marks: []core.NodeMark{{Name: "n1"}}})
		},
		"after a failed launch": func(r *replica, id core.JobID) {
			r.apply(report(r, id, core.JobReport{State: core.JobBootFail, Unstarted: true, FaultyNode: "n1"}))
		},
	} {
		array := func(s *core.JobSpec) { s.Array, _ = core.ParseArray("1-2") }
		for kind, changes := range map[string][]func(*core.JobSpec){"job": nil, "element": {array}} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				r, id := requeueing(t, changes...)
				for _, seconds := range []time.Duration{0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300} {
					requeue(r, id)
					delay := delayOf(r, id)
					want(t, "delay", delay, seconds*time.Second)
					if delay > time.Second {
						want(t, "early starts", len(r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Started), 0)
					}
					r.now = r.now.Add(delay)
					r.mustStart(id, "n1")
				}
			})
		}
	}
}

// delayed returns a job that was requeued three times, and has just started again.
func delayed(t *testing.T) (*replica, core.JobID) {
	r, id := requeueing(t)
	for range 3 {
		requeueRunning(r, id)
		r.now = r.now.Add(delayOf(r, id))
		r.mustStart(id, "n1")
	}
	return r, id
}

func TestLongRunResetsTheRequeueDelay(t *testing.T) {
	r, id := delayed(t)
	r.now = r.now.Add(time.Minute)
	requeueRunning(r, id)
	want(t, "after a long run", delayOf(r, id), 0)
	r.mustStart(id, "n1")
	requeueRunning(r, id)
	want(t, "after the next short one", delayOf(r, id), time.Second)
}

func TestSuspensionIsNoLongRun(t *testing.T) {
	r, id := delayed(t)
	one[core.Controlled](r, core.SuspendJobs{JobSelection: selected(id), By: "root"})
	r.now = r.now.Add(time.Hour)
	one[core.Controlled](r, core.ResumeJobs{JobSelection: selected(id), By: "root"})
	requeueRunning(r, id)
	want(t, "delay", delayOf(r, id), 4*time.Second)
}

func TestNewBeginTimeEndsTheRequeueDelay(t *testing.T) {
	r, id := delayed(t)
	requeueRunning(r, id)
	one[core.Controlled](r, core.UpdateJobs{JobSelection: selected(id), By: "root", Changes: core.JobChanges{Begin: new(r.now)}})
	want(t, "reason", r.View().Job(id).Reason, core.ReasonNone)
	r.mustStart(id, "n1")
	requeueRunning(r, id)
	want(t, "the next delay", delayOf(r, id), 8*time.Second)
}

func TestRequeueDelayHasALimitAndSurvivesASnapshot(t *testing.T) {
	r, id := delayed(t)
	r.specify(func(s *core.ClusterSpec) { s.Jobs.MaxRequeueDelay = core.Duration(3 * time.Second) })
	requeueRunning(r, id)
	want(t, "delay", delayOf(r, id), 3*time.Second)
	restored := New()
	if err := restored.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	want(t, "backoff", restored.View().Job(id).Paused().Backoff, core.Backoff{Requeues: 4, Until: r.now.Add(3 * time.Second)})
}

func TestRequeuesAreNotDelayedAtLevel5(t *testing.T) {
	r, id := requeueing(t)
	r.Reach(5)
	for range 4 {
		requeueRunning(r, id)
		want(t, "pause", r.View().Job(id).Paused(), core.Pause{})
		r.mustStart(id, "n1")
	}
}
