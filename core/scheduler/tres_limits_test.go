package scheduler_test

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
)

// limitedSite has two nodes of 16 CPUs and 4 GPUs, and a QOS, an account and a membership that all jobs have. Jobs over
// a limit wait.
func limitedSite(t *testing.T, change func(s *core.ClusterSpec, qos, account, member *core.Limits)) *cluster {
	node := core.Resources{CPUs: 16, MemoryMiB: 64 << 10, Gres: "gpu:a100:4"}
	c := newCluster(t, node, node)
	c.specify(func(s *core.ClusterSpec) {
		s.Licenses, s.Jobs.DenyOnLimit = "matlab:10", new(false)
		s.QOS, s.Accounts = []core.QOS{{Name: "q"}}, []core.Account{{Name: "lab", DefaultQOS: "q"}}
		s.Users = []core.User{{Name: "ada", Accounts: []core.Membership{{Account: "lab"}}}}
		change(s, &s.QOS[0].Limits, &s.Accounts[0].Limits, &s.Users[0].Accounts[0].Limits)
	})
	return c
}

// submission returns the refusal of a job of 8 CPUs for an hour, or nil.
func (c *cluster) submission(edit func(*core.JobSpec)) error {
	spec := core.JobSpec{Name: "job", User: "ada", Nodes: 1, Tasks: 1, CPUsPerTask: 8, TimeLimit: time.Hour}
	edit(&spec)
	_, err := c.apply(core.SubmitJobs{
		RequestKey: "in-" + spec.QOS, Jobs: []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}},
	})
	return err
}

func withEverything(s *core.JobSpec) {
	s.MemoryMiB, s.Gres, s.Terms = 1024, "gpu:2", &core.Terms{Licenses: "matlab:2"}
}

func TestEachLimitHasSlurmsReason(t *testing.T) {
	type limits = core.Limits
	type bounds = core.Bounds
	for _, test := range []struct {
		reason               core.Reason
		running              int // of two jobs
		qos, account, member limits
	}{
		{reason: "AssocGrpCPURunMinutesLimit", running: 1, account: limits{Group: bounds{Minutes: "cpu=600"}}},
		{reason: "AssocGrpCPURunMinutesLimit", member: limits{Group: bounds{Minutes: "cpu=0"}}},
		{reason: "AssocGrpMemRunMinutes", running: 1, account: limits{Group: bounds{Minutes: "mem=61440"}}},
		{reason: "QOSGrpGRESRunMinutes", running: 1, qos: limits{Group: bounds{Minutes: "gres/gpu:a100=200"}}},
		{reason: "MaxBillingRunMinsPerUser", running: 1, qos: limits{PerUser: bounds{Minutes: "billing=480"}}},
		{reason: "MaxLicenseRunMinsPerAccount", running: 1, qos: limits{PerAccount: bounds{Minutes: "license/matlab=239"}}},
		{reason: "QOSMaxCpuMinutesPerJobLimit", qos: limits{PerJob: bounds{Minutes: "cpu=479"}}},
		{reason: "AssocMaxNodeMinutesPerJob", account: limits{Max: bounds{Minutes: "node=59"}}},
		{reason: "AssocMaxCpuPerNode", account: limits{Max: bounds{PerNode: "cpu=4"}}},
		{reason: "QOSMaxGRESPerNode", qos: limits{PerJob: bounds{PerNode: "gres/gpu:a100=1"}}},
		{reason: "AssocGrpBilling", running: 1, account: limits{Group: bounds{TRES: "billing=15"}}},
		{reason: "QOSMaxLicensePerUser", running: 1, qos: limits{PerUser: bounds{TRES: "license/matlab=3"}}},
		{reason: "QOSMinBilling", qos: limits{MinPerJob: bounds{TRES: "billing=9"}}},
		{reason: "AssocGrpGRES", account: limits{Group: bounds{TRES: "gres/gpu:a100=0"}}},
		{reason: "AssocMaxJobsLimit", member: limits{Max: bounds{Jobs: bound(0)}}},
		{reason: "QOSMaxWallDurationPerJobLimit", qos: limits{PerJob: bounds{Wall: core.Duration(time.Minute)}}},
	} {
		t.Run(string(test.reason), func(t *testing.T) {
			c := limitedSite(t, func(_ *core.ClusterSpec, qos, account, member *limits) {
				*qos, *account, *member = test.qos, test.account, test.member
			})
			jobs := []core.JobID{c.submit(8, withEverything), c.submit(8, withEverything)}
			if started := c.cycle().Started + c.cycle().Started; started != test.running {
				t.Errorf("%d jobs started, want %d", started, test.running)
			}
			c.waitsFor(jobs[1], test.reason, "")
			c.specify(func(s *core.ClusterSpec) {
				s.QOS, s.Accounts = []core.QOS{{Name: "q"}}, []core.Account{{Name: "lab"}}
				s.Users = []core.User{{Name: "ada", Accounts: []core.Membership{{Account: "lab"}}}}
			})
			if c.cycle(); c.job(jobs[1]).State != core.JobRunning {
				t.Error("the job does not start without the limit")
			}
		})
	}
}

