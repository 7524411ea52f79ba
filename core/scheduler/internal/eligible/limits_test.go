package eligible

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func bound(n uint32) *uint32 { return &n }

func byID(candidates []*Candidate) map[core.JobID]*Candidate {
	all := map[core.JobID]*Candidate{}
	for _, c := range candidates {
		all[c.ID] = c
	}
	return all
}

func TestLimitBoundsTheStartsOfAJobAndGivesItsReason(t *testing.T) {
	s := newSite(t, 2)
	s.limit(core.Limits{PerUser: core.Bounds{CPUs: bound(5)}})
	s.Submit(sitetest.CPUs(2), sitetest.Array("1-9"))
	s.Submit(sitetest.CPUs(4))
	s.offers("1x2@n1,n2 2@n1,n2")
	s.explains("1 Priority", "2 Priority")
	running := s.Run("n1", sitetest.CPUs(2))
	s.offers("1@n1,n2")
	s.explains("2 QOSMaxCpuPerUserLimit")
	s.update()
	s.explains()

	s.Finish(running)
	jobs := s.offers("1x2@n1,n2 2@n1,n2")
	q := &s.Queue
	usage := slices.Clone(q.Limits.Usage)
	usage.Add(jobs[0].Takes)
	q.SetBacklogReasons(make([]uint32, len(q.Entries)), usage)
	sitetest.Equal(t, "reasons if the plan reaches the limit again", q.Waits, nil)
	q.SetBacklogReasons([]uint32{1, 1, 1}, q.Limits.Usage)
	sitetest.Equal(t, "reasons in the window", q.Waits, nil)
	q.Withhold(jobs[1].Record)
	s.explains()
	s.update()
	s.explains("2 Priority")
}

func TestLimitOnMinutesFallsAsJobsRun(t *testing.T) {
	s := newSite(t, 1)
	s.limit(core.Limits{Group: core.Bounds{Minutes: "cpu=100"}})
	s.Run("n1")
	s.Submit()
	s.offers("")
	sitetest.Equal(t, "the next cycle", []time.Time{s.Queue.Next, s.Queue.Due}, []time.Time{epoch.Add(runMinutesInterval), {}})
	s.Now = epoch.Add(20 * time.Minute)
	s.offers("2@n1")
	s.Cancel(2)
	s.update()
	sitetest.Equal(t, "polls without a job", s.Queue.Polls, false)
}

func TestJobAtALimitOnNodesGetsThoseThatAlreadyCount(t *testing.T) {
	s := newSite(t, 4)
	s.limit(core.Limits{PerUser: core.Bounds{Nodes: bound(2)}})
	s.Run("n2", sitetest.CPUs(2))
	s.Run("n1", sitetest.By("bob"))
	s.Submit(sitetest.Wide(2))
	s.Submit()
	jobs := s.offers("3@n2,n3 4@n1,n2,n3,n4")
	sitetest.Equal(t, "new nodes", jobs[0].Takes[0].Amount, 1)
	takes, exceeded := s.Queue.Limits.TakesFor(jobs[0].Request, []core.Resources{{CPUs: 1}, {CPUs: 1}})
	sitetest.Equal(t, "of a start", []any{len(takes), takes[0].Amount, exceeded.Reason}, []any{1, uint64(1), core.Reason("")})

	s.Run("n3", sitetest.CPUs(2))
	s.Submit(sitetest.CPUs(3))
	jobs = s.offers("3@n2,n3 4@n2,n3 6@n2,n3")
	sitetest.Equal(t, "takes", jobs[0].Takes, nil)
	s.explains("3 QOSMaxNodePerUserLimit", "4 QOSMaxNodePerUserLimit", "6 QOSMaxNodePerUserLimit")
	sitetest.Equal(t, "explained", Explain(s.scope(), s.Job(6), Restriction{}, false).Reason, "QOSMaxNodePerUserLimit")
}

