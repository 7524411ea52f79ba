package dispatch_test

import (
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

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
	order := &wire.Terminate{Job: uint64(id), Attempt: 1, CancelledBy: "ann"}
	return &wire.Recalled{Results: []*wire.KeptResult{
		{Report: wire.FromReport(report), Cancellation: order, Suspension: last},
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

func describeEnd(job *core.Job, since time.Time) string {
	return fmt.Sprintf("%s %s %q %d:%d after %v, suspended for %v", job.State, job.Reason, job.Message, job.ExitCode, job.Signal,
		job.EndedAt.Sub(since).Round(time.Minute), job.Paused().Earlier)
}

func TestComponentHasItsOwnEndOrThatOfItsLeader(t *testing.T) {
	for want, hasEndedAlone := range map[string]bool{
		`FAILED NonZeroExitCode "of the script" 3:6 after 30m0s, suspended for 8m0s`: false,
		`TIMEOUT TimeLimit "of the component" 2:9 after 10m0s, suspended for 1m0s`:   true,
	} {
		for _, isSaved := range []bool{true, false} {
			inRoom(t, func(t *testing.T, lost *room) {
				r := rebuildAfter(lost, func() { lost.startOnBoth() })
				defer r.stop()
				r.skipped = time.Hour
				leader, kept := r.laterComponents()
				if isSaved {
					leader, kept = wire.FromJob(r.job(savedLeader)), wire.FromJob(r.job(savedWorker))
				}
				worker, _ := wire.ToJob(kept)
				began := worker.StartedAt
				if hasEndedAlone {
					worker.State, worker.Reason, worker.Message = core.JobTimeout, core.ReasonTimeLimit, "of the component"
					worker.ExitCode, worker.Signal, worker.EndedAt = 2, 9, began.Add(10*time.Minute)
					worker.SetPause(core.Pause{Earlier: time.Minute})
				}
				answer := r.result(leader, core.JobReport{
					State: core.JobFailed, Reason: core.ReasonNonZeroExitCode, Message: "of the script", ExitCode: 3, Signal: 6,
					EndedAt: began.Add(30 * time.Minute), Ran: 30 * time.Minute,
				})
				if isSaved {
					answer.Results[0].Job = nil // the clock of the new log is behind, so its launch would seem to follow the save
				}
				answer.Results[0].Components = []*wire.Job{wire.FromJob(worker)}
				answer.Results[0].Suspension = &wire.SuspendJob{EarlierNanoseconds: int64(8 * time.Minute)}
				r.recall("n1", answer, 1) // the lost cluster has acknowledged it

				ended := r.record(worker.ID)
				if got := describeEnd(ended, began); got != want {
					t.Errorf("saved: %t; got %s, want %s", isSaved, got, want)
				}
			})
		}
	}
}

// record returns that of a job's only attempt, which has ended.
func (r rebuilt) record(id core.JobID) *core.Job {
	for job := range r.View().AttemptsEndedSince(0) {
		if job.ID == id {
			return job
		}
	}
	return r.job(id)
}

func TestNodeRecordsNoComponentOfAnotherJob(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildAfter(lost, func() { lost.startOnBoth() })
		defer r.stop()
		r.skipped = time.Hour
		leader, worker := r.laterComponents()
		foreign, unplaced := proto.CloneOf(worker), proto.CloneOf(worker)
		foreign.Id, unplaced.Placements = 205, nil
		answer := r.result(leader, core.JobReport{State: core.JobCompleted, Ran: time.Minute})
		answer.Results[0].Components = []*wire.Job{leader, foreign, unplaced, {}}
		r.recall("n1", answer, 1, savedLeader)
		if got, want := r.ended(), "104 COMPLETED 1m0s 0:0 n1"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestNodeOfAComponentKeepsItsJobFromStartingTwice(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildAfter(lost, func() { lost.submitBoth(func(s *core.JobSpec) { s.NoRequeue = true }) })
		defer r.stop()
		r.skipped = time.Hour
		r.recall("n2", &wire.Recalled{Unfinished: []*wire.Job{r.launch(savedWorker, "n2")}}, savedWorker)
		if got, want := r.ended(), "4 NODE_FAIL 0s 1:0 n2; 5 NODE_FAIL 0s 1:0 n2"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestComponentThatItsNodeLacksWaitsForTheNodeOfItsLeader(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildAfter(lost, func() { lost.startOnBoth() })
		defer r.stop()
		r.skipped = time.Hour
		connect := func(node string, runs ...core.JobID) {
			hello := helloOf(node, runs...)
			hello.Recalls = false
			a := r.open(node)
			a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: hello}})
			if a.next().GetWelcome() == nil {
				t.Fatalf("%s is not welcomed", node)
			}
			time.Sleep(time.Second)
		}
		connect("n2")
		if got := r.job(savedWorker).State; got != core.JobRunning {
			t.Errorf("before the leader's node has returned, it is %s", got)
		}
		connect("n1", 1, savedLeader)
		if got := r.job(savedWorker).State; got != core.JobNodeFail {
			t.Errorf("after that, it is %s", got)
		}
	})
}

func TestComponentThatWasCancelledAloneDoesNotRunAgain(t *testing.T) {
	inEitherOrder(t, func(t *testing.T, lost *room, returns func(first, second func())) {
		r := rebuildAfter(lost, func() { lost.startOnBoth(func(spec *core.JobSpec) { spec.Requeue = true }) })
		defer r.stop()
		r.skipped = time.Hour
		interrupted := core.JobReport{State: core.JobCompleted, Ran: time.Minute, Interrupted: true}
		ofLeader := r.result(&wire.Job{Id: uint64(savedLeader)}, interrupted)
		ofWorker := r.cancelledAfter(savedWorker, time.Minute, nil)
		returns(func() { r.recall("n1", ofLeader, 1) }, func() { r.recall("n2", ofWorker) })
		if job := r.job(savedWorker); job.State != core.JobCancelled || job.CancelledBy != "ann" {
			t.Errorf("the component is %s, and cancelled by %q", job.State, job.CancelledBy)
		}
		if got := r.job(savedLeader).State; !got.Terminal() {
			t.Errorf("the leader is %s", got)
		}
	})
}

func TestScriptThatHasLostOnlyACancelledComponentKeepsItsResult(t *testing.T) {
	for name, test := range map[string]struct {
		cancelledBy  string
		returnsAfter time.Duration
		want         core.JobState
	}{
		"cancelled":                  {cancelledBy: "ann", returnsAfter: 5 * time.Second, want: core.JobCompleted},
		"lost for an unknown reason": {returnsAfter: 5 * time.Second, want: core.JobNodeFail},
		"the node returns too late":  {cancelledBy: "ann", returnsAfter: time.Hour, want: core.JobNodeFail},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithShape(lost, true, false)
			defer r.stop()
			ofWorker, runs := &wire.Recalled{}, []core.JobID{savedWorker}
			if test.cancelledBy != "" {
				ofWorker, runs = r.cancelledAfter(savedWorker, time.Minute, nil), nil
			}
			defer r.returnAfter(test.returnsAfter, "first/spool", ofWorker, runs...)()
			interrupted := core.JobReport{State: core.JobCompleted, Ran: time.Minute, Interrupted: true}
			r.recall("n1", r.result(&wire.Job{Id: uint64(savedLeader)}, interrupted), 1, savedLeader)
			if got := r.job(savedLeader).State; got != test.want {
				t.Errorf("%s: the leader is %s", name, got)
			}
		})
	}
}