func TestRunMinutesCountTheTimeThatIsLeft(t *testing.T) {
	c := limitedSite(t, func(_ *core.ClusterSpec, _, account, _ *core.Limits) { account.Group.Minutes = "cpu=600" })
	first, second := c.submit(8), c.submit(8)
	s := c.scheduler(scheduler.Config{}, newPolicy("honest@1.0.0", firstFit), newPolicy("fallback@1.0.0", firstFit))
	for i, step := range []struct {
		after   time.Duration
		started int
		used    uint64
	}{{0, 1, 480}, {44 * time.Minute, 0, 128}, {65 * time.Second, 1, 600}} {
		c.pass(step.after)
		if step.started == 0 {
			plan := core.Plan{Starts: []core.Start{{Job: second, Nodes: []string{"n2"}}}}
			if planned := c.must(core.ApplyPlan{Plan: plan}).(core.Planned); len(planned.Started) > 0 {
				t.Fatal("the state accepts a start beyond the limit")
			}
		}
		out, err := s.Cycle(t.Context())
		limit := c.store.View().LimitsAt(c.clock())[0]
		if err != nil || out.Started != step.started || out.Refused > 0 || limit.Used != step.used || limit.Most != 600 {
			t.Fatalf("step %d: got %+v, %v and %d of %d minutes, want %+v", i, out, err, limit.Used, limit.Most, step)
		}
	}
	c.must(core.UpdateJobs{
		JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: second}}}, Running: true, By: "root",
		Changes: core.JobChanges{TimeLimit: new(time.Minute)},
	})
	c.end(first)
	if used := c.store.View().LimitsAt(c.clock())[0].Used; used != 8 {
		t.Errorf("%d minutes are used after a shorter time limit, want 8", used)
	}
}

func TestLimitsPerNodeCountTheNodesThatAJobGets(t *testing.T) {
	c := limitedSite(t, func(_ *core.ClusterSpec, qos, _, _ *core.Limits) { qos.PerJob.PerNode = "cpu=12" })
	tasks := func(n uint32) func(*core.JobSpec) { return func(s *core.JobSpec) { s.Tasks, s.MaxNodes = n, n } }
	packed, spread := c.submit(1, tasks(14)), c.submit(1, tasks(24))
	if out := c.cycle(); out.Refused > 0 || len(c.nodesOf(spread)) != 2 {
		t.Errorf("got %+v, want 24 tasks started on two nodes", out)
	}
	c.waitsFor(packed, "QOSMaxCpuPerNode", "at most cpu=12 per node, not 14")
}

