package dispatch_test

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func (r *room) setTimeLimit(id core.JobID, limit time.Duration) {
	r.apply(core.UpdateJobs{
		JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}},
		Changes:      core.JobChanges{TimeLimit: &limit}, By: "root", Running: true,
	})
}

func (a *agent) toldTimeLimit(id core.JobID, seconds uint64) {
	a.t.Helper()
	if order := a.next().GetTimeLimit(); order.GetJob() != uint64(id) || order.GetSeconds() != seconds {
		a.t.Errorf("the agent is told %v, want %d s for job %d", order, seconds, id)
	}
}

func TestTimeLimitReachesTheAgent(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.timeLimits = &wire.TimeLimitSupport{}
		a := r.connect("n1", "a1")
		id := r.start("n1")
		a.launched()
		r.setTimeLimit(id, time.Minute)
		a.toldTimeLimit(id, 60)
		r.suspend(id)
		a.suspended(id, true)
		a.nothing()
		a.hangUp()

		if note, err := r.CheckTimeLimitChange(r.job(id)); note == "" || err != nil {
			t.Errorf("for an unreachable agent: note %q, %v", note, err)
		}
		r.setTimeLimit(id, time.Hour)
		a = r.connect("n1", "a1", running(id)...)
		defer a.hangUp()
		a.suspended(id, true)
		a.toldTimeLimit(id, 3600)
		a.nothing()
	})
}

func TestOlderAgentsAndShimsKeepTheirTimeLimits(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.node("n1")
		id := r.start("n1")
		for _, r.timeLimits = range []*wire.TimeLimitSupport{nil, {Except: running(id)}} {
			a := r.connect("n1", "a1", running(id)...)
			if _, err := r.CheckTimeLimitChange(r.job(id)); core.KindOf(err) != core.Conflict {
				t.Errorf("with support %v: %v", r.timeLimits, err)
			}
			a.hangUp()
		}
	})
}

func TestRequeueIsToldAsTheCause(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "a1")
		defer a.hangUp()
		id := r.start("n1")
		a.launched()
		r.apply(core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "root"})
		if got := a.next().GetTerminate().GetCause(); got != wire.KillCause_KILL_CAUSE_REQUEUE {
			t.Errorf("the cause is %v", got)
		}
	})
}

func TestOverTimeLimitReachesRunningAndNewJobs(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.timeLimits = &wire.TimeLimitSupport{}
		a := r.connect("n1", "a1")
		defer a.hangUp()
		r.start("n1")
		a.launched()
		r.apply(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Jobs: core.JobRules{OverTimeLimit: new(core.Duration(time.Minute))}}})
		if order := a.next().GetTimeLimit(); order.GetOverSeconds() != 60 {
			t.Errorf("for the running job, the agent is told %v", order)
		}
		r.start("n1")
		a.launched()
		if order := a.next().GetTimeLimit(); order.GetOverSeconds() != 60 {
			t.Errorf("for a new job, the agent is told %v", order)
		}
		a.nothing()
	})
}

func TestOverTimeLimitEndsWithTheReservation(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.timeLimits = &wire.TimeLimitSupport{}
		a := r.connect("n1", "a1")
		defer a.hangUp()
		now := r.job(r.submit(1)).SubmittedAt.Truncate(time.Second) // the time of the log
		reserve := func(length time.Duration, flex bool) {
			_, seen := r.store.View().Spec()
			r.apply(core.ReplaceSpec{By: "root", Seen: seen, Spec: core.ClusterSpec{
				Jobs:         core.JobRules{OverTimeLimit: new(core.Duration(time.Hour))},
				Reservations: []core.Reservation{{Name: "r", Start: now, End: now.Add(length), Nodes: "n1", Users: []string{"ada"}, Flex: flex}},
			}})
		}
		reserve(15*time.Minute, false)
		id := r.apply(core.SubmitJobs{RequestKey: "reserved", Jobs: []core.Submission{{Payload: core.Payload{Argv: []string{"true"}}, Spec: core.JobSpec{
			Name: "job", User: "ada", Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, TimeLimit: 10 * time.Minute,
			Terms: &core.Terms{Reservation: "r"},
		}}}}).(core.Submitted).Jobs[0]
		r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: id, Nodes: []string{"n1"}}}}})
		a.launched()
		wants := func(seconds uint64) {
			t.Helper()
			if order := a.next().GetTimeLimit(); order == nil || order.GetOverSeconds() != seconds {
				t.Errorf("the agent is told %v, want %d s of overtime", order, seconds)
			}
		}
		wants(300 - uint64(r.job(id).StartedAt.Sub(now)/time.Second))
		reserve(5*time.Minute, false)
		wants(0)
		reserve(5*time.Minute, true)
		wants(3600)
	})
}
