package state

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func TestRestoreEndsAJobWhenItReallyEnded(t *testing.T) {
	r := withNodes(newReplica(t))
	r.bill(func(*core.ClusterSpec) {})
	id := r.runAs()
	saved := snapshot(t, r.Store)
	r.report(id, core.JobCompleted)
	costs := r.costs()
	r.now = r.now.Add(time.Minute)
	r.restoreState(saved, false)
	for payer, cost := range r.costs() {
		want(t, "the bill has not grown", cost <= costs[payer], true)
	}
	want(t, "payers", len(r.costs()), 1)
}

func TestRestoreFollowsAJobThatWasRequeuedAndHasNoRecordOfItsAttempt(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.runAs()
	saved := snapshot(t, r.Store)
	requeueRunning(r, id)
	r.forgetAll()
	r.restoreState(saved, false)
	wantState(r, id, core.JobPending)
}

func TestRestoreKeepsTheComponentsOfARequeuingJobPending(t *testing.T) {
	for name, since := range map[string]func(*replica, core.JobID){
		"nothing has happened": func(*replica, core.JobID) {},
		"it is pending":        func(r *replica, _ core.JobID) { r.exitStopped() },
		"it runs again": func(r *replica, leader core.JobID) {
			r.exitStopped()
			r.now = r.now.Add(time.Hour)
			r.plan(r.hetStarts(leader)...)
		},
	} {
		r := hetReplica(t)
		leader := r.runHet(requeueable)
		r.markDown("n1")
		r.addNode("n1", 2, 0)
		r.wantHet(leader, "CG PD R")
		saved := snapshot(t, r.Store)
		want(t, "unsettled records", len(slices.Collect(r.View().Unsettled())) >= 3, true)
		since(r, leader)
		r.restoreState(saved, false)
		want(t, name, r.View().Job(leader+1).State, core.JobPending)
	}
}

func TestRestoreEndsAPendingComponentAsItsJobHasEnded(t *testing.T) {
	r := hetReplica(t)
	leader := r.runHet(requeueable)
	r.markDown("n1")
	saved := snapshot(t, r.Store)
	r.exitStopped()
	must(r.cancel(whole(leader)))
	r.restoreState(saved, false)
	r.wantHet(leader, "CA CA CA")
}

func TestRestoreCountsOnlyTokensThatWereValid(t *testing.T) {
	r := newReplica(t)
	r.joinToken("expired", false)
	r.now = r.now.Add(59 * time.Minute / 2)
	r.joinToken("valid", false)
	saved := snapshot(t, r.Store)
	r.apply(core.RevokeToken{ID: "expired"}, core.RevokeToken{ID: "valid"})
	r.now = r.now.Add(45 * time.Minute)
	want(t, "dropped", r.restoreState(saved, false).TokensDropped, 1)
}

func TestRestoreKeepsTheLaterOfTwoRevocations(t *testing.T) {
	r := newReplica(t)
	all := core.Revocation{Role: "agent", Name: "n1", All: true}
	r.revoke(all)
	saved := snapshot(t, r.Store)
	between := r.certificate("n1", "1", "a")
	r.revoke(all)
	r.restoreState(saved, false)
	want(t, "revoked", r.revoked(between), true)
}

func TestRestoreOfASnapshotFromALaterIndexLeavesJobsToTheirNodes(t *testing.T) {
	old := withNodes(newReplica(t))
	old.index = 1000
	id := old.runAs()
	r := newReplica(t)
	r.restoreState(snapshot(t, old.Store), false)
	wantState(r, id, core.JobRunning)
	want(t, "the node's index", r.View().Node("n2").ModifyIndex, r.index)
}

func TestRestoreTellsTheJobsOfTwoUsersApart(t *testing.T) {
	old, r := withNodes(newReplica(t)), withNodes(newReplica(t))
	old.submit(job(func(s *core.JobSpec) { s.User = "bob" }))
	id := r.submit(job())[0]
	r.restoreState(snapshot(t, old.Store), true)
	want(t, "the replaced job has a record", r.recordsForHistory()[id] != "", true)
}

