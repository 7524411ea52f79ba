package dispatch_test

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestNodeThatWasMarkedDownCancelsOnlyWhatWasCancelledOnIt(t *testing.T) {
	const saved core.JobID = 4
	for name, test := range map[string]struct {
		node string
		edit func(*wire.KeptResult)
		then func(rebuilt)
		want core.JobState
	}{
		"cancelled":       {node: "n1", want: core.JobCancelled},
		"another node":    {node: "n2", want: core.JobPending},
		"requeued":        {node: "n1", want: core.JobPending, edit: func(k *wire.KeptResult) { k.Cancellation = nil }},
		"another attempt": {node: "n1", want: core.JobPending, edit: func(k *wire.KeptResult) { k.Report.Attempt = 7 }},
		"another job":     {node: "n1", want: core.JobPending, edit: func(k *wire.KeptResult) { k.Report.Job = 90 }},
		"it runs again": {node: "n1", want: core.JobRunning, then: func(r rebuilt) {
			r.skipped = 2 * time.Hour
			r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: saved, Nodes: []string{"n2"}}}}})
		}},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildAfter(lost, func() {
				lost.submitWith(func(s *core.Submission) { s.Spec.Requeue = true }, 1)
				lost.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: saved, Nodes: []string{"n1"}}}}})
			})
			defer r.stop()
			r.skipped = time.Hour
			answer := r.cancelledAfter(saved, time.Minute, nil)
			if test.edit != nil {
				test.edit(answer.Results[0])
			}
			r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "silent"}}})
			if test.then != nil {
				test.then(r)
			}
			r.recall(test.node, answer)
			job := r.job(saved)
			if job.State != test.want || (job.CancelledBy == "ann") != (test.want == core.JobCancelled) {
				t.Errorf("%s: the job is %s, and cancelled by %q", name, job.State, job.CancelledBy)
			}
			if other := r.job(2); other.State != core.JobPending {
				t.Errorf("%s: another job is %s", name, other.State)
			}
		})
	}
}

func TestCancelledComponentKeepsItsRequeuedJobFromStarting(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildAfter(lost, func() { lost.startOnBoth(func(s *core.JobSpec) { s.Requeue = true }) })
		defer r.stop()
		r.skipped = time.Hour
		answer := r.cancelledAfter(savedWorker, time.Minute, nil)
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true}, {Name: "n2", Down: true}}})
		r.recall("n2", answer)
		for id, want := range map[core.JobID]core.JobState{savedLeader: core.JobCancelled, savedWorker: core.JobCancelled, 2: core.JobPending} {
			if got := r.job(id).State; got != want {
				t.Errorf("job %d is %s, want %s", id, got, want)
			}
		}
	})
}

// The other nodes kill their tasks at once, so a script can exit before its own node has the order.
func TestCancellationOutranksTheScriptsExit(t *testing.T) {
	for _, id := range []core.JobID{startedFirst, startedLater} {
		for _, state := range []core.JobState{core.JobCompleted, core.JobFailed} {
			inRoom(t, func(t *testing.T, lost *room) {
				r := rebuildWithWideJob(lost)
				defer r.stop()
				answer := r.wideResult(id, core.JobReport{State: state})
				answer.Results[0].Cancellation = &wire.Terminate{CancelledBy: "ann"}
				r.recall("n1", answer, 1)
				if got := r.job(id).State; got != core.JobCancelled {
					t.Errorf("job %d, whose script was %s, is %s", id, state, got)
				}
			})
		}
	}
}

func TestCancellationReplacesTheLossThatAnotherNodeHasRecorded(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuild(lost)
		defer r.stop()
		launches := []*wire.Job{r.launch(startedOnce, "n1", "n2")}
		r.recall("n2", &wire.Recalled{Unfinished: launches}, startedOnce)
		order := &wire.Terminate{Job: uint64(startedOnce), Attempt: 1, CancelledBy: "ann"}
		r.recall("n1", &wire.Recalled{Unfinished: launches, Cancellations: []*wire.Terminate{order}}, 1, startedOnce)
		if got := r.ended(); got != "3 CANCELLED 0s 0:15 n1" {
			t.Errorf("got %s", got)
		}
	})
}

