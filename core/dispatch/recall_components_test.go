package dispatch_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// The components of the saved heterogeneous job.
const (
	savedLeader core.JobID = 4
	savedWorker core.JobID = 5
)

// cancelledAfter returns the result of a saved attempt that a user has cancelled after the save.
func (r rebuilt) cancelledAfter(id core.JobID, delay time.Duration, last *wire.SuspendJob) *wire.Recalled {
	end := r.View().Rebuild().SavedAt.Add(delay)
	report := core.JobReport{Job: id, Attempt: 1, State: core.JobCancelled, EndedAt: end, Ran: end.Sub(r.job(id).StartedAt)}
	return &wire.Recalled{Results: []*wire.KeptResult{
		{Report: wire.FromReport(report), Cancellation: &wire.Terminate{CancelledBy: "ann"}, Suspension: last},
	}}
}

func (r rebuilt) stateAndSuspension(id core.JobID) string {
	job := r.job(id)
	return fmt.Sprint(job.State, " ", job.Paused().Earlier.Round(time.Minute))
}

// inEitherOrder runs a test twice. It calls returns to let both nodes return.
func inEitherOrder(t *testing.T, test func(t *testing.T, lost *room, returns func(first, second func()))) {
	inRoom(t, func(t *testing.T, lost *room) {
		test(t, lost, func(first, second func()) {
			first()
			second()
		})
	})
	inRoom(t, func(t *testing.T, lost *room) {
		test(t, lost, func(first, second func()) {
			second()
			first()
		})
	})
}

func TestCancelledComponentDoesNotResumeItsLeader(t *testing.T) {
	inEitherOrder(t, func(t *testing.T, lost *room, returns func(first, second func())) {
		r := rebuildAfter(lost, func() {
			lost.startOnBoth()
			lost.apply(core.SuspendJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: savedLeader}}}, By: "root"})
		})
		defer r.stop()
		r.skipped = time.Hour
		asSaved := &wire.SuspendJob{
			Job: uint64(savedLeader), Attempt: 1, Suspended: true, SinceUnixNano: r.job(savedLeader).Paused().Since.UnixNano(),
		}
		forItsEnd := &wire.SuspendJob{Job: uint64(savedWorker), Attempt: 1, EarlierNanoseconds: int64(10 * time.Minute)}
		returns(
			func() { r.recall("n1", &wire.Recalled{Suspensions: []*wire.SuspendJob{asSaved}}, 1, savedLeader) },
			func() { r.recall("n2", r.cancelledAfter(savedWorker, 10*time.Minute, forItsEnd)) },
		)
		if got := r.stateAndSuspension(savedLeader); got != "SUSPENDED 0s" {
			t.Errorf("the leader is %s", got)
		}
		if got := r.stateAndSuspension(savedWorker); got != "CANCELLED 10m0s" {
			t.Errorf("the component is %s", got)
		}
	})
}

func TestComponentThatHasEndedSharesNoLaterSuspension(t *testing.T) {
	for _, hasLeaderEnded := range []bool{false, true} {
		inEitherOrder(t, func(t *testing.T, lost *room, returns func(first, second func())) {
			r := rebuildAfter(lost, func() { lost.startOnBoth() })
			defer r.stop()
			r.skipped = time.Hour
			resumed := &wire.SuspendJob{Job: uint64(savedLeader), Attempt: 1, EarlierNanoseconds: int64(8 * time.Minute)}
			ofLeader, runs := &wire.Recalled{Suspensions: []*wire.SuspendJob{resumed}}, []core.JobID{1, savedLeader}
			ofWorker := r.cancelledAfter(savedWorker, 10*time.Minute, nil)
			if hasLeaderEnded {
				worker := *r.job(savedWorker)
				worker.State, worker.EndedAt = core.JobCancelled, r.View().Rebuild().SavedAt.Add(10*time.Minute)
				ofLeader, runs = r.cancelledAfter(savedLeader, 30*time.Minute, resumed), []core.JobID{1}
				ofLeader.Results[0].Components = []*wire.Job{wire.FromJob(&worker)}
			}
			returns(func() { r.recall("n1", ofLeader, runs...) }, func() { r.recall("n2", ofWorker) })
			if got := r.job(savedLeader).Paused().Earlier; got != 8*time.Minute {
				t.Errorf("the leader was suspended for %v", got)
			}
			if got := r.stateAndSuspension(savedWorker); got != "CANCELLED 0s" {
				t.Errorf("the leader has ended: %t; the component is %s", hasLeaderEnded, got)
			}
		})
	}
}

func TestComponentsThatEndWithTheirLeaderShareItsSuspension(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildAfter(lost, func() { lost.startOnBoth() })
		defer r.stop()
		r.skipped = time.Hour
		resumed := &wire.SuspendJob{Job: uint64(savedLeader), Attempt: 1, EarlierNanoseconds: int64(8 * time.Minute)}
		r.recall("n1", r.cancelledAfter(savedLeader, 30*time.Minute, resumed), 1)
		if got := r.stateAndSuspension(savedWorker); got != "CANCELLED 8m0s" {
			t.Errorf("the component is %s", got)
		}
	})
}

// laterComponents returns the launches of a heterogeneous job that was submitted after the save.
func (r rebuilt) laterComponents() (leader, worker *wire.Job) {
	for _, id := range []core.JobID{savedLeader, savedWorker} {
		job := *r.job(id)
		spec, terms := *job.Spec, *job.Spec.Terms
		job.ID, job.Spec, spec.Terms = id+100, &spec, &terms
		job.StartedAt = r.View().Rebuild().SavedAt.Add(time.Minute)
		leader, worker = worker, wire.FromJob(&job)
	}
	return leader, worker
}

func TestLeadersNodeSpeaksForAllComponentsOfALaterAttempt(t *testing.T) {
	for want, hasFinished := range map[string]bool{
		"104 COMPLETED 1m0s 0:0 n1; 105 COMPLETED 1m0s 0:0 n2": true,
		"104 NODE_FAIL 0s 1:0 n1; 105 NODE_FAIL 0s 1:0 n2":     false,
	} {
		inEitherOrder(t, func(t *testing.T, lost *room, returns func(first, second func())) {
			r := rebuildAfter(lost, func() { lost.startOnBoth() })
			defer r.stop()
			r.skipped = time.Hour
			leader, worker := r.laterComponents()
			ofLeader := &wire.Recalled{Unfinished: []*wire.Job{leader}, Components: []*wire.Job{worker}}
			if hasFinished {
				ofLeader = r.result(leader, core.JobReport{State: core.JobCompleted, Ran: time.Minute})
				ofLeader.Results[0].Components = []*wire.Job{worker}
			}
			returns(
				func() { r.recall("n1", ofLeader, 1, savedLeader) },
				func() { r.recall("n2", &wire.Recalled{Unfinished: []*wire.Job{worker}}, savedWorker) },
			)
			if got := r.ended(); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
