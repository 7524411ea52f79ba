package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestJobWaitsUntilItsBudgetHasAnAllowance(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.offers("1@n1")
	s.limit(core.Limits{Budget: "cpu=600"})
	s.offers("")
	s.limit(core.Limits{})
	s.offers("1@n1")
}

func TestAllowanceIsChargedForWholeCores(t *testing.T) {
	s := newSite(t, 0)
	s.threaded("n1", 4)
	s.Submit(physics, sitetest.Array("1-9"))
	s.allow(8 * time.Hour)
	s.offers("1x2@n1")
}

func TestReasonNamesTheAllowanceThatIsShortNow(t *testing.T) {
	s := newSite(t, 0)
	s.Register("n1", core.Resources{CPUs: 4, Gres: "gpu:2"})
	s.Submit(physics, func(spec *core.JobSpec) { spec.Gres = "gpu:1" })
	s.allow(time.Minute)
	s.settles("1 AssocGrpCPUMinutesLimit")
	s.given.Source = &editedView{allowances: []*core.Allowance{{Account: "physics", Resource: "gpu"}}}
	s.settles("1 AssocGrpGRESMinutes")
}

func TestComponentsDrawOnEachAllowanceSeparately(t *testing.T) {
	s := newSite(t, 0)
	for _, name := range []string{"n1", "n2", "n3"} {
		s.Register(name, core.Resources{CPUs: 4, Gres: "gpu:2"})
	}
	s.given.Source = &editedView{allowances: []*core.Allowance{
		{Account: "physics", Resource: "cpu", Left: 7200},
		{Account: "physics", Resource: "gpu", Left: 7200},
		{Account: "art", Resource: "cpu", Left: 3600},
	}}
	withGPU := sitetest.Submission(physics, func(spec *core.JobSpec) { spec.Gres = "gpu:1" })
	s.SubmitHet(withGPU, withGPU, sitetest.Submission(func(spec *core.JobSpec) { spec.Account = "art" }))
	sitetest.Equal(t, "the reason", s.Queue.CheckComponents(s.Job(1), byID(s.update())).Reason, "")
}
