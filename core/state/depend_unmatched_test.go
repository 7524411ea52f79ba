package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestElementsWithoutACounterpartWaitForTheWholeArray(t *testing.T) {
	for _, last := range []core.JobState{core.JobCompleted, core.JobFailed} {
		r := newReplica(t)
		r.addNode("n1", 4, 0)
		r.submit(job(array(t, "1-2")))
		r.submit(job(array(t, "1-4"), func(s *core.JobSpec) {
			s.Terms = &core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterCorr, On: whole(1)}}}
		}))
		awaits := func(index uint32) *core.Awaits {
			records, _ := r.View().Resolve(element(2, index))
			return records[0].Awaits
		}
		first, second := r.mustStart(1, "n1"), r.mustStart(1, "n1")
		if awaits(3) == nil {
			t.Error("element 3 does not wait")
		}
		r.apply(core.ReportJobs{Reports: []core.JobReport{
			{Job: second, Attempt: 1, State: last}, {Job: first, Attempt: 1, State: core.JobCompleted},
		}})
		for index, met := range map[uint32]bool{1: true, 2: last == core.JobCompleted, 4: last == core.JobCompleted} {
			if got := awaits(index); met != (got == nil) || !met && !got.Never {
				t.Errorf("after %v, element %d awaits %+v", last, index, got)
			}
		}
	}
}

func TestElementCanDependOnAnotherOfItsArray(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 4, 0)
	r.submit(job(array(t, "3-5")))
	depend := func(job, on core.JobRef) core.Code {
		return core.CodeOf(r.apply(core.UpdateJobs{
			JobSelection: core.JobSelection{Refs: []core.JobRef{job}}, By: "root",
			Changes: core.JobChanges{Dependencies: &core.Dependencies{List: []core.Dependency{{Kind: core.AfterAny, On: on}}}},
		})[0].(core.Controlled).Errors[0])
	}
	want(t, "on itself", depend(element(1, 4), element(1, 4)), "dependency_circular")
	want(t, "on its array", depend(element(1, 4), whole(1)), "dependency_circular")
	want(t, "the array on an element", depend(whole(1), element(1, 3)), "dependency_circular")
	want(t, "on another", depend(element(1, 4), element(1, 3)), "")
	want(t, "and back", depend(element(1, 3), element(1, 4)), "dependency_circular")
	waiting, _ := r.View().Resolve(element(1, 4))
	want(t, "reason", waiting[0].Reason, core.ReasonDependency)
	r.report(r.mustStart(1, "n1"), core.JobCompleted)
	want(t, "reason afterwards", r.View().Job(waiting[0].ID).Reason, core.ReasonNone)
}