func TestRestoreRecordsARequeuedElementThatItsArrayNoLongerHas(t *testing.T) {
	r := withNodes(newReplica(t))
	elements := r.submit(job(array(t, "1-3")))[0]
	saved := snapshot(t, r.Store)
	r.apply(core.HoldJobs{JobSelection: these(element(elements, 2)), Hold: core.HeldByUser, By: "ann"})
	r.restoreState(saved, false)
	want(t, "records of an element that is pending again", r.recordsForHistory(), map[core.JobID]string{})
}

func TestRestoreDropsANotificationForAForgottenJob(t *testing.T) {
	r := holdingEnds(t, "mender")
	saved, id := snapshot(t, r.Store), r.runAs()
	want(t, "refusal", r.act("mender", core.Action{Kind: core.ActionNotify, Job: id, Reason: "hello"}), "")
	r.restoreState(saved, false)
	want(t, "commands", len(r.commands()), 0)
}

func TestRestoreGivesAnAutomationTheEndOfALaterAttemptOnce(t *testing.T) {
	r := withNodes(atLevel(feature.RestoredWork, newReplica(t)))
	r.automate("watcher")
	id := r.submit(job())[0]
	saved := snapshot(t, r.Store)
	r.mustStart(id, "n1")
	r.consume("watcher", r.View().NextEvent())
	r.report(id, core.JobFailed)
	r.restoreState(saved, false)
	want(t, "ends", waitingEnds(r.View(), "watcher"), []string{"1 FAILED"})
}

func TestHistoryInAnUploadIsChecked(t *testing.T) {
	spec := job()
	for name, c := range map[string]struct {
		record core.Job
		cut    int
	}{
		"a running job":      {record: core.Job{ID: 1, Spec: &spec, State: core.JobRunning}},
		"a truncated record": {record: core.Job{ID: 1, Spec: &spec, State: core.JobFailed}, cut: 8},
	} {
		r := newReplica(t)
		past, err := PackHistory([]*core.Job{&c.record})
		must(err)
		past = past[:len(past)-c.cut]
		upload := r.uploadPacked(r.pack(past, snapshot(t, New())))
		want(t, name+" is refused", r.code(core.RestoreState{Upload: upload, HistoryBytes: uint64(len(past))}) != "", true)
	}
}

func TestEventOfARunKeepsItsRecordAfterACancellation(t *testing.T) {
	r := withNodes(newReplica(t))
	r.automate("watcher")
	id := r.runAs()
	requeueRunning(r, id)
	must(r.cancel(whole(id)))
	want(t, "ends", waitingEnds(r.View(), "watcher"), []string{"1 REQUEUED", "1 CANCELLED"})
	var charged []core.JobState
	for batch := range r.View().EventsFrom(0) {
		for _, event := range batch.Events {
			if event.Kind == core.EventRequeued || event.Kind == core.EventEnded {
				charged = append(charged, r.View().state.Tables.ChargedRecordOf(batch.Index, &event).State)
			}
		}
	}
	want(t, "charged", charged, []core.JobState{core.JobRequeued, core.JobCancelled})
	// As if a late report of usage had moved the attempt to another index.
	moved := r.View().state.Tables.ChargedRecordOf(0, &core.AutomationEvent{Kind: core.EventRequeued, Job: id, Attempt: 1, Split: true})
	want(t, "a requeue whose record has moved", moved.State, core.JobRequeued)
	moved = r.View().state.Tables.ChargedRecordOf(0, &core.AutomationEvent{Kind: core.EventEnded, Job: id, Attempt: 1, Split: true, RunSeconds: 1})
	want(t, "an end after a run", moved.State, core.JobRequeued)
	moved = r.View().state.Tables.ChargedRecordOf(0, &core.AutomationEvent{Kind: core.EventEnded, Job: id, Attempt: 1})
	want(t, "an end of an older release", moved.State, core.JobRequeued)
	moved = r.View().state.Tables.ChargedRecordOf(0, &core.AutomationEvent{Kind: core.EventEnded, Job: id, Attempt: 1, Split: true})
	want(t, "an end without a run", moved.State, core.JobCancelled)
}