func TestComponentsShareTheNodesThatTheirLimitLeaves(t *testing.T) {
	s := newSite(t, 3)
	s.limit(core.Limits{PerUser: core.Bounds{Nodes: bound(2)}})
	s.Run("n2", sitetest.CPUs(2))
	leader := s.SubmitHet(sitetest.Submission(), sitetest.Submission(sitetest.CPUs(4)))
	q, jobs := &s.Queue, s.update()
	sitetest.Equal(t, "each alone", q.CheckComponents(s.Job(leader), byID(jobs)).Reason, "QOSMaxNodePerUserLimit")
	q.Separate(jobs)
	sitetest.Equal(t, "candidates", q.describe(jobs...), "2@n2 3@n1,n2")
	sitetest.Equal(t, "together", q.CheckComponents(s.Job(leader), byID(jobs)).Reason, "")
	sitetest.Equal(t, "without one", q.CheckComponents(s.Job(leader), byID(jobs[:1])).Coded, core.NewMessage("component_waits", "2+1"))
}

func TestComponentsThatChoseTheSameNodesChooseAgain(t *testing.T) {
	prefers := terms(core.Terms{Prefer: "fast"})
	requires := terms(core.Terms{Constraint: "fast"})
	for name, test := range map[string]struct {
		first, second sitetest.Edit
		want          string
		isChanged     bool
	}{
		"both prefer":       {first: prefers, second: prefers, want: "1@n1 2@n2,n3", isChanged: true},
		"the second needs":  {first: prefers, second: requires, want: "1@n2,n3 2@n1", isChanged: true},
		"both need":         {first: requires, second: requires, want: "1@n1 2@n1"},
		"the first has any": {first: sitetest.CPUs(1), second: prefers, want: "1@n1,n2,n3 2@n1"},
		"too few nodes":     {first: prefers, second: sitetest.Wide(3), want: "1@n1 2@n1,n2,n3"},
	} {
		s := newSite(t, 3)
		s.Specify(func(spec *core.ClusterSpec) { spec.Nodes = []core.NodeSpec{{Nodes: "n1", Features: []string{"fast"}}} })
		s.SubmitHet(sitetest.Submission(test.first), sitetest.Submission(test.second))
		jobs := s.update()
		isChanged := s.Queue.Separate(jobs)
		sitetest.Equal(t, name, []any{s.Queue.describe(jobs...), isChanged}, []any{test.want, test.isChanged})
	}
}

func physics(spec *core.JobSpec) { spec.Account = "physics" }

func (s *site) allow(cpuTime time.Duration) {
	s.given.Source = &editedView{allowances: []*core.Allowance{{Account: "physics", Resource: "cpu", Left: int64(cpuTime / time.Second)}}}
}

func TestAllowanceBoundsTheStartsOfItsAccount(t *testing.T) {
	s := newSite(t, 2)
	s.Submit(physics, sitetest.Array("1-9"))
	s.Submit(physics, exclusive)
	s.Submit(exclusive)
	s.allow(3 * time.Hour)
	s.offers("1x3@n1,n2 3@n1,n2")
	s.explains("1 Priority", "2 AssocGrpCPUMinutesLimit", "3 Priority")
	s.allow(4 * time.Hour)
	s.offers("1x4@n1,n2 2@n1,n2 3@n1,n2")
	s.given.Source = nil
	s.offers("1x9@n1,n2 2@n1,n2 3@n1,n2")
}

func TestComponentsDrawOnOneAllowance(t *testing.T) {
	for left, want := range map[time.Duration]core.Reason{3 * time.Hour: "", 3*time.Hour - time.Second: "AssocGrpCPUMinutesLimit"} {
		s := newSite(t, 3)
		s.allow(left)
		s.SubmitHet(sitetest.Submission(physics), sitetest.Submission(physics), sitetest.Submission(physics))
		sitetest.Equal(t, "the reason", s.Queue.CheckComponents(s.Job(1), byID(s.update())).Reason, want)
	}
}

func TestJobUsesOnlyThePartitionsThatItCanAfford(t *testing.T) {
	s := newSite(t, 1)
	s.Register("large", core.Resources{CPUs: 8})
	s.Partitions(core.Partition{Name: "main", Nodes: "large"}, core.Partition{Name: "small", Nodes: "n1"})
	s.Submit(physics, exclusive, sitetest.In("main,small"))
	for left, want := range map[time.Duration]string{8: "1@large", 7: "1/small@n1", 3: ""} {
		s.allow(left * time.Hour)
		s.offers(want)
	}
}

