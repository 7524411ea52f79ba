package gate

import (
	"errors"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestRuleThatIgnoresRunningJobsIsAskedOnce(t *testing.T) {
	s := newSite(t, 1)
	s.Run("n1", sitetest.By("bob"))
	s.Submit()
	calls := 0
	s.rule("plain", func(*abi.GateRequest, *abi.GateAnswer) error {
		calls++
		return nil
	})
	s.pass()
	sitetest.Equal(t, "has looked ahead", s.stage.HasLookedAhead(), false)

	calls = 0
	s.rule("r", each(apart), abi.InputRunning)
	s.pass()
	s.claims("2 exclusion 1h0m0s n1 kept")
	sitetest.Equal(t, "calls", calls, 1)
}

func TestVerdictOfOnFailureIsNotTemporaryAndIsReused(t *testing.T) {
	s := newSite(t, 1)
	s.Run("n1", sitetest.By("bob"), func(spec *core.JobSpec) { spec.Requeue = true })
	s.Requeue(s.Run("n1", func(spec *core.JobSpec) { spec.Requeue = true }))
	s.rule("r", func(r *abi.GateRequest, _ *abi.GateAnswer) error {
		if len(r.Running) > 0 {
			return errors.New("trap")
		}
		return nil
	}, abi.InputRunning).Deny = true
	s.offers("")
	sitetest.Equal(t, "asked", s.asked(), "[2][]")
	s.claims()
	s.offers("")
	sitetest.Equal(t, "asked again", s.asked(), "")
}

func TestWithdrawnJobKeepsTheReasonOfTheRuleThatLeftItNoNode(t *testing.T) {
	s := newSite(t, 2)
	s.Run("n1", sitetest.By("bob"))
	s.Submit()
	s.rule("r", each(apart), abi.InputRunning)
	s.rule("later", each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) {
		a.Exclude([]string{"n2"}, "hot", job.ID)
	}))
	s.offers("")
	s.claims("2 exclusion 1h0m0s n1 kept")
	s.defers("2 later: hot")
}
