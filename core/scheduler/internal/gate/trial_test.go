package gate

import (
	"testing"

	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestTrialAsksEachKindOfQuestionAboutOneElementOfEachJob(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(sitetest.Array("1-9"))
	s.Submit()
	warnings, err := s.try(func(r *abi.GateRequest, a *abi.GateAnswer) error {
		r.Data.Set("seen", []byte("1"))
		if r.Counting {
			return trapping(0, 1)(r, a)
		}
		return nil
	}, abi.InputCounts, abi.InputState)
	if err != nil {
		t.Fatal(err)
	}
	sitetest.Equal(t, "warnings", warnings, []string{"the rule fails for 1 of 2 trial jobs, such as job 1_[1-9]: trap"})
	last := s.requests[len(s.requests)-1]
	sitetest.Equal(t, "jobs and elements", []int{len(last.Jobs), int(last.Jobs[0].Elements)}, []int{2, 1})
}
