package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func (r *replica) setDependency(ref core.JobRef, d core.Dependency) core.Code {
	change := core.JobChanges{Dependencies: &core.Dependencies{List: []core.Dependency{d}}}
	return r.code(core.UpdateJobs{JobSelection: these(ref), Changes: change, By: "ann"})
}

func (r *replica) forgetAll() {
	r.apply(core.Forget{EndedBefore: r.now.Add(time.Second), HistoryIndex: r.index})
}

func TestAfterCorrIsAfterOKUnlessBothAreArrays(t *testing.T) {
	r := withNodes(newReplica(t))
	elements, plain := r.submit(job(array(t, "0-1")))[0], r.runAs()
	onArray := r.submit(job(after(dependency(core.AfterCorr, whole(elements)))))[0]
	onElement := r.submit(job(after(dependency(core.AfterCorr, element(elements, 0)))))[0]
	r.report(plain, core.JobCompleted)
	onPlain := r.submit(job(array(t, "1-2"), after(dependency(core.AfterCorr, whole(plain)))))[0]
	want(t, "an array after a plain job", standing(r, onPlain), "free")
	r.report(r.mustStart(elements, "n1"), core.JobCompleted)
	want(t, "a plain job after an array's first element", standing(r, onArray), "waits")
	want(t, "a plain job after that element alone", standing(r, onElement), "free")
	want(t, "one that is submitted now", standing(r, r.submit(job(after(dependency(core.AfterCorr, whole(elements)))))[0]), "waits")
	want(t, "an array after all of it", standing(r, r.submit(job(array(t, "0-1"), after(dependency(core.AfterOK, whole(elements)))))[0]), "waits")
}

func TestElementWithoutACounterpartWaitsForTheWholeArray(t *testing.T) {
	r := withNodes(atLevel(feature.ElementDependencies, newReplica(t)))
	on, later := r.submit(job(array(t, "1")))[0], r.submit(job(array(t, "5-6")))[0]
	r.apply(core.HoldJobs{JobSelection: these(element(later, 5)), Hold: core.HeldByUser, By: "ann"})
	want(t, "refusal", r.setDependency(whole(later), dependency(core.AfterCorr, whole(on))), "")
	want(t, "while the array waits", elementStanding(r, later, 5), "waits")
}

func TestDependencyOnAnElementIgnoresTheOthers(t *testing.T) {
	r := withNodes(newReplica(t))
	elements := r.submit(job(array(t, "1-3")))[0]
	both := r.submit(job(after(dependency(core.AfterAny, whole(elements)), dependency(core.AfterOK, element(elements, 2)))))[0]
	r.report(r.mustStart(elements, "n1"), core.JobFailed)
	want(t, "after another element's failure", standing(r, both), "waits")
}

func TestAfterWaitsForARequeuedElementThatHasNeverRun(t *testing.T) {
	r := withNodes(newReplica(t))
	elements := r.submit(job(array(t, "1-2")))[0]
	r.apply(core.HoldJobs{JobSelection: these(element(elements, 1)), Hold: core.HeldByUser, By: "ann"})
	id := r.submit(job(after(dependency(core.After, whole(elements)))))[0]
	r.mustStart(elements, "n1")
	want(t, "while an element is held", standing(r, id), "waits")
}

func TestSearchForACycleEndsAtJobsThatNoLongerWait(t *testing.T) {
	r := withNodes(newReplica(t))
	first := r.submit(job())[0]
	second := r.submit(job(after(dependency(core.After, whole(first)))))[0]
	r.mustStart(first, "n1")
	requeueRunning(r, first)
	want(t, "on a job that it has released", r.setDependency(whole(first), dependency(core.AfterOK, whole(second))), "")
	gone, open := r.runAs(), r.submit(job())[0]
	waits := r.submit(job(after(dependency(core.AfterOK, whole(gone)), dependency(core.AfterOK, whole(open)))))[0]
	r.report(gone, core.JobCompleted)
	r.forgetAll()
	want(t, "through a forgotten job", r.setDependency(whole(second), dependency(core.AfterOK, whole(waits))), "")
}