func TestComponentsShareTheCancellationOfALaterAttempt(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildAfter(lost, func() { lost.startOnBoth() })
		defer r.stop()
		r.skipped = time.Hour
		leader, worker := r.laterComponents()
		order := &wire.Terminate{Job: leader.GetId(), Attempt: 1, CancelledBy: "ann"}
		answer := &wire.Recalled{Unfinished: []*wire.Job{leader}, Components: []*wire.Job{worker}, Cancellations: []*wire.Terminate{order}}
		r.recall("n1", answer, 1, savedLeader)
		if got := r.ended(); got != "104 CANCELLED 0s 0:15 n1; 105 CANCELLED 0s 0:15 n2" {
			t.Errorf("got %s", got)
		}
	})
}

func TestLaterAttemptThatStillObeysItsCancellationDoesNotRunAgain(t *testing.T) {
	for name, test := range map[string]struct {
		order *wire.Terminate
		node  string
		want  core.JobState
	}{
		"cancelled":       {order: &wire.Terminate{Job: 2, Attempt: 1, CancelledBy: "ann"}, node: "n1", want: core.JobCancelled},
		"another node":    {order: &wire.Terminate{Job: 2, Attempt: 1, CancelledBy: "ann"}, node: "n2", want: core.JobPending},
		"another job":     {order: &wire.Terminate{Job: 9, Attempt: 1, CancelledBy: "ann"}, node: "n1", want: core.JobPending},
		"another attempt": {order: &wire.Terminate{Job: 2, Attempt: 7, CancelledBy: "ann"}, node: "n1", want: core.JobPending},
		"requeued":        {order: &wire.Terminate{Job: 2, Attempt: 1}, node: "n1", want: core.JobPending},
	} {
		for _, otherNodeIsFirst := range []bool{false, true} {
			inRoom(t, func(t *testing.T, lost *room) {
				r := rebuild(lost)
				defer r.stop()
				launches := []*wire.Job{r.launch(startedLater, "n1", "n2")}
				if otherNodeIsFirst && test.node == "n1" {
					r.recall("n2", &wire.Recalled{Unfinished: launches}, startedLater)
				}
				r.recall(test.node, &wire.Recalled{Unfinished: launches, Cancellations: []*wire.Terminate{test.order}}, 1, startedLater)
				job := r.job(startedLater)
				if job.State != test.want || (job.CancelledBy == "ann") != (test.want == core.JobCancelled) {
					t.Errorf("%s: the job is %s, and cancelled by %q", name, job.State, job.CancelledBy)
				}
			})
		}
	}
}

func TestCancellationThatOnlyAnotherNodeHasGotStopsTheScript(t *testing.T) {
	for shape := range 8 {
		isHeterogeneous, hasObeyed, isScriptLost := shape&1 != 0, shape&2 != 0, shape&4 != 0
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithShape(lost, isHeterogeneous, true)
			defer r.stop()
			order := &wire.Terminate{Job: uint64(savedLeader), Attempt: 1, ScriptCancelledBy: "ann"}
			if isHeterogeneous {
				order.Job, order.CancelledBy = uint64(savedWorker), "ann"
			}
			answer := &wire.Recalled{Cancellations: []*wire.Terminate{order}}
			if hasObeyed {
				answer = r.cancelledAfter(core.JobID(order.GetJob()), time.Minute, nil)
				answer.Results[0].Cancellation = order
			}
			r.returnAfter(0, "first/spool", answer, core.JobID(order.GetJob()))()
			if isScriptLost {
				r.markDown("n1")
			} else {
				r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: savedLeader, Attempt: 1, State: core.JobCompleted}}})
			}
			job := r.job(savedLeader)
			if job.State != core.JobCancelled || job.CancelledBy != "ann" {
				t.Errorf("shape %d: the job is %s, and cancelled by %q", shape, job.State, job.CancelledBy)
			}
			if isScriptLost && job.EndedAt.After(r.View().Rebuild().SavedAt) {
				t.Errorf("shape %d: the job is billed for the outage", shape)
			}
		})
	}
}

func TestNodeCancelsNoAttemptThatItHasNoPartOf(t *testing.T) {
	const saved core.JobID = 4
	for name, test := range map[string]struct {
		nodes   []string
		attempt uint32
	}{
		"another attempt": {nodes: []string{"n1", "n2"}, attempt: 7},
		"other nodes":     {nodes: []string{"n1"}, attempt: 1},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildAfter(lost, func() { lost.start(test.nodes...) })
			defer r.stop()
			order := &wire.Terminate{Job: uint64(saved), Attempt: test.attempt, ScriptCancelledBy: "ann"}
			r.recall("n2", &wire.Recalled{Cancellations: []*wire.Terminate{order}})
			if job := r.job(saved); job.CancelledBy != "" {
				t.Errorf("%s: the job is cancelled", name)
			}
		})
	}
}

