package state

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestAfterCorrNeedsEveryCounterpartBelowLevel6(t *testing.T) {
	for _, c := range []struct {
		level         uint32
		kind, indices string
		on            core.JobID // 1 is an array of 1-2, 2 is none
		code          core.Code
	}{
		{5, core.AfterCorr, "1-2", 1, ""},
		{5, core.AfterCorr, "1-3", 1, "dependency_invalid"},
		{6, core.AfterCorr, "1-3", 1, ""},
		{5, core.AfterOK, "1-3", 1, ""},
		{5, core.AfterCorr, "1-3", 2, ""},
		{5, core.AfterCorr, "", 1, ""},
		{5, core.AfterCorr, "1-3", 9, "dependency_invalid"},
	} {
		r, spec := atLevel(c.level, newReplica(t)), job(after(dependency(c.kind, whole(c.on))))
		r.submit(job(array(t, "1-2")), job())
		if c.indices != "" {
			array(t, c.indices)(&spec)
		}
		want(t, fmt.Sprint(c), r.code(submission("k", spec)), c.code)
	}
}

func TestDependencyMeansTheRecordThatItNames(t *testing.T) {
	r := hetReplica(t)
	leader, elements := r.runHet(), r.submit(job(array(t, "1-3")))[0]
	first, second := r.mustStart(elements, "n3"), r.mustStart(elements, "n3")
	depend := func(kind string, on core.JobRef) core.JobID { return r.submit(job(after(dependency(kind, on))))[0] }
	onComponent, onRecord, onIndex := depend(core.AfterAny, component(leader, 1)), depend(core.AfterOK, whole(first)), depend(core.AfterOK, element(elements, 2))
	onLast, onStart := depend(core.AfterAny, element(elements, 3)), depend(core.After, whole(elements))
	standings := func() (list []string) {
		for _, id := range []core.JobID{onComponent, onRecord, onIndex, onLast, onStart} {
			list = append(list, standing(r, id))
		}
		return list
	}
	must(r.cancel(component(leader, 1)))
	r.exitStopped()
	r.report(first, core.JobFailed)
	want(t, "after the first element", standings(), []string{"free", "never", "waits", "waits", "waits"})
	want(t, "a later job on the second", standing(r, depend(core.AfterOK, element(elements, 2))), "waits")
	r.report(second, core.JobCompleted)
	must(r.cancel(whole(elements)))
	want(t, "after all", standings(), []string{"free", "never", "free", "free", "free"})
}

func TestElementsThatEndTogetherReachEveryKindOfDependent(t *testing.T) {
	r := withNodes(newReplica(t))
	elements := r.submit(job(array(t, "1-4")))[0]
	var reports []core.JobReport
	for range 3 {
		reports = append(reports, core.JobReport{Job: r.mustStart(elements, "n1"), Attempt: 1, State: core.JobCompleted})
	}
	both := r.submit(job(after(dependency(core.AfterAny, whole(elements)), dependency(core.AfterOK, element(elements, 3)))))[0]
	pairs := r.submit(job(array(t, "1-4"), after(dependency(core.AfterCorr, whole(elements)))))[0]
	r.apply(core.ReportJobs{Reports: reports})
	want(t, "ready elements", readyElements(r, pairs), []uint32{1, 2, 3})
	want(t, "dependencies left", len(r.View().Job(both).Awaits.List), 1)
}

func TestCancelledArrayDecidesItsCounterparts(t *testing.T) {
	r := newReplica(t)
	elements, other := r.submit(job(array(t, "1-2")))[0], r.submit(job(array(t, "1-2")))[0]
	pairs := r.submit(job(array(t, "1-2"), after(dependency(core.AfterCorr, whole(elements)), dependency(core.AfterAny, whole(other)))))[0]
	either := r.submit(job(onTerms(core.Terms{AnyOf: true, Dependencies: []core.Dependency{
		dependency(core.AfterOK, whole(elements)), dependency(core.AfterOK, whole(other)),
	}})))[0]
	must(r.cancel(element(other, 1)))
	want(t, "records while only the other array has changed", len(arrayOf(r, pairs)), 1)
	want(t, "one of two is lost", standing(r, either), "waits")
	must(r.cancel(whole(elements)))
	want(t, "elements", []string{elementStanding(r, pairs, 1), elementStanding(r, pairs, 2)}, []string{"never", "never"})
	want(t, "both are lost", standing(r, either), "never")
}

func TestDelayAfterAJobThatNeverStartedCountsFromItsEnd(t *testing.T) {
	r := newReplica(t)
	first := r.submit(job())[0]
	id := r.submit(job(after(core.Dependency{Kind: core.After, On: whole(first), Delay: time.Hour})))[0]
	must(r.cancel(whole(first)))
	at, _ := r.View().Job(id).Earliest()
	want(t, "earliest start", at, r.now.Add(time.Hour))
}

