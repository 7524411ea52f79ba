package dispatch_test

import (
	"testing"
	"testing/synctest"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

func TestStartedJobIsLaunchedOnceWithItsPayload(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		defer a.hangUp()
		id := r.start("n1")
		launch := a.next().GetLaunch()
		if launch.GetJob().GetId() != uint64(id) || launch.GetJob().GetAttempt() != 1 || launch.GetPayload().GetArgv()[0] != "/bin/true" {
			t.Errorf("launch is %v", launch)
		}
		r.submit(1) // another change of the state
		a.nothing()
	})
}

func TestJobStartedBeforeItsAgentCameIsLaunched(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.node("n1")
		id := r.start("n1")
		a := r.connect("n1", "a1")
		defer a.hangUp()
		if got := a.launched(); got != id {
			t.Errorf("launched job %d, want %d", got, id)
		}
	})
}

func TestJobOfSeveralNodesIsLaunchedOnItsFirst(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		first, second := r.connect("n1", "a1"), r.connect("n2", "a2")
		defer first.hangUp()
		defer second.hangUp()
		id := r.start("n1", "n2")
		if got := first.launched(); got != id {
			t.Errorf("launched job %d, want %d", got, id)
		}
		second.nothing()
	})
}

func TestReconnectedAgentThatRunsTheJobIsToldNothing(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		id := r.start("n1")
		a.launched()
		a.hangUp()
		a = r.connect("n1", "a1", running(id)...)
		defer a.hangUp()
		a.nothing()
	})
}

func TestReconnectedAgentThatLacksTheJobIsToldAgain(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		id := r.start("n1")
		a.launched()
		a.hangUp()
		a = r.connect("n1", "a2")
		defer a.hangUp()
		if got := a.launched(); got != id {
			t.Errorf("launched job %d, want %d", got, id)
		}
	})
}

func TestCancelTerminatesOnce(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		defer a.hangUp()
		id := r.start("n1")
		a.launched()
		r.cancel(id)
		terminate := a.next().GetTerminate()
		if terminate.GetJob() != uint64(id) || terminate.GetAttempt() != 1 || terminate.GetWhy() != "cancelled by ada" {
			t.Errorf("terminate is %v", terminate)
		}
		if by := terminate.GetCancelledBy(); by != "ada" {
			t.Errorf("cancelled by %q", by)
		}
		r.cancel(id)
		a.nothing()
		a.report(core.JobFailed, id)
		a.acked()
		a.nothing()
		if got := r.job(id).State; got != core.JobCancelled {
			t.Errorf("job is %s", got)
		}
	})
}

func TestRequeuedJobIsTerminatedAndLaunchedAgain(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		defer a.hangUp()
		id := r.start("n1")
		a.launched()
		r.apply(core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "ada"})
		if terminate := a.next().GetTerminate(); terminate.GetJob() != uint64(id) || terminate.GetWhy() != "requeued by ada" {
			t.Errorf("terminate is %v", terminate)
		}
		a.report(core.JobCancelled, id)
		a.acked()
		a.nothing()
		r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: id, Nodes: []string{"n1"}}}}})
		if launch := a.next().GetLaunch().GetJob(); launch.GetId() != uint64(id) || launch.GetAttempt() != 2 {
			t.Errorf("launched job %d, attempt %d", launch.GetId(), launch.GetAttempt())
		}
	})
}

func TestJobCancelledWhileItsAgentWasAwayIsTerminated(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		id := r.start("n1")
		a.launched()
		a.hangUp()
		r.cancel(id)
		a = r.connect("n1", "a1", running(id)...)
		defer a.hangUp()
		if got := a.terminated(); got != id {
			t.Errorf("terminated job %d, want %d", got, id)
		}
		a.nothing()
	})
}

// Such a job would be COMPLETING for ever: no agent knows it, so none reports its end.
func TestJobCancelledBeforeItsAgentHeardOfItEnds(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.node("n1")
		id := r.start("n1")
		r.cancel(id)
		a := r.connect("n1", "a1")
		defer a.hangUp()
		a.nothing()
		if job := r.job(id); job.State != core.JobCancelled || job.Message == "" {
			t.Errorf("job is %s, %q", job.State, job.Message)
		}
	})
}

