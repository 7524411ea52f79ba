package eligible

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
)

func TestReasonIsSetAgainIfOnlyItsMessageDiffers(t *testing.T) {
	s := newSite(t, 1)
	s.give(s.Submit(), core.ReasonPolicy)
	s.update()
	why := cluster.Why(core.ReasonPolicy, "gate_deferred", "later")
	sitetest.Equal(t, "is added", s.Queue.SetReason(s.Job(1), why), true)
	want := core.Wait{Job: 1, Reason: core.ReasonPolicy, Message: "later", Coded: why.Coded}
	sitetest.Equal(t, "waits", s.Queue.Waits, []core.Wait{want})
}

func TestEligibleJobKeepsOnlyAReasonThatItCanHave(t *testing.T) {
	s := newSite(t, 0)
	s.Submit()
	s.settles("1 Resources")
	s.Register("n1", core.Resources{CPUs: 4})
	s.give(s.Submit(), core.ReasonResources)
	s.give(s.Submit(), core.ReasonPolicy)
	s.settles("1 Priority", "3 Priority")
}

func TestComponentKeepsTheReasonThatAnotherPolicyMayHaveGiven(t *testing.T) {
	s := newSite(t, 2)
	s.give(s.SubmitHet(sitetest.Submission(), sitetest.Submission()), core.ReasonPolicy)
	s.give(s.Submit(), core.ReasonPolicy)
	s.settles("2 Priority", "3 Priority")
}

func TestNewJobGetsAReasonAlthoughThePlanReachesItsLimit(t *testing.T) {
	s := newSite(t, 1)
	s.limit(core.Limits{PerUser: core.Bounds{Jobs: bound(1)}})
	s.SubmitMany(2)
	q := &s.Queue
	started := s.update()[0]
	usage := slices.Clone(q.Limits.Usage)
	usage.Add(started.Takes)
	q.SetBacklogReasons([]uint32{1, 0}, usage)
	sitetest.Equal(t, "waits", q.Waits, []core.Wait{{Job: 2, Reason: core.ReasonPriority}})
}

func TestCycleSetsTheReasonsOfOnlyTheNewestJobsOfALongQueue(t *testing.T) {
	source := synthetic.New(epoch)
	job := *source.Queue[0]
	source.Queue = nil
	for i := range maxBacklogReasons + 2 {
		job.ID = core.JobID(i + 2)
		source.Queue = append(source.Queue, new(job))
	}
	var q Queue
	q.Update(Scope{Source: source, Now: epoch})
	sitetest.Equal(t, "has stopped early", q.SetBacklogReasons(make([]uint32, len(q.Entries)), nil), true)
	sitetest.Equal(t, "reasons", len(q.Waits), maxBacklogReasons)
	sitetest.Equal(t, "the first", q.Waits[0].Job, job.ID)
}
