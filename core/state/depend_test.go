package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// after makes a job depend on others, as --dependency=KIND:JOB[,KIND:JOB...] does.
func after(dependencies ...core.Dependency) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.Terms = &core.Terms{Dependencies: dependencies} }
}

func dependency(kind string, on core.JobRef) core.Dependency {
	return core.Dependency{Kind: kind, On: on}
}

// standing says in a word whether a job may start as far as its dependencies go.
func standing(r *replica, id core.JobID) string {
	r.t.Helper()
	switch job := r.View().Job(id); {
	case job.State != core.JobPending:
		return job.State.String()
	case job.Awaits == nil:
		return "free"
	case job.Awaits.Never:
		return "never"
	}
	return "waits"
}

func TestDependencyIsMetByWhatItNames(t *testing.T) {
	ends := []core.JobState{core.JobCompleted, core.JobFailed}
	for _, c := range []struct {
		kind   string
		starts string    // what becomes of the job when the other starts
		ends   [2]string // and when it completes or fails
	}{
		{core.After, "free", [2]string{"free", "free"}},
		{core.AfterAny, "waits", [2]string{"free", "free"}},
		{core.AfterOK, "waits", [2]string{"free", "never"}},
		{core.AfterNotOK, "waits", [2]string{"never", "free"}},
		{core.AfterCorr, "waits", [2]string{"free", "never"}},
	} {
		for i, end := range ends {
			t.Run(c.kind+" "+end.String(), func(t *testing.T) {
				r := newReplica(t)
				r.addNode("n1", 8, 0)
				first := r.submit(job())[0]
				second := r.submit(job(after(dependency(c.kind, whole(first)))))[0]
				want(t, "at first", standing(r, second), "waits")
				r.mustStart(first, "n1")
				want(t, "when it starts", standing(r, second), c.starts)
				r.report(first, end)
				want(t, "when it ends", standing(r, second), c.ends[i])
				late := r.submit(job(after(dependency(c.kind, whole(first)))))[0]
				want(t, "submitted afterwards", standing(r, late), c.ends[i])
			})
		}
	}
}

func TestDependentJobSaysWhatItWaitsFor(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	a, b := r.submit(job())[0], r.submit(job())[0]
	id := r.submit(job(after(dependency(core.AfterOK, whole(a)), dependency(core.AfterAny, whole(b)))))[0]
	want(t, "reason", r.View().Job(id).Reason, core.ReasonDependency)
	want(t, "message", r.View().Job(id).Message, "depends on afterok:1, afterany:2")
	want(t, "refused", r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Refused, []string{"job 3 depends on afterok:1, afterany:2"})
	r.cancel(whole(b))
	want(t, "message", r.View().Job(id).Message, "depends on afterok:1")
	r.cancel(whole(a))
	want(t, "reason", r.View().Job(id).Reason, core.ReasonDependencyNeverSatisfied)
	want(t, "message", r.View().Job(id).Message, "can never be met: afterok:1")
}

func TestOneOfSeveralDependenciesIsEnoughIfTheJobSaysSo(t *testing.T) {
	r := newReplica(t)
	anyOf := func(s *core.JobSpec) { s.Terms.AnyOf = true }
	a, b, c := r.submit(job())[0], r.submit(job())[0], r.submit(job())[0]
	id := r.submit(job(after(dependency(core.AfterOK, whole(a)), dependency(core.AfterAny, whole(b)), dependency(core.AfterAny, whole(c))), anyOf))[0]
	r.cancel(whole(a))
	want(t, "one can never be met", standing(r, id), "waits")
	r.cancel(whole(b))
	want(t, "one is met", standing(r, id), "free")
}

func TestInvalidDependencyCancelsWhoAskedForItAndWhatFollows(t *testing.T) {
	r := newReplica(t)
	kill := func(s *core.JobSpec) { s.Terms.EndIfInvalid = true }
	first := r.submit(job())[0]
	chain := []core.JobID{first}
	for range 100 {
		last := chain[len(chain)-1]
		chain = append(chain, r.submit(job(after(dependency(core.AfterOK, whole(last))), kill))[0])
	}
	r.cancel(whole(first))
	for _, id := range chain {
		wantState(r, id, core.JobCancelled)
	}
	want(t, "reason", r.View().Job(chain[100]).Reason, core.ReasonDependencyNeverSatisfied)
	checkInvariants(t, r.View())
}

func TestDependencyOnArrayIsOnAllOfIt(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	list := r.submit(job(array(t, "0-2")))[0]
	on := func(kind string) core.JobID { return r.submit(job(after(dependency(kind, whole(list)))))[0] }
	started, over, ok, notOK := on(core.After), on(core.AfterAny), on(core.AfterOK), on(core.AfterNotOK)
	one := r.submit(job(after(dependency(core.AfterOK, element(list, 1)))))[0]
	var elements []core.JobID
	for range 3 {
		want(t, "not all have started", standing(r, started), "waits")
		elements = append(elements, r.mustStart(list, "n1"))
	}
	want(t, "all have started", standing(r, started), "free")
	r.report(elements[1], core.JobCompleted)
	want(t, "its element completed", standing(r, one), "free")
	want(t, "others run", standing(r, ok), "waits")
	r.report(elements[0], core.JobFailed)
	want(t, "one failed", standing(r, ok), "never")
	want(t, "one failed, others run", standing(r, notOK), "waits")
	r.apply(core.Forget{EndedBefore: r.now.Add(time.Hour), HistoryIndex: r.index})
	want(t, "over but one", standing(r, over), "waits")
	r.report(elements[2], core.JobCompleted)
	want(t, "all are over", standing(r, over), "free")
	want(t, "one had failed, which is forgotten", standing(r, notOK), "free")
}