func TestComponentsCountTogetherInMinutes(t *testing.T) {
	for _, denies := range []bool{false, true} {
		c := limitedSite(t, func(s *core.ClusterSpec, _, account, _ *core.Limits) {
			s.Jobs.DenyOnLimit, account.Group.Minutes = &denies, "cpu=600"
		})
		var jobs []core.Submission
		for offset := range uint32(2) {
			jobs = append(jobs, core.Submission{Payload: core.Payload{Argv: []string{"true"}}, Spec: core.JobSpec{
				Name: "job", User: "ada", Nodes: 1, Tasks: 1, CPUsPerTask: 8, TimeLimit: time.Hour, Terms: &core.Terms{HetOffset: offset, HetSize: 2},
			}})
		}
		if _, err := c.apply(core.SubmitJobs{RequestKey: "key", Jobs: jobs}); (err != nil) != denies {
			t.Fatalf("got %v, want a refusal: %v", err, denies)
		}
		plan := core.Plan{Starts: []core.Start{{Job: 1, Nodes: []string{"n1"}}, {Job: 2, Nodes: []string{"n2"}}}}
		if planned := c.must(core.ApplyPlan{Plan: plan}).(core.Planned); !denies && !strings.Contains(strings.Join(planned.Refused, ""), "600 cpu-minutes") {
			t.Errorf("got %+v, want both starts refused", planned)
		}
	}
}

func TestTimeMinGetsWhatTheLimitsLeave(t *testing.T) {
	c := limitedSite(t, func(_ *core.ClusterSpec, _, account, _ *core.Limits) { account.Group.Minutes = "cpu=600" })
	flexible := func(s *core.JobSpec) { s.Terms = &core.Terms{MinTime: 10 * time.Minute} }
	first, second := c.submit(8, flexible), c.submit(8, flexible)
	c.cycle()
	if a, b := c.job(first), c.job(second); b.State != core.JobRunning || a.Spec.TimeLimit != time.Hour || b.Spec.TimeLimit != 15*time.Minute {
		t.Errorf("the jobs have %v and %v, and the second is %v; want 1h and 15m", a.Spec.TimeLimit, b.Spec.TimeLimit, b.State)
	}
}

func TestDenyOnLimitDecidesBetweenRefusalAndWaiting(t *testing.T) {
	yes, no := new(true), new(false)
	for i, test := range []struct {
		key, qos, part      *bool
		refused, whenPaused bool
	}{
		{},
		{key: no},
		{qos: no},
		{key: yes, refused: true, whenPaused: true},
		{qos: yes, refused: true},
		{key: no, qos: no, part: yes, refused: true},
	} {
		for bounds, want := range map[core.Bounds]bool{{Minutes: "cpu=0"}: test.refused, {Jobs: bound(0)}: test.whenPaused} {
			c := limitedSite(t, func(s *core.ClusterSpec, _, account, _ *core.Limits) {
				s.Jobs.DenyOnLimit, account.Group = test.key, bounds
				s.QOS = []core.QOS{{Name: "q", DenyOnLimit: test.qos}, {Name: "part", DenyOnLimit: test.part}}
				s.Partitions = []core.Partition{{Name: core.DefaultPartition, QOS: "part"}}
			})
			if err := c.submission(func(*core.JobSpec) {}); (core.KindOf(err) == core.Denied) != want || (err != nil) != want {
				t.Errorf("case %d with %+v: got %v, want a refusal: %v", i, bounds, err, want)
			}
		}
	}
}

func TestDefaultTimeLimitFitsTheMinutesOfAJob(t *testing.T) {
	c := limitedSite(t, func(s *core.ClusterSpec, qos, _, _ *core.Limits) {
		s.Jobs.DenyOnLimit, qos.PerJob.Minutes = new(true), "cpu=100"
	})
	id := c.submit(8, func(s *core.JobSpec) { s.TimeLimit = core.Unlimited })
	if got := c.job(id).Spec.TimeLimit; got != 12*time.Minute {
		t.Errorf("got %v, want 12m", got)
	}
}