func TestCycleThroughElementsIsRefused(t *testing.T) {
	r := withNodes(newReplica(t))
	one, other := r.submit(job(array(t, "1-3")))[0], r.submit(job(array(t, "1-3")))[0]
	want(t, "the same index of another array", r.setDependency(element(one, 1), dependency(core.AfterOK, element(other, 1))), "")
	want(t, "and back", r.setDependency(element(other, 1), dependency(core.AfterOK, element(one, 1))) != "", true)
	plain := r.submit(job(after(dependency(core.AfterOK, whole(one)))))[0]
	want(t, "through a whole array", r.setDependency(element(one, 2), dependency(core.AfterOK, whole(plain))) != "", true)
	self := core.JobChanges{Dependencies: &core.Dependencies{List: []core.Dependency{dependency(core.AfterOK, element(other, 2))}}}
	byName := core.JobSelection{Filter: core.JobFilter{Names: []string{"work"}}}
	r.apply(core.UpdateJobs{JobSelection: byName, Changes: self, By: "ann"})
	want(t, "an element that a filter makes wait for itself", elementStanding(r, other, 2), "free")
}

func TestLateResultOfAnElementReachesItsDependents(t *testing.T) {
	r := withNodes(newReplica(t))
	elements := r.submit(job(array(t, "1-2")))[0]
	lost, other := r.mustStart(elements, "n1"), r.mustStart(elements, "n2")
	plain := r.submit(job(after(dependency(core.AfterCorr, whole(elements)))))[0]
	all := r.submit(job(array(t, "7-8"), after(dependency(core.AfterOK, whole(elements)))))[0]
	r.report(other, core.JobCompleted)
	r.markDown("n1")
	r.reportFirstAttempt(lost, core.JobReport{State: core.JobCompleted})
	want(t, "a plain job with aftercorr", standing(r, plain), "free")
	want(t, "an array of other indices with afterok", standing(r, all), "free")
}

func TestLateResultOfAPlainJobReachesAnArrayWithAfterCorr(t *testing.T) {
	r := withNodes(newReplica(t))
	lost := r.runAs()
	elements := r.submit(job(array(t, "1-2"), after(dependency(core.AfterCorr, whole(lost)))))[0]
	r.apply(core.HoldJobs{JobSelection: these(element(elements, 1)), Hold: core.HeldByUser, By: "ann"})
	r.markDown("n1")
	r.reportFirstAttempt(lost, core.JobReport{State: core.JobFailed})
	want(t, "after a failure", elementStanding(r, elements, 1), "never")
	lost = r.mustStart(r.submit(job())[0], "n2")
	elements = r.submit(job(array(t, "1-2"), after(dependency(core.AfterCorr, whole(lost)))))[0]
	r.markDown("n2")
	r.reportFirstAttempt(lost, core.JobReport{State: core.JobCompleted})
	want(t, "after a success", standing(r, elements), "free")
}

func TestElementKeepsTheOutcomeOfItsForgottenCounterpart(t *testing.T) {
	r := withNodes(newReplica(t))
	on, lost := r.submit(job(array(t, "1-2")))[0], r.runAs()
	later := r.submit(job(array(t, "1-2"), after(dependency(core.AfterCorr, whole(on)), dependency(core.AfterOK, whole(lost)))))[0]
	r.report(r.mustStart(on, "n2"), core.JobCompleted)
	r.forgetAll()
	r.markDown("n1")
	r.reportFirstAttempt(lost, core.JobReport{State: core.JobCompleted})
	want(t, "its counterpart has succeeded", elementStanding(r, later, 1), "free")
	want(t, "its counterpart is pending", elementStanding(r, later, 2), "waits")
}

func TestRevivedJobIsFreeIfItsDependencyWasMetMeanwhile(t *testing.T) {
	r := withNodes(newReplica(t))
	on := r.runAs()
	id := r.submit(job(after(dependency(core.AfterOK, whole(on)))))[0]
	must(r.cancel(whole(id)))
	r.report(on, core.JobCompleted)
	must(r.revive(whole(id), core.NotHeld))
	want(t, "standing", standing(r, id), "free")
}

func TestForgottenSuccessIsNoFailureOfItsArray(t *testing.T) {
	r := withNodes(newReplica(t))
	elements := r.submit(job(array(t, "1-2")))[0]
	r.report(r.mustStart(elements, "n1"), core.JobCompleted)
	r.forgetAll()
	want(t, "failed", r.View().Job(elements).ArrayFailed, false)
}

func TestDependencyNamesAComponentOrElementThatExists(t *testing.T) {
	r := withNodes(newMovingReplica(t))
	r.reportExternal(core.ExternalJob{ID: 5, Running: indexSet(0), StartedAt: start})
	elements := r.submit(job(array(t, "1-2")))[0]
	for name, on := range map[string]core.JobRef{"a plain job of the other system": element(5, 0), "an array": component(elements, 1)} {
		want(t, "a part of "+name+" is refused", r.code(submission(name, job(dependent(core.AfterOK, on)))) != "", true)
	}
}
