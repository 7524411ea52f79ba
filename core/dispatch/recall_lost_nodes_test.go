package dispatch_test

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// The jobs that have run on n1 and n2.
const (
	startedLater core.JobID = 2
	startedOnce  core.JobID = 3
	startedFirst core.JobID = 4 // it runs in the backup
)

const returnTime = 20 * time.Second

func rebuildWithWideJob(lost *room) rebuilt {
	return rebuildAfter(lost, func() {
		lost.waiveNodeFailures()
		second := registration("n2", "before")
		second.BootID = "first/spool"
		lost.apply(second)
		lost.start("n1", "n2")
		lost.skipped = time.Hour // for the new log
	})
}

func (r rebuilt) wideResult(id core.JobID, report core.JobReport) *wire.Recalled {
	report.ExitCode, report.Ran = 69, time.Minute
	answer := r.result(r.launch(id, "n1", "n2"), report)
	if id == startedFirst {
		answer.Results[0].Job = nil
	}
	return answer
}

// returnAfter lets n2 return in the background.
func (r rebuilt) returnAfter(delay time.Duration, bootID string, answer *wire.Recalled, runs ...core.JobID) (wait func()) {
	hello, done := helloOf("n2", runs...), make(chan struct{})
	hello.Node.BootId = bootID
	own := rebuilt{&outside{room: r.room, cluster: r.cluster}}
	time.AfterFunc(delay, func() {
		defer close(done)
		own.greet(hello, answer)
	})
	return func() { <-done }
}

func TestFailureInTheOutageIsThatOfALostNode(t *testing.T) {
	const never = time.Hour
	for name, test := range map[string]struct {
		job            core.JobID
		state          core.JobState
		reason         core.Reason
		isAcknowledged bool
		returnsAfter   time.Duration
		hasRebooted    bool
		hasLostTasks   bool

		want     string
		wantWait time.Duration
	}{
		"saved, and the node stays away": {
			job: startedFirst, state: core.JobFailed, returnsAfter: never, want: "4 NODE_FAIL node=n2 cause=down waived=true", wantWait: returnTime,
		},
		"later, and the node stays away": {
			job: startedLater, state: core.JobFailed, returnsAfter: never, want: "2 NODE_FAIL node=n2 cause=down waived=true", wantWait: returnTime,
		},
		"once, and the node stays away": {
			job: startedOnce, state: core.JobFailed, returnsAfter: never, want: "3 NODE_FAIL node=n2 cause=down waived=true", wantWait: returnTime,
		},
		"waited for the node until its time limit": {
			job: startedOnce, state: core.JobTimeout, returnsAfter: never, want: "3 NODE_FAIL node=n2 cause=down waived=true", wantWait: returnTime,
		},
		"its srun has heard of the shutdown": {
			job: startedOnce, state: core.JobFailed, reason: core.ReasonNodeDown, returnsAfter: never,
			want: "3 NODE_FAIL node=n2 cause=down waived=true", wantWait: returnTime,
		},
		"the node has lost its tasks": {
			job: startedOnce, state: core.JobFailed, returnsAfter: time.Second, hasLostTasks: true,
			want: "3 NODE_FAIL node=n2 cause=down waived=true", wantWait: time.Second,
		},
		"saved, and the node has rebooted": {
			job: startedFirst, state: core.JobFailed, returnsAfter: time.Second, hasRebooted: true,
			want: "4 NODE_FAIL node=n2 cause=down waived=true", wantWait: time.Second,
		},

		"later, and the node may have rebooted before": {
			job: startedLater, state: core.JobFailed, returnsAfter: time.Second, hasRebooted: true,
			want: "2 FAILED node= cause= waived=false", wantWait: time.Second,
		},
		"saved, and the node is slow": {
			job: startedFirst, state: core.JobFailed, returnsAfter: 19 * time.Second, want: "4 FAILED node= cause= waived=false", wantWait: 19 * time.Second,
		},
		"once, and the node is slow": {
			job: startedOnce, state: core.JobFailed, returnsAfter: 19 * time.Second, want: "3 FAILED node= cause= waived=false", wantWait: 19 * time.Second,
		},
		"failed before the outage": {
			job: startedLater, state: core.JobFailed, isAcknowledged: true, returnsAfter: never, want: "2 FAILED node= cause= waived=false",
		},
		"succeeded": {job: startedLater, state: core.JobCompleted, returnsAfter: never, want: "2 COMPLETED node= cause= waived=false"},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithWideJob(lost)
			defer r.stop()
			bootID, answer, runs := "first/spool", &wire.Recalled{}, []core.JobID(nil)
			if test.hasRebooted {
				bootID = "second/spool"
			}
			if test.hasLostTasks {
				answer, runs = r.wideResult(test.job, core.JobReport{State: core.JobNodeFail}), []core.JobID{test.job}
				answer.Results[0].Job = nil
			}
			defer r.returnAfter(test.returnsAfter, bootID, answer, runs...)()

			listed, began := []core.JobID{1, startedFirst}, time.Now()
			if !test.isAcknowledged {
				listed = append(listed, test.job)
			}
			r.recall("n1", r.wideResult(test.job, core.JobReport{State: test.state, Reason: test.reason}), listed...)
			if waited := time.Since(began).Truncate(time.Second); waited != test.wantWait {
				t.Errorf("%s: the first node has waited for %s", name, waited)
			}
			if got := r.failures(); got != test.want {
				t.Errorf("%s: got %s", name, got)
			}
			if test.job == startedLater && (r.job(test.job).State == core.JobPending) != (test.wantWait == returnTime) {
				t.Errorf("%s: the job is %s", name, r.job(test.job).State)
			}
		})
	}
}