func TestOtherNodesLearnWhetherTheScriptIsCancelled(t *testing.T) {
	const leader, worker core.JobID = 1, 2
	for name, test := range map[string]struct {
		cancel func(*room)
		want   string
	}{
		"the whole job": {want: "ada", cancel: func(r *room) {
			r.apply(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: leader}}}, By: "ada"})
		}},
		"the leader, whose node is then down": {want: "ada", cancel: func(r *room) {
			r.apply(core.CancelJobs{JobSelection: core.SelectionOf(r.job(leader)), By: "ada"})
			r.markDown("n1")
		}},
		"the component alone": {cancel: func(r *room) { r.cancel(worker) }},
	} {
		inRoom(t, func(t *testing.T, r *room) {
			r.node("n1")
			r.node("n2")
			r.startOnBoth()
			n2 := r.connect("n2", "b", running(worker)...)
			test.cancel(r)
			if order := n2.next().GetTerminate(); order == nil || order.GetScriptCancelledBy() != test.want {
				t.Errorf("%s: the order is %v", name, order)
			}
		})
	}
	inRoom(t, func(t *testing.T, r *room) {
		r.node("n1")
		r.node("n2")
		id := r.start("n1", "n2")
		n2 := r.connect("n2", "b", running(id)...)
		r.cancel(id)
		if order := n2.next().GetTerminate(); order.GetScriptCancelledBy() != "ada" {
			t.Errorf("an ordinary job: the order is %v", order)
		}
	})
}

func TestCancellationFromBeforeTheSaveSparesAJobThatWasRequeuedSince(t *testing.T) {
	const saved core.JobID = 4
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildAfter(lost, func() {
			lost.submitWith(func(s *core.Submission) { s.Spec.Requeue = true }, 1)
			lost.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: saved, Nodes: []string{"n1"}}}}})
			lost.cancel(saved)
			lost.apply(core.ReportJobs{Reports: []core.JobReport{{Job: saved, Attempt: 1, State: core.JobCancelled}}})
			lost.skipped = time.Hour
			lost.apply(core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: saved}}}, By: "ann", Finished: true})
		})
		defer r.stop()
		if got := r.job(saved).State; got != core.JobPending {
			t.Fatalf("the saved job is %s", got)
		}
		r.recall("n1", r.cancelledAfter(saved, -time.Hour, nil))
		if got := r.job(saved).State; got != core.JobPending {
			t.Errorf("the job is %s", got)
		}
	})
}

func TestSuccessInTheOutageWaitsForACancellationThatAnotherNodeHasGot(t *testing.T) {
	for name, test := range map[string]struct {
		isHeterogeneous bool
		isAcknowledged  bool
		cancelledBy     string
		returnsAfter    time.Duration

		want     core.JobState
		wantWait time.Duration
	}{
		"cancelled":     {cancelledBy: "ann", returnsAfter: 8 * time.Second, want: core.JobCancelled, wantWait: 8 * time.Second},
		"not cancelled": {returnsAfter: 8 * time.Second, want: core.JobCompleted, wantWait: 8 * time.Second},
		"heterogeneous": {
			isHeterogeneous: true, cancelledBy: "ann", returnsAfter: 8 * time.Second, want: core.JobCancelled, wantWait: 8 * time.Second,
		},
		"the node stays away":         {returnsAfter: time.Hour, want: core.JobCompleted, wantWait: returnTime},
		"succeeded before the outage": {isAcknowledged: true, returnsAfter: time.Hour, want: core.JobCompleted},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithShape(lost, test.isHeterogeneous, true)
			defer r.stop()
			order := &wire.Terminate{Job: uint64(savedLeader), Attempt: 1, ScriptCancelledBy: test.cancelledBy}
			if test.isHeterogeneous {
				order.Job = uint64(savedWorker)
			}
			ofOtherNode := &wire.Recalled{Cancellations: []*wire.Terminate{order}}
			defer r.returnAfter(test.returnsAfter, "first/spool", ofOtherNode, core.JobID(order.GetJob()))()

			listed, began := []core.JobID{1}, time.Now()
			if !test.isAcknowledged {
				listed = append(listed, savedLeader)
			}
			r.recall("n1", r.savedResult(core.JobCompleted), listed...)
			if waited := time.Since(began).Truncate(time.Second); waited != test.wantWait {
				t.Errorf("%s: the first node has waited for %s", name, waited)
			}
			if got := r.job(savedLeader).State; got != test.want {
				t.Errorf("%s: the job is %s", name, got)
			}
		})
	}
}
