package gate

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestHeterogeneousJobWithAnExclusionIsStillJudgedWhole(t *testing.T) {
	s := newSite(t, 3)
	s.SubmitHet(sitetest.Submission(), sitetest.Submission())
	s.rule("hot", each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) {
		a.Exclude([]string{"n1"}, "hot", job.ID)
	}))
	s.rule("quota", limited(1, perUser), abi.InputCounts)
	s.offers("")
	s.defers("1 quota: too many", "2 quota: too many")
}

func TestOnlyTheFirstHeterogeneousJobsAreJudgedWhole(t *testing.T) {
	s := newSite(t, 2)
	var last core.JobID
	for range maxComponentCalls + 1 {
		last = s.SubmitHet(sitetest.Submission(), sitetest.Submission())
	}
	s.rule("quota", limited(1, perUser), abi.InputCounts)
	s.offers(fmt.Sprintf("%d@n1,n2 %d@n1,n2", last, last+1))
}

func TestComponentCountsInThePartitionThatItWouldTake(t *testing.T) {
	s := threePartitions(t)
	s.SubmitHet(sitetest.Submission(sitetest.In("b,a")), sitetest.Submission(sitetest.In("a")))
	s.rule("cap", limited(1, func(job abi.GateJob) string { return job.Partition }), abi.InputCounts)
	s.offers("")
}