func TestShortenedJobIsExtendedAsFarAsLimitsAndAllowancesGo(t *testing.T) {
	for name, test := range map[string]struct {
		limits       core.Limits
		allowance    time.Duration
		wanted, want time.Duration
	}{
		"no limit":           {wanted: time.Hour, want: time.Hour},
		"a limit":            {limits: core.Limits{Group: core.Bounds{Minutes: "cpu=100"}}, wanted: time.Hour, want: 50 * time.Minute},
		"within it":          {limits: core.Limits{Group: core.Bounds{Minutes: "cpu=100"}}, wanted: 40 * time.Minute, want: 40 * time.Minute},
		"for ever":           {limits: core.Limits{Group: core.Bounds{Minutes: "cpu=100"}}, wanted: core.Unlimited, want: 50 * time.Minute},
		"an allowance":       {allowance: 61 * time.Minute, wanted: time.Hour, want: 30 * time.Minute},
		"a larger allowance": {allowance: 9 * time.Hour, wanted: time.Hour + time.Second, want: time.Hour + time.Second},
	} {
		s := newSite(t, 1)
		if test.allowance > 0 {
			s.allow(test.allowance)
		}
		s.Submit(physics, sitetest.CPUs(2), terms(core.Terms{MinTime: 10 * time.Minute}))
		s.limit(test.limits)
		c := s.update()[0]
		sitetest.Equal(t, name+": as offered", c.TimeLimit, 600)
		usage := slices.Clone(s.Queue.Limits.Usage)
		usage.Add(c.Takes)
		sitetest.Equal(t, name, s.Queue.ExtendTime(c.Request, new(sitetest.StartOn(1, "n1")), test.wanted, usage), test.want)
		for _, take := range c.Takes {
			sitetest.Equal(t, name+": usage", usage[take.Number], take.Amount*uint64(test.want/(10*time.Minute)))
		}
	}
}

func TestUnequalSharesStayWithinALimitOnNodes(t *testing.T) {
	for name, test := range map[string]struct {
		limits core.Limits
		most   uint32
	}{
		"none":     {most: 4},
		"per job":  {limits: core.Limits{PerJob: core.Bounds{Nodes: bound(3)}}, most: 3},
		"per user": {limits: core.Limits{PerUser: core.Bounds{Nodes: bound(2)}}, most: 2},
		"on CPUs":  {limits: core.Limits{PerUser: core.Bounds{CPUs: bound(6)}}, most: 4},
	} {
		s := newSite(t, 4)
		s.given.Splits = true
		s.limit(test.limits)
		s.Submit(tasks(6, 6))
		s.Submit()
		jobs := s.update()
		sitetest.Equal(t, name, []any{jobs[0].Nodes, jobs[0].Split.MaxNodes, jobs[1].Split == nil}, []any{uint32(2), test.most, true})
	}
}

func TestWholeCoresCountAgainstALimitOnCPUs(t *testing.T) {
	s := newSite(t, 1)
	s.Apply(core.RegisterNode{Name: "smt", Agent: "smt", Capacity: core.Resources{CPUs: 8}, Labels: map[string]string{core.LabelThreads: "4"}})
	s.Specify(func(spec *core.ClusterSpec) { spec.Jobs.WholeCores = new(true) })
	s.limit(core.Limits{PerUser: core.Bounds{CPUs: bound(5)}})
	s.Submit(terms(core.Terms{NodeList: "smt"}), sitetest.Array("1-3"))
	sitetest.Equal(t, "CPUs", s.offers("1@smt")[0].Takes[0].Amount, 4)
}

func TestExclusiveJobGetsOnlyTheNodesWithinItsLimit(t *testing.T) {
	s := newSite(t, 1)
	s.Register("n2", core.Resources{CPUs: 8})
	s.limit(core.Limits{PerUser: core.Bounds{CPUs: bound(6)}})
	s.Submit(exclusive)
	sitetest.Equal(t, "its reason", s.offers("1@n1")[0].Narrowed.Reason, "QOSMaxCpuPerUserLimit")
	running := s.Run("n2", sitetest.CPUs(3))
	s.offers("")
	s.explains("1 QOSMaxCpuPerUserLimit")
	s.Finish(running)
	s.offers("1@n1")
}

