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
