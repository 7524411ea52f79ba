package state

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// hurried returns a replica whose entries have room for a few records.
func hurried(t *testing.T) *replica {
	r := newReplica(t)
	r.addNode("n1", 1000, 0)
	r.budget = smallBudget
	return r
}

func (r *replica) submitDependents(n int, kind string, on core.JobID) []core.JobID {
	ids := r.submitMany(n, func(_ int, s *core.JobSpec) { s.Terms = awaiting(kind, on) })
	r.catchUp()
	return ids
}

func (r *replica) startRefusal(id core.JobID) []string {
	return r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Refused
}

func TestBacklogSurvivesASnapshotAndKeepsWhatItReads(t *testing.T) {
	r := hurried(t)
	first := r.run("n1")
	last := r.submitDependents(100, core.AfterOK, first)[99]
	r.report(first, core.JobCompleted)
	if r.View().Backlog() == 0 || r.View().Job(last).Awaits == nil {
		t.Fatal("one entry has released all dependents")
	}
	digest := r.View().Digest()
	must(r.Restore(bytes.NewReader(snapshot(t, r.Store))))
	want(t, "digest", r.View().Digest(), digest)
	forget := core.Forget{EndedBefore: r.now.Add(time.Hour), HistoryIndex: r.index}
	want(t, "forgotten before its dependents know", one[core.Forgotten](r, forget).Jobs, 0)
	r.catchUp()
	want(t, "what the last awaits", r.View().Job(last).Awaits, nil)
	want(t, "forgotten afterwards", one[core.Forgotten](r, forget).Jobs, 1)
}

func TestBacklogDoesNotDelayOtherDependents(t *testing.T) {
	r := hurried(t)
	popular, other := r.run("n1"), r.run("n1")
	r.submitDependents(100, core.AfterOK, popular)
	waiting := r.submitDependents(1, core.AfterOK, other)[0]
	r.report(popular, core.JobCompleted)
	r.report(other, core.JobCompleted)
	want(t, "what it awaits", r.View().Job(waiting).Awaits, nil)
	want(t, "backlog", r.View().Backlog(), 1)
}

func TestJobDoesNotStartOnAnAnswerThatTheBacklogTakesBack(t *testing.T) {
	r := hurried(t)
	r.addNode("lost", 1, 0)
	first := r.mustStart(r.submit(job(noRequeue))[0], "lost")
	cleanUp := r.submitDependents(100, core.AfterNotOK, first)[99]
	r.markDown("lost")
	r.catchUp()
	r.reportFirstAttempt(first, core.JobReport{State: core.JobCompleted})
	want(t, "what it awaits so far", r.View().Job(cleanUp).Awaits, nil)
	want(t, "refusals", len(r.startRefusal(cleanUp)), 1)
	r.catchUp()
	want(t, "reason", r.View().Job(cleanUp).Reason, core.ReasonDependencyNeverSatisfied)
}

func TestJobDoesNotStartWithADefaultThatTheBacklogChanges(t *testing.T) {
	r := hurried(t)
	last := r.submitMany(100, func(int, *core.JobSpec) {})[99]
	r.specify(func(s *core.ClusterSpec) {
		s.Accounts = []core.Account{{Name: "lab", Limits: core.Limits{Group: core.Bounds{Submitted: most(500)}}}}
		s.Users = []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "lab"}}}}
	})
	want(t, "refusals", r.startRefusal(last), []string{"job 100 waits for the rest of an earlier change"})
	r.catchUp()
	want(t, "account", r.View().Job(r.mustStart(last, "n1")).Spec.Account, "lab")
	checkInvariants(t, r.View())
}

func TestActionsOnALargeArrayAreFinishedInOrder(t *testing.T) {
	r := hurried(t)
	r.automate("mender")
	id := r.submitArray(100, nil)
	r.complete(updateOf(elementsOf(id, 99, 1), core.JobChanges{Comment: new("own")}))
	last := r.View().NextJob() - 1
	r.accepted(actions(r.View(), "mender", core.Action{Kind: core.ActionHold, Job: id}))
	want(t, "refusals", len(r.startRefusal(last)), 1)
	r.accepted(actions(r.View(), "mender", core.Action{Kind: core.ActionRelease, Job: id}))
	r.catchUp()
	isHeld := func(job *core.Job) bool { return job.Held != core.NotHeld }
	want(t, "an element is held", slices.ContainsFunc(slices.Collect(r.View().Jobs()), isHeld), false)
}

func TestAutomationWaitsUntilForeignAnnotationsAreGone(t *testing.T) {
	r := hurried(t)
	last := r.submitMany(100, func(_ int, s *core.JobSpec) { s.Terms = &core.Terms{Hints: core.Hints{"forged.key=1"}} })[99]
	r.install(forged, "forged")
	want(t, "at first", r.View().HasForeignAnnotations("forged"), true)
	r.catchUp()
	want(t, "in the end", r.View().HasForeignAnnotations("forged"), false)
	want(t, "hints", r.View().Job(last).Spec.On().Hints, nil)
}

func TestOutcomeOfAReferenceDoesNotDependOnItsParts(t *testing.T) {
	r := hurried(t)
	id := r.submitArray(100, nil)
	r.complete(cancelOf(elementsOf(id, 99, 1)))
	want(t, "one is accepted, early", r.complete(holdOf(selected(id))).Errors, []error{nil})
	r.complete(cancelOf(selected(id)))
	want(t, "all are refused", codeOf(r.complete(holdOf(selected(id))).Errors[0]), "job_not_pending")
	revived := r.complete(core.RequeueJobs{JobSelection: selected(id), By: "ann", Finished: true})
	want(t, "requeued, although the array is active after the first part", revived.Changed, 100)
}

func TestManyJobsAreForgottenInParts(t *testing.T) {
	r := hurried(t)
	r.submitHet(job(), job(), job())
	r.complete(updateOf(elementsOf(r.submitArray(50, nil), 49, 1), core.JobChanges{Comment: new("own")}))
	for range 100 {
		r.submit(job())
	}
	r.complete(cancelOf(allPending))
	r.now = r.now.Add(2 * time.Hour)
	all := core.Forget{EndedBefore: r.now, HistoryIndex: r.index}
	if first := one[core.Forgotten](r, all); first.Next == nil || first.Jobs > 15 {
		t.Errorf("the first part is %+v", first)
	}
	r.complete(all)
	want(t, "jobs left", r.View().Counts().Total(), 0)
	want(t, "the last key is known", r.View().Requested("key-102"), false)
}

func TestLeaderFindsACycleThatIsTooLongForApply(t *testing.T) {
	r := newReplica(t)
	first := r.submit(job())[0]
	last := first
	for range db.DefaultBudget / 200 {
		last = r.submit(job(onTerms(*awaiting(core.AfterOK, slices.Repeat([]core.JobID{last}, 200)...))))[0]
	}
	free := r.submit(job())[0]
	changes := core.JobChanges{Dependencies: &core.Dependencies{List: awaiting(core.AfterOK, last).Dependencies}}
	previews, err := r.View().PreviewUpdate(updateOf(selected(first, free), changes).(core.UpdateJobs))
	must(err)
	want(t, "refusals", []core.Code{codeOf(previews[0].Err), codeOf(previews[1].Err)}, []core.Code{"dependency_circular", ""})
}
