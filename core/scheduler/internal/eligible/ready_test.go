package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestJobKeepsTheReasonThatTheStateGivesIt(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(hold)
	s.Submit(terms(core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: 1}}}}))
	s.Submit(terms(core.Terms{End: epoch.Add(2 * time.Hour)}))
	s.update()
	s.explains("3 Priority")
	s.Now = epoch.Add(2 * time.Hour)
	s.offers("")
	s.explains()
	for id := range core.JobID(2) {
		job, e := s.Job(id+1), s.explain(id+1)
		sitetest.Equal(t, "explained", []any{e.Reason, e.Message, e.Coded}, []any{job.Reason, job.Message, job.Coded})
	}
}

func TestArrayAtItsLimitHasThatReasonUntilAnElementEnds(t *testing.T) {
	s := newSite(t, 1)
	array := s.Submit(sitetest.Array("1-3%1"))
	s.Apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{sitetest.StartOn(array, "n1")}}})
	s.offers("")
	sitetest.Equal(t, "the reason", s.explain(array).Coded, core.NewMessage("array_throttled", 1))
	s.Finish(2)
	s.offers("1@n1")
}

func TestRequeuedElementOfAnArrayWithoutALimitIsReady(t *testing.T) {
	s := newSite(t, 1)
	array := s.Submit(sitetest.Array("1-2"), func(spec *core.JobSpec) { spec.Requeue = true })
	s.Apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{sitetest.StartOn(array, "n1")}}})
	s.Requeue(2)
	s.offers("1@n1 2@n1")
}