func TestLateResultKeepsTheOutcomeOfForgottenJobs(t *testing.T) {
	for _, c := range []struct {
		anyOf    bool
		kind     string
		other    core.JobState
		standing string
	}{
		{false, core.AfterOK, core.JobCompleted, "free"},
		{false, core.AfterOK, core.JobFailed, "never"},
		{false, core.AfterNotOK, core.JobCompleted, "never"},
		{true, core.AfterNotOK, core.JobCompleted, "free"},
		{true, core.AfterOK, core.JobFailed, "free"},
		{true, core.AfterNotOK, 0, "waits"},
	} {
		r := withNodes(newReplica(t))
		lost, other := r.runAs(), r.mustStart(r.submit(job())[0], "n2")
		list := []core.Dependency{dependency(c.kind, whole(lost)), dependency(core.AfterOK, whole(other))}
		id := r.submit(job(onTerms(core.Terms{AnyOf: c.anyOf, Dependencies: list})))[0]
		if c.other != 0 {
			r.report(other, c.other)
			r.apply(core.Forget{EndedBefore: r.now.Add(time.Second), HistoryIndex: r.index})
		}
		r.markDown("n1")
		r.report(lost, core.JobCompleted)
		want(t, fmt.Sprint(c), standing(r, id), c.standing)
	}
}

func TestLateResultReachesOnlyJobsThatHaveNeverRun(t *testing.T) {
	r := withNodes(newReplica(t))
	elements := r.submit(job(array(t, "1-2")))[0]
	lost := r.mustStart(elements, "n1")
	pairs := r.submit(job(array(t, "1-2"), after(dependency(core.AfterCorr, whole(elements)))))[0]
	cleanup := r.submit(job(after(dependency(core.AfterNotOK, whole(lost)))))[0]
	single := r.submit(job(func(s *core.JobSpec) { s.Name = "single" }))[0]
	behind := r.submit(job(func(s *core.JobSpec) { s.Name = "single" }, after(dependency(core.AfterOK, whole(lost)), core.Dependency{Kind: core.Singleton})))[0]
	r.markDown("n1")
	requeueRunning(r, r.mustStart(cleanup, "n2"))
	r.report(lost, core.JobCompleted)
	want(t, "counterparts", []string{elementStanding(r, pairs, 1), elementStanding(r, pairs, 2)}, []string{"free", "waits"})
	want(t, "a job that has run", standing(r, cleanup), "free")
	want(t, "a singleton", standing(r, behind), "waits")
	must(r.cancel(whole(single)))
	want(t, "its turn", standing(r, behind), "free")
}

func TestAdoptionIsValidated(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*core.Adoption)
		code   core.Code
	}{
		"no parts":                {func(a *core.Adoption) { a.Parts = nil }, "adoption_invalid"},
		"two unrelated ones":      {func(a *core.Adoption) { a.Parts = append(a.Parts, a.Parts[0]) }, "adoption_invalid"},
		"an array that is none":   {func(a *core.Adoption) { a.Job.Array = true }, "adoption_invalid"},
		"nothing moved":           {func(a *core.Adoption) { a.Job.Moved = core.IndexSet{} }, "adoption_invalid"},
		"no time":                 {func(a *core.Adoption) { a.Job.SubmittedAt = time.Time{} }, "adoption_invalid"},
		"a job of the other side": {func(a *core.Adoption) { after(dependency(core.AfterOK, whole(5)))(&a.Parts[0].Spec) }, ""},
		"an unknown one":          {func(a *core.Adoption) { after(dependency(core.AfterOK, whole(6)))(&a.Parts[0].Spec) }, "dependency_invalid"},
	} {
		r, a := newMovingReplica(t), adoption(7, job())
		r.reportExternal(core.ExternalJob{ID: 5, Running: indexSet(0)})
		c.change(&a)
		done := r.View().TryMove(core.MoveJobs{Adopt: []core.Adoption{a}}, r.now)
		want(t, name, []any{codeOf(done.Errors[0]), done.Changed == 1}, []any{c.code, c.code == ""})
	}
	r := newMovingReplica(t)
	r.specify(func(s *core.ClusterSpec) {
		s.QOS, s.Partitions[0].QOS = []core.QOS{{Name: "few", Limits: core.Limits{Group: core.Bounds{Submitted: most(2)}}}}, "few"
	})
	want(t, "the moved elements of a large array", r.adopt(adoption(7, job(array(t, "1-9")), 8, 9)), nil)
	wantCode(t, r.adopt(adoption(7, job(array(t, "1-9")), 7)), "job_id_unavailable")
	wantCode(t, r.handBack(core.ExternalJob{ID: 8}), "job_not_found")
	must(r.cancel(whole(7)))
	wantCode(t, r.handBack(core.ExternalJob{ID: 7, Array: true}), "return_outdated")
	wantCode(t, r.handBack(core.ExternalJob{ID: 7, Array: true, Moved: indexSet(8, 9)}), "return_outdated")
	r.reportExternal(core.ExternalJob{ID: 7, Array: true, Running: indexSet(1)})
	want(t, "running elements of a cancelled array", r.View().Job(7).ArrayRunning, 0)
}

