package dispatch_test

import (
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// startPreemptible starts a job on n1 that has a grace time of a day, and is then cancelled.
func (r *room) startPreemptible() core.JobID {
	spec := core.ClusterSpec{Partitions: []core.Partition{
		{Name: core.DefaultPartition, Default: true},
		{Name: "spare", Preempt: core.PreemptCancel},
		{Name: "owner", Tier: 2},
	}}
	spec.Jobs.GraceTime = new(core.Duration(24 * time.Hour))
	r.apply(core.ReplaceSpec{Spec: spec})
	return r.startWith(func(s *core.Submission) { s.Spec.Partition, s.Spec.CPUsPerTask = "spare", 40_000 }, "n1")
}

func (r *room) beginGrace(victim core.JobID) {
	r.t.Helper()
	owner := r.submitWith(func(s *core.Submission) { s.Spec.Partition, s.Spec.CPUsPerTask = "owner", 40_000 }, 1)
	preempt := core.Preempt{Start: core.Start{Job: owner, Nodes: []string{"n1"}}, Victims: []core.JobID{victim}}
	planned := r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Preempts: []core.Preempt{preempt}}})
	if !r.job(victim).InGrace() {
		r.t.Fatalf("the job has no grace time: %+v", planned)
	}
}

func exitWithinGrace(id core.JobID) core.JobReport {
	return core.JobReport{Job: id, Attempt: 1, State: core.JobCompleted, Ran: time.Minute, Interrupted: true}
}

// reconnect opens the session that follows a recall, in which the node repeats its unacknowledged reports.
func (r rebuilt) reconnect(node string, runs ...core.JobID) *agent {
	a, hello := r.open(node), helloOf(node, runs...)
	hello.Cluster = r.binding()
	a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: hello}})
	return a
}

func TestExitWithinAGraceTimeIsNeverAResult(t *testing.T) {
	for _, isMarkedDown := range []bool{false, true} {
		inRoom(t, func(t *testing.T, r *room) {
			n1 := r.connect("n1", "a")
			id := r.startPreemptible()
			n1.launched()
			r.beginGrace(id)
			signal := n1.next().GetSignal()
			isOfAttempt := signal.GetJob() == uint64(id) && signal.GetAttempt() == 1
			if !isOfAttempt || signal.GetSignal() != int32(syscall.SIGTERM) || !signal.GetBeginsGrace() {
				t.Errorf("the signal is %v", signal)
			}
			want := core.JobPreempted
			if isMarkedDown {
				r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true}}})
				want = core.JobNodeFail
			}
			n1.reportAt(time.Now(), exitWithinGrace(id))
			if got := r.job(id).State; got != want {
				t.Errorf("marked down: %t; the job is %s", isMarkedDown, got)
			}
		})
	}
}

func TestRepeatedReportOfAnExitWithinAGraceTimeIsNoResultAfterARebuild(t *testing.T) {
	for name, test := range map[string]struct {
		isSavedInGrace bool
		isMarkedDown   bool
		stillRuns      bool
		want           core.JobState
	}{
		"it begins after the save":   {want: core.JobNodeFail},
		"the node returns late":      {isMarkedDown: true, want: core.JobNodeFail},
		"the script exits later":     {stillRuns: true, want: core.JobNodeFail},
		"the backup has it":          {isSavedInGrace: true, want: core.JobPreempted},
		"the backup has it; it runs": {isSavedInGrace: true, stillRuns: true, want: core.JobPreempted},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			var id core.JobID
			r := rebuildAfter(lost, func() {
				id = lost.startPreemptible()
				if test.isSavedInGrace {
					lost.beginGrace(id)
				}
				lost.skipped = time.Hour // for the new log
			})
			defer r.stop()
			if test.isMarkedDown {
				r.markDown("n1")
			}
			order := &wire.Terminate{Job: uint64(id), Attempt: 1, Cause: wire.KillCause_KILL_CAUSE_PREEMPTION, IsGrace: true}
			answer := &wire.Recalled{Results: []*wire.KeptResult{{Report: wire.FromReport(exitWithinGrace(id)), Cancellation: order}}}
			if test.stillRuns {
				answer = &wire.Recalled{Cancellations: []*wire.Terminate{order}}
			}
			r.recall("n1", answer, 1, id)
			r.reconnect("n1", 1, id).reportAt(time.Now(), exitWithinGrace(id))
			job := r.job(id)
			if job.State != test.want {
				t.Errorf("%s: the job is %s", name, job.State)
			}
			if isBilled := job.Elapsed(job.EndedAt) > 0; isBilled != test.isSavedInGrace {
				t.Errorf("%s: it has run for %v", name, job.Elapsed(job.EndedAt))
			}
		})
	}
}

func TestRebuiltClusterPreemptsASavedAttemptWithAGraceTime(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		var id core.JobID
		r := rebuildAfter(lost, func() {
			id = lost.startPreemptible()
			lost.skipped = time.Hour // for the new log
		})
		defer r.stop()
		r.recall("n1", &wire.Recalled{}, 1, id)
		r.recall("n2", &wire.Recalled{})
		n1 := r.reconnect("n1", 1, id)
		time.Sleep(time.Second) // no job starts until both nodes are registered
		r.beginGrace(id)
		n1.reportAt(time.Now(), exitWithinGrace(id))
		if got := r.job(id).State; got != core.JobPreempted {
			t.Errorf("the job is %s", got)
		}
	})
}