func TestElementsEndingTogetherAreJudgedTogether(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	list := r.submit(job(array(t, "0-1")))[0]
	ok := r.submit(job(after(dependency(core.AfterOK, whole(list)))))[0]
	notOK := r.submit(job(after(dependency(core.AfterNotOK, whole(list)))))[0]
	first, last := r.mustStart(list, "n1"), r.mustStart(list, "n1")
	r.apply(core.ReportJobs{Reports: []core.JobReport{
		{Job: first, Attempt: 1, State: core.JobCompleted}, {Job: last, Attempt: 1, State: core.JobFailed},
	}})
	want(t, "afterok", standing(r, ok), "never")
	want(t, "afternotok", standing(r, notOK), "free")
}

func TestCorrespondingElementsStartOneByOne(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	first := r.submit(job(array(t, "0-3")))[0]
	second := r.submit(job(array(t, "0-3"), after(dependency(core.AfterCorr, whole(first)))))[0]
	e0, e1 := r.mustStart(first, "n1"), r.mustStart(first, "n1")
	r.report(e1, core.JobCompleted)
	r.report(e0, core.JobFailed)
	want(t, "second array", arrayOf(r, second), []string{"2_[1-3] PENDING", "2_0 PENDING"})
	records, err := r.View().Resolve(element(second, 1))
	if err != nil {
		t.Fatal(err)
	}
	started := r.mustStart(records[0].ID, "n1")
	want(t, "the element that starts", r.View().Job(started).ArrayIndex, 1)
	want(t, "the reason of the others", r.View().Job(second).Reason, core.ReasonDependency)
	records, _ = r.View().Resolve(element(second, 0))
	want(t, "whose counterpart failed", standing(r, records[0].ID), "never")
	r.report(r.mustStart(first, "n1"), core.JobCompleted)
	r.report(r.mustStart(first, "n1"), core.JobCompleted)
	want(t, "the last one", standing(r, second), "free")

	late := r.submit(job(array(t, "1-2"), after(dependency(core.AfterCorr, whole(first)))))[0]
	for record := range r.View().ArrayJobs(late) {
		want(t, record.DisplayID(), standing(r, record.ID), "free")
	}
	checkInvariants(t, r.View())
}

func TestSingletonsRunOneAfterTheOther(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	single := after(core.Dependency{Kind: core.Singleton})
	named := func(name string, uid uint32) func(*core.JobSpec) {
		return func(s *core.JobSpec) { s.Name, s.UID = name, uid }
	}
	plain := r.submit(job(named("sweep", 7)))[0]
	second, third := r.submit(job(named("sweep", 7), single))[0], r.submit(job(named("sweep", 7), single))[0]
	list := r.submit(job(named("sweep", 7), single, array(t, "0-1")))[0]
	another, other := r.submit(job(named("sweep", 8), single))[0], r.submit(job(named("sweep-2", 7), single))[0]
	want(t, "of another user", standing(r, another), "free")
	want(t, "of another name", standing(r, other), "free")
	want(t, "second", standing(r, second), "waits")
	r.cancel(whole(third))
	r.mustStart(plain, "n1")
	r.report(plain, core.JobFailed)
	want(t, "second", standing(r, second), "free")
	r.mustStart(second, "n1")
	want(t, "array", standing(r, list), "waits")
	r.report(second, core.JobCompleted)
	r.mustStart(list, "n1")
	r.mustStart(list, "n1")
}

func TestDependencyMayHoldForSomeTimeAfterTheStart(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	first := r.submit(job())[0]
	second := r.submit(job(after(core.Dependency{Kind: core.After, On: whole(first), Delay: time.Minute})))[0]
	r.mustStart(first, "n1")
	at, known := r.View().Job(second).Earliest()
	want(t, "known", known, true)
	want(t, "earliest", at, r.now.Add(time.Minute))
	want(t, "refused before", len(r.plan(core.Start{Job: second, Nodes: []string{"n1"}}).Refused), 1)
	r.now = r.now.Add(time.Minute)
	r.mustStart(second, "n1")
}

func TestDependencyOnWhatDoesNotExistIsRefused(t *testing.T) {
	r := newReplica(t)
	err := r.refused(core.NotFound, submission("k", job(after(dependency(core.AfterOK, whole(9))))))
	want(t, "sentence", err.Error(), "dependency afterok:9: job 9 not found: it does not exist, or has finished and is only in the job history")
}

func TestReleasedJobSaysAgainWhatItDependsOn(t *testing.T) {
	r := newReplica(t)
	first := r.submit(job())[0]
	id := r.submit(job(after(dependency(core.AfterAny, whole(first))), func(s *core.JobSpec) { s.Hold = true }))[0]
	want(t, "held", r.View().Job(id).Reason, core.ReasonJobHeldUser)
	one[core.Controlled](r, core.ReleaseJobs{JobSelection: these(whole(id)), By: "ann"})
	want(t, "released", r.View().Job(id).Reason, core.ReasonDependency)
}