func TestQOSFlagsLiftThePartitionsLimits(t *testing.T) {
	for i, test := range []struct {
		qos     core.QOS
		in      core.Partition
		nodes   uint32
		refused bool // with the flag, and not without
	}{
		{qos: core.QOS{IgnoresMaxTime: true}, in: core.Partition{MaxTime: core.Duration(time.Minute)}, nodes: 1},
		{qos: core.QOS{IgnoresMaxNodes: true}, in: core.Partition{MaxNodes: 1}, nodes: 2},
		{qos: core.QOS{IgnoresMinNodes: true}, in: core.Partition{MinNodes: 2}, nodes: 1},
		{qos: core.QOS{RequiresReservation: true}, nodes: 1, refused: true},
	} {
		c := limitedSite(t, func(s *core.ClusterSpec, _, _, _ *core.Limits) {
			test.qos.Name, test.in.Name = "flagged", core.DefaultPartition
			s.QOS, s.Partitions = append(s.QOS, test.qos), []core.Partition{test.in}
		})
		for qos, want := range map[string]bool{"flagged": test.refused, "q": !test.refused} {
			if err := c.submission(func(s *core.JobSpec) { s.QOS, s.Nodes, s.Tasks = qos, test.nodes, test.nodes }); (err != nil) != want {
				t.Errorf("case %d in QOS %s: got %v, want a refusal: %v", i, qos, err, want)
			}
		}
		if out := c.cycle(); out.Started != 1 {
			t.Errorf("case %d: %d jobs started, want 1", i, out.Started)
		}
	}
}

func TestBillingModeCombinesTheWeights(t *testing.T) {
	for mode, want := range map[string]uint64{"": 18, core.BillingMax: 8, core.BillingMaxPlusGres: 14} {
		c := limitedSite(t, func(s *core.ClusterSpec, _, _, _ *core.Limits) {
			s.Priority = core.PriorityRules{BillingMode: mode, Billing: core.Billing{CPU: 1000, GiB: 250, GPU: 3000}}
		})
		id := c.submit(4, func(s *core.JobSpec) { s.MemoryMiB, s.Gres = 32<<10, "gpu:2" })
		if c.cycle(); c.job(id).PlacedBy().Billing != want {
			t.Errorf("mode %q bills %d, want %d", mode, c.job(id).PlacedBy().Billing, want)
		}
	}
}

func TestAJobKeptOffIdleNodesHasTheLimitsReason(t *testing.T) {
	for reason, test := range map[core.Reason]struct {
		limits    core.Limits
		exclusive bool
	}{
		"QOSGrpNodeLimit":        {limits: core.Limits{Group: core.Bounds{Nodes: bound(1)}}},
		"QOSMaxNodePerUserLimit": {limits: core.Limits{PerUser: core.Bounds{Nodes: bound(1)}}},
		"QOSMaxCpuPerJobLimit":   {core.Limits{PerJob: core.Bounds{CPUs: bound(4)}}, true},
		"QOSMaxBillingPerJob":    {core.Limits{PerJob: core.Bounds{TRES: "billing=4"}}, true},
	} {
		c := newCluster(t, size(4, 1000), size(8, 1000))
		c.specify(func(s *core.ClusterSpec) { s.QOS = []core.QOS{{Name: "debug", Limits: test.limits}} })
		first := c.submit(4, debugQOS)
		c.cycle()
		second := c.submit(1, debugQOS, func(s *core.JobSpec) { s.Exclusive = test.exclusive })
		c.cycle()
		c.waitsFor(second, reason, "limit of")
		c.end(first)
		if c.cycle(); c.job(second).State != core.JobRunning {
			t.Errorf("%s: the job does not start on the freed node", reason)
		}
	}
}

func TestOnlySoManyJobsGainAge(t *testing.T) {
	c := limitedSite(t, func(s *core.ClusterSpec, _, account, member *core.Limits) {
		s.Priority = core.PriorityRules{Age: 100, MaxAge: core.Duration(100 * time.Minute)}
		account.Max.Accruing, member.Group.Jobs = bound(2), bound(0)
	})
	held := c.submit(1, func(s *core.JobSpec) { s.Hold = true })
	jobs := []core.JobID{c.submit(1), c.submit(1), c.submit(1), held}
	wantAges := func(want ...uint32) {
		t.Helper()
		c.cycle()
		c.pass(10 * time.Minute)
		for i, id := range jobs {
			if got := c.store.View().Priorities(c.clock()).Factors(c.job(id)).Age; got != want[i] {
				t.Errorf("job %d has the age %d, want %d", id, got, want[i])
			}
		}
	}
	wantAges(10, 10, 0, 0)
	c.must(core.ReleaseJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: held}}}, By: "root"})
	wantAges(20, 20, 0, 0)
	c.must(core.HoldJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: jobs[0]}}}, Hold: core.HeldByOperator, By: "root"})
	wantAges(0, 30, 10, 0)
}
