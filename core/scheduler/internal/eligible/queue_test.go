package eligible

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
)

func TestQueueSeparatesEligibleJobsAndExplainsTheOthers(t *testing.T) {
	now := time.Unix(1000, 0)
	source := synthetic.New(now)
	source.Queue[0].Spec.CPUsPerTask = 9
	source.Queue[2].Spec.Terms = &core.Terms{Begin: now.Add(time.Hour)}
	var q Queue
	check := func(at time.Time, next time.Time, wantIDs []core.JobID, wantReasons map[core.JobID]core.Reason) {
		t.Helper()
		q.Update(Scope{Source: source, Now: at})
		inWindow, ids, reasons := make([]uint32, len(q.Entries)), []core.JobID{}, map[core.JobID]core.Reason{}
		for _, e := range q.Entries {
			if e.Kind != 0 {
				inWindow[e.Record], ids = 1, append(ids, q.ID(&e))
			}
		}
		q.SetBacklogReasons(inWindow, q.Limits.Usage)
		for _, wait := range q.Waits {
			reasons[wait.Job] = wait.Reason
		}
		if diff := cmp.Diff([]any{wantIDs, wantReasons, next}, []any{ids, reasons, q.Next}); diff != "" {
			t.Errorf("eligible jobs, reasons and next cycle (-want +got):\n%s", diff)
		}
	}
	check(now, now.Add(time.Hour), []core.JobID{3, 5, 6, 7},
		map[core.JobID]core.Reason{2: core.ReasonBadConstraints, 4: core.ReasonBeginTime})

	drained := *source.NodeList[3]
	drained.Down, source.NodeList[3] = true, &drained
	check(now.Add(time.Hour), time.Time{}, []core.JobID{4, 5, 6, 7},
		map[core.JobID]core.Reason{2: core.ReasonBadConstraints, 3: core.ReasonNodesNotAvailable})
}

func TestQueueIsUnchangedUnlessACandidateMayDiffer(t *testing.T) {
	rename := func(s *site) {
		s.Apply(core.UpdateJobs{JobSelection: sitetest.Selecting(1), Changes: core.JobChanges{Name: new("b")}, By: "root"})
	}
	wait := func(s *site) { s.Now = s.Now.Add(time.Second) }
	for name, test := range map[string]struct {
		edit        sitetest.Edit
		change      func(*site)
		isUnchanged bool
	}{
		"an eligible job is renamed":   {edit: sitetest.CPUs(1), change: rename},
		"an ineligible job is renamed": {edit: sitetest.CPUs(9), change: rename, isUnchanged: true},
		"a held job is cancelled":      {edit: hold, change: func(s *site) { s.Cancel(1) }},
		"a job depends on the load":    {edit: terms(core.Terms{Spread: true}), change: wait},
		"a job takes a license":        {edit: needs("a:1"), change: wait, isUnchanged: true},
		"a job has several partitions": {edit: sitetest.In("main,other"), change: wait, isUnchanged: true},
	} {
		s := apart(t, 4, 4)
		s.Specify(func(spec *core.ClusterSpec) { spec.Licenses = "a:1" })
		s.Submit(test.edit)
		s.update()
		test.change(s)
		s.update()
		sitetest.Equal(t, name, s.Queue.Unchanged, test.isUnchanged)
	}
}

func TestQueueChangesWhenAClaimEnds(t *testing.T) {
	s := newSite(t, 2)
	s.Submit()
	s.given.Claims = []Claim{{ExpectedStart: expected(9, 0, "n1"), Rank: Rank{Tier: 9}}}
	s.offers("1@n2")
	s.given.Claims = nil
	s.offers("1@n1,n2")
	sitetest.Equal(t, "is unchanged", s.Queue.Unchanged, false)
}

func TestPrioritiesFollowTheWeightsAndTheSizeOfTheCluster(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(sitetest.CPUs(4))
	before := s.update()[0].Priority
	s.Specify(func(spec *core.ClusterSpec) { spec.Priority.JobSize = 100 })
	sitetest.Equal(t, "for all of the cluster", s.update()[0].Priority-before, 100)
	s.Register("n2", core.Resources{CPUs: 4, MemoryMiB: 400})
	sitetest.Equal(t, "for half of it", s.update()[0].Priority-before, 50)
}

func TestQueueHasComponentsWhateverFollowsThem(t *testing.T) {
	s := newSite(t, 2)
	s.SubmitHet(sitetest.Submission(), sitetest.Submission())
	s.Submit()
	s.update()
	sitetest.Equal(t, "has components", s.Queue.HasComponents, true)
}

func TestCachesOfALargeQueueAreKeptWhileItStays(t *testing.T) {
	s := newSite(t, 1)
	var jobs []core.Submission
	for i := range 100 {
		jobs = append(jobs, sitetest.Submission(sitetest.Lasts(time.Duration(i+1)*time.Minute)))
	}
	s.SubmitAll(jobs)
	s.update()
	s.update()
	sitetest.Equal(t, "is unchanged", s.Queue.Unchanged, true)
}