func TestNodeFailTerminatesWhatStillRuns(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		defer a.hangUp()
		id := r.start("n1")
		a.launched()
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "silent"}}})
		if got := a.terminated(); got != id {
			t.Errorf("terminated job %d, want %d", got, id)
		}
		a.nothing()
	})
}

func TestReconnectTerminatesWhatTheStateGaveUp(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		id := r.start("n1")
		a.launched()
		a.hangUp()
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "silent"}}})
		const unknown = 99
		a = r.connect("n1", "a1", running(id, unknown)...)
		defer a.hangUp()
		if first, second := a.terminated(), a.terminated(); first != id || second != unknown {
			t.Errorf("terminated jobs %d and %d, want %d and %d", first, second, id, unknown)
		}
		a.report(core.JobCancelled, id)
		if got := a.acked(); len(got) != 1 || got[0] != id {
			t.Errorf("acknowledged %v", got)
		}
		if got := r.job(id).State; got != core.JobNodeFail {
			t.Errorf("the late report made the job %s", got)
		}
	})
}

func TestJobThatEndedByItselfIsNotTerminated(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		defer a.hangUp()
		id := r.start("n1")
		a.launched()
		a.report(core.JobCompleted, id)
		a.acked()
		a.nothing()
	})
}

// TestNodeCannotEndJobsOfOthers: neither one that runs elsewhere, nor one that will by the time
// that the report is in the log.
func TestNodeCannotEndJobsOfOthers(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		evil, other := r.connect("n1", "a1"), r.connect("n2", "a2")
		defer evil.hangUp()
		defer other.hangUp()
		runs, waits := r.start("n2"), r.submit(1)
		other.launched()
		release := r.hold()
		evil.report(core.JobCompleted, runs, waits, waits+1)
		synctest.Wait()
		r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: waits, Nodes: []string{"n2"}}}}})
		next := r.start("n2")
		release()
		synctest.Wait()
		for _, id := range []core.JobID{runs, waits, next} {
			if got := r.job(id).State; got != core.JobRunning {
				t.Errorf("job %d of n2 is %s after a report of n1", id, got)
			}
		}
	})
}

func TestRestoredStateEndsSessions(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		backup := state.New().View()
		r.mu.Lock()
		r.shown = backup
		r.mu.Unlock()
		r.node("n2") // closes the old view's channel, as a restore does
		if err := <-a.ended; core.KindOf(err) != core.Unavailable {
			t.Errorf("session ended with %v", err)
		}
		synctest.Wait()
		if n := r.Sessions(); n != 0 {
			t.Errorf("%d sessions", n)
		}
	})
}

func TestRestoredJobsGoOnWhereTheirAgentsHaveThem(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		runs, unknown := r.start("n1"), r.start("n1")
		a.launched()
		a.launched()
		saved := r.save()
		since := r.start("n1")
		a.launched()
		r.restore(saved)
		if err := <-a.ended; core.KindOf(err) != core.Unavailable {
			t.Errorf("session ended with %v", err)
		}
		a = r.connect("n1", "a1", running(runs, since)...)
		defer a.hangUp()
		if got := a.next().GetTerminate(); got.GetJob() != uint64(since) {
			t.Errorf("told %v, want to terminate job %d, which the saved state does not have", got, since)
		}
		a.nothing() // no attempt is launched twice
		if job := r.job(unknown); job.State != core.JobNodeFail {
			t.Errorf("the job that the agent does not have is %s (%s)", job.State, job.Message)
		}
		if job := r.job(runs); job.State != core.JobRunning {
			t.Errorf("the job that goes on is %s (%s)", job.State, job.Message)
		}
		next := r.start("n1")
		if got := a.launched(); got != next {
			t.Errorf("launched job %d, want %d", got, next)
		}
	})
}