func TestOtherResultsDoNotWaitForALostNode(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildWithWideJob(lost)
		defer r.stop()
		answer := r.wideResult(startedOnce, core.JobReport{State: core.JobFailed})
		answer.Unfinished = []*wire.Job{r.launch(startedLater, "n1")}
		time.AfterFunc(time.Second, func() {
			if got := r.ended(); got != "2 NODE_FAIL 0s 1:0 n1" {
				t.Errorf("during the wait: got %s", got)
			}
		})
		r.recall("n1", answer, 1, startedFirst, startedLater, startedOnce)
	})
}

func TestFirstNodesDoNotWaitForEachOther(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildWithWideJob(lost)
		defer r.stop()
		other := r.result(r.launch(startedOnce, "n2", "n1"), core.JobReport{State: core.JobFailed, ExitCode: 1, Ran: time.Minute})
		wait := r.returnAfter(time.Second, "first/spool", other, startedOnce)
		r.recall("n1", r.wideResult(startedLater, core.JobReport{State: core.JobFailed}), 1, startedFirst, startedLater)
		wait()
		if got := r.failures(); got != "2 FAILED node= cause= waived=false; 3 FAILED node= cause= waived=false" {
			t.Errorf("got %s", got)
		}
	})
}

func TestOnlyANodeThatAJobNeedsIsBlamed(t *testing.T) {
	component := func(leader *core.Job, state core.JobState) *core.Job {
		parts := []core.Submission{{Spec: *leader.Spec}, {Spec: *leader.Spec}}
		core.JoinComponents(parts)
		other := *leader
		leader.ID, leader.Spec = 70, &parts[0].Spec
		other.ID, other.Spec, other.State = 71, &parts[1].Spec, state
		other.Placements, leader.Placements = leader.Placements[1:], leader.Placements[:1]
		if state.Terminal() {
			other.EndedAt = other.StartedAt.Add(time.Second)
		}
		return &other
	}
	for name, test := range map[string]struct {
		isNoKill  bool
		component core.JobState
		want      string
	}{
		"--no-kill":                  {isNoKill: true, want: "3 FAILED node= cause= waived=false"},
		"a component that has ended": {component: core.JobCancelled, want: "70 FAILED node= cause= waived=false; 71 CANCELLED node= cause= waived=false"},
		"the first node of a component with --no-kill": {
			isNoKill: true, component: core.JobRunning,
			want: "70 NODE_FAIL node=n2 cause=down waived=true; 71 NODE_FAIL node=n2 cause=down waived=true",
		},
		"a component that runs": {
			component: core.JobRunning, want: "70 NODE_FAIL node=n2 cause=down waived=true; 71 NODE_FAIL node=n2 cause=down waived=true",
		},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithWideJob(lost)
			defer r.stop()
			job, err := wire.ToJob(r.launch(startedOnce, "n1", "n2"))
			if err != nil {
				t.Fatal(err)
			}
			job.Spec.Terms = &core.Terms{NoKill: test.isNoKill}
			var others []*wire.Job
			if test.component != 0 {
				others = append(others, wire.FromJob(component(job, test.component)))
			}
			answer := r.result(wire.FromJob(job), core.JobReport{State: core.JobFailed, ExitCode: 1, Ran: time.Minute})
			answer.Results[0].Components = others
			r.recall("n1", answer, 1, startedFirst, job.ID)
			if got := r.failures(); got != test.want {
				t.Errorf("%s: got %s", name, got)
			}
		})
	}
}