func TestExclusiveJobDrawsOnItsAllowancesForWholeNodes(t *testing.T) {
	s := newSite(t, 0)
	s.Register("n1", core.Resources{CPUs: 4, MemoryMiB: 400, Gres: "gpu:2"})
	s.Submit(exclusive)
	s.Submit(func(spec *core.JobSpec) { spec.MemoryMiB, spec.Gres = 10, "gpu:1" })
	var sizes [][]uint64
	for _, c := range s.update() {
		size := s.Queue.charged(c.Request)
		sizes = append(sizes, []uint64{size.CPUs, size.MemoryMiB, uint64(size.Gres.Count("gpu"))})
	}
	sitetest.Equal(t, "CPUs, memory and GPUs", sizes, [][]uint64{{4, 400, 2}, {1, 10, 1}})
}

func TestRoundingUpChargesEachNodeTheLargestShare(t *testing.T) {
	for name, test := range map[string]struct {
		threads int
		want    uint64
	}{
		"single threads": {threads: 1, want: 5},
		"whole cores":    {threads: 2, want: 6},
	} {
		s := newSite(t, 0)
		s.threaded("n1", test.threads)
		s.threaded("n2", test.threads)
		s.limit(core.Limits{PerUser: core.Bounds{CPUs: bound(99)}})
		s.Submit(sitetest.Wide(2), tasks(5, 2))
		sitetest.Equal(t, name, amounts(s.update()[0].Takes), []uint64{test.want})
	}
}

func TestUncountedMemoryTakesNothingOfALimit(t *testing.T) {
	s := newSite(t, 1)
	s.Specify(func(spec *core.ClusterSpec) { spec.Jobs.CountMemory = new(false) })
	s.limit(core.Limits{PerUser: core.Bounds{MemoryMiB: new(uint64(300))}})
	s.Submit(func(spec *core.JobSpec) { spec.MemoryMiB = 200 }, sitetest.Array("1-3"))
	s.offers("1x3@n1")
}

func TestJobMayBePreemptedOnlyAfterItsShortestRun(t *testing.T) {
	s := newSite(t, 1)
	rules := core.JobRules{MinRunTime: core.Duration(time.Minute)}
	s.Partitions(
		core.Partition{Name: "main", Preempt: core.PreemptCancel, PreemptPeers: true, Jobs: rules},
		core.Partition{Name: "high", Tier: 2},
	)
	job, limits := s.Job(s.Run("n1")), &s.Queue.Limits
	s.update()
	level, until := limits.RunningLevel(job)
	sitetest.Equal(t, "its level", []any{level.Preempt, until}, []any{"", epoch.Add(time.Minute)})
	sitetest.Equal(t, "at first", []any{limits.MayBePreempted(job), limits.VictimGroup(job)}, []any{false, uint32(0)})
	s.Now = until
	s.update()
	peers := limits.Rules.PeerGroup("main")
	sitetest.Equal(t, "then", []any{limits.MayBePreempted(job), limits.VictimGroup(job)}, []any{true, peers})
}

func TestAllJobsHaveOneLevelIfNoneMayBePreempted(t *testing.T) {
	s := newSite(t, 1)
	s.Specify(func(spec *core.ClusterSpec) { spec.QOS = []core.QOS{{Name: "gold"}} })
	job := s.Job(s.Run("n1", func(spec *core.JobSpec) { spec.QOS = "gold" }))
	s.Partitions(core.Partition{Name: "main", Tier: 2})
	s.update()
	running, _ := s.Queue.Limits.RunningLevel(job)
	sitetest.Equal(t, "levels", []cluster.Level{s.Queue.Limits.Level(job.Spec), running}, []cluster.Level{{}, {}})
}

func TestQueueChangesWithTheUsageOfALimit(t *testing.T) {
	s := newSite(t, 1)
	s.limit(core.Limits{Group: core.Bounds{Minutes: "cpu=180"}, PerUser: core.Bounds{CPUs: bound(9)}})
	s.Specify(func(spec *core.ClusterSpec) { spec.Licenses = "a:9" })
	s.Run("n1")
	s.Submit(sitetest.Array("1-9"), needs("a:1"), sitetest.Lasts(10*time.Minute))
	s.update()
	s.update()
	sitetest.Equal(t, "is unchanged at once", s.Queue.Unchanged, true)
	s.Now = epoch.Add(time.Minute)
	s.update()
	sitetest.Equal(t, "is unchanged a minute later", s.Queue.Unchanged, false)
}