func TestAdoptedSingletonWaitsOnlyForEarlierOrStartedJobs(t *testing.T) {
	r := newMovingReplica(t)
	r.submit(job())
	r.reportExternal(core.ExternalJob{ID: 9, Name: "work", Pending: indexSet(0)})
	must(r.adopt(adoption(7, job(after(core.Dependency{Kind: core.Singleton})))))
	want(t, "beside later pending jobs", standing(r, 7), "free")
	r.reportExternal(core.ExternalJob{ID: 9, Name: "work", Running: indexSet(0)})
	must(r.adopt(adoption(5, job(after(core.Dependency{Kind: core.Singleton})))))
	want(t, "beside a later one that runs", standing(r, 5), "waits")
	r.reportExternal(core.ExternalJob{ID: 9})
	want(t, "once that is gone", standing(r, 5), "free")
	want(t, "its record", slices.Collect(r.View().ExternalJobs(9)), nil)
}

func TestComponentsShareTheEndOfOneThatNeverStarts(t *testing.T) {
	r := hetReplica(t)
	leader := r.submitHet(job(), job(onTerms(core.Terms{End: start.Add(2 * time.Hour)})))
	r.now = r.now.Add(3 * time.Hour)
	r.apply(core.ApplyPlan{Plan: core.Plan{Expired: []core.JobID{leader + 1}}})
	r.wantHet(leader, "DL DL")
	leader = r.runHet()
	for ref, code := range map[string]core.Code{"index": "component_not_found", "offset": ""} {
		named := component(leader, 1)
		if ref == "index" {
			named.Index = most(0)
		}
		_, err := r.View().Resolve(named)
		want(t, ref, codeOf(err), code)
	}
	want(t, "pending components", slices.Collect(r.View().PendingComponents()), nil)
	byName := core.JobSelection{Filter: core.JobFilter{Names: []string{"work"}}}
	want(t, "a requeue by a filter", one[core.Controlled](r, core.RequeueJobs{JobSelection: byName, By: "ada"}).Changed, 3)
}

func TestEveryIteratorCanStop(t *testing.T) {
	r := busyAtLevel7(t)
	r.submit(job(func(s *core.JobSpec) { s.Account = "again" }))
	r.writeState("a", "1", "b", "2")
	r.accepted(core.DrainNode{Name: "later", Drain: true, Since: start})
	r.accepted(core.DrainNode{Name: "first", Drain: true})
	v := r.View()
	stopAtEach(t, v.AttemptsEndedSince(0))
	stopAtEach(t, v.Outages())
	stopAtEach(t, v.Promises())
	stopAtEach(t, v.StateEntries("strict"))
	stopAtEach(t, v.StepsSince(0))
	stopAtEach(t, v.PendingOf("ann"))
	stopAtEach(t, v.Pending())
	stopAtEach(t, v.JobsOn("first"))
	stopAtEach(t, v.JobsModifiedSince(0))
	stopAtEach(t, v.Plugins())
	stopAtEach(t, v.EditedBlocks())
	stopAtEach(t, v.Unsettled())
	stopAtEach(t, v.NodesInScope(core.Routine{}))
	stopAtEach(t, v.state.Everything())
	stopAtEach(t, keysOf(v.Bills()))
	stopAtEach(t, keysOf(v.QueuedByPartition()))
	stopAtEach(t, keysOf(v.CheckedAgentCertificates()))
}

// stopAtEach stops an iterator after each of its values.
func stopAtEach[T any](t *testing.T, values func(func(T) bool)) {
	t.Helper()
	for stop := range len(slices.Collect(values)) {
		calls := 0
		values(func(T) bool { calls++; return calls <= stop })
		want(t, "calls", calls, stop+1)
	}
}

func keysOf[K, V any](pairs func(func(K, V) bool)) func(func(K) bool) {
	return func(yield func(K) bool) { pairs(func(key K, _ V) bool { return yield(key) }) }
}
