package scheduler_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
)

func by(user string, minutes int) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.User, s.TimeLimit = user, time.Duration(minutes)*time.Minute }
}

func reasonIf(applies bool) string {
	if applies {
		return "in use by others"
	}
	return ""
}

func countOnNodes(job *sdk.Job, _ *sdk.Cluster, add func(string, float64)) {
	for _, node := range job.Nodes {
		add(node, 1)
		add(node+"/"+job.User, 1)
	}
}

// oneUserPerNode is the same rule from the counts and from the running jobs, and a similar one from what is free.
var (
	oneUserPerNode = sdk.Rule{Count: countOnNodes, Exclude: func(job *sdk.Job, node *sdk.Node, c *sdk.Cluster) string {
		return reasonIf(c.Counts[node.Name] > c.Counts[node.Name+"/"+job.User])
	}}
	oneUserByRunning = sdk.Rule{Inputs: []string{abi.InputRunning}, Exclude: func(job *sdk.Job, node *sdk.Node, c *sdk.Cluster) string {
		return reasonIf(slices.ContainsFunc(c.Running, func(r sdk.Job) bool { return r.User != job.User && slices.Contains(r.Nodes, node.Name) }))
	}}
	bobWantsIdleNodes = sdk.Rule{Inputs: []string{abi.InputFree}, Exclude: func(job *sdk.Job, node *sdk.Node, _ *sdk.Cluster) string {
		return reasonIf(job.User == "bob" && node.Free.CPUs < node.CPUs)
	}}
	bobAvoidsAda = sdk.Rule{Count: countOnNodes, Exclude: func(job *sdk.Job, node *sdk.Node, c *sdk.Cluster) string {
		return reasonIf(job.User == "bob" && c.Counts[node.Name+"/ada"] > 0)
	}}
	oneUserAtATime = sdk.Rule{
		Count: func(job *sdk.Job, _ *sdk.Cluster, add func(string, float64)) {
			add("all", 1)
			add(job.User, 1)
		},
		Defer: func(job *sdk.Job, c *sdk.Cluster) string { return reasonIf(c.Counts["all"] > c.Counts[job.User]) },
	}
)

func newRuledCluster(t *testing.T, rule sdk.Rule, nodes int) (*cluster, *scheduler.Scheduler) {
	c := newCluster(t)
	c.store.Reach(wire.FeatureLevel)
	for i := range nodes {
		c.register(fmt.Sprint("n", i+1), size(4, 0))
	}
	return c, c.ruled(nativePolicy(sdk.Policy{}), ruleGate("rule", rule))
}

func TestWideJobKeepsItsReservationUnderATemporaryExclusion(t *testing.T) {
	for name, rule := range map[string]sdk.Rule{"counts": oneUserPerNode, "running": oneUserByRunning, "free": bobWantsIdleNodes} {
		t.Run(name, func(t *testing.T) {
			c, s := newRuledCluster(t, rule, 3)
			first := c.submit(1, by("ada", 2))
			c.cycles(s, 1)
			wide, long, short := c.submit(1, by("bob", 30), onNodes(3)), c.submit(1, by("cy", 600)), c.submit(1, by("cy", 1))
			flexible := c.submit(1, by("dan", 600), withTerms(core.Terms{MinTime: time.Minute}))
			c.cycles(s, 2)
			c.wants(long, core.JobPending)
			c.wants(short, core.JobRunning)
			if limit := c.job(flexible).Spec.TimeLimit; c.job(flexible).State != core.JobRunning || limit != 2*time.Minute {
				t.Errorf("the job with --time-min is %s, with a limit of %v", c.job(flexible).State, limit)
			}
			for id, after := range map[core.JobID]time.Duration{wide: 2 * time.Minute, long: 32 * time.Minute} {
				if at := expectedStart(s, id); !at.Equal(start.Add(after)) {
					t.Errorf("job %d is expected at %v, want after %v", id, at, after)
				}
			}

			for _, id := range []core.JobID{first, short, flexible} {
				c.end(id)
			}
			c.cycles(s, 1)
			c.wants(wide, core.JobRunning)
		})
	}
}

func TestReservationIsMadeInThePassThatCausesTheExclusion(t *testing.T) {
	c, s := newRuledCluster(t, oneUserPerNode, 3)
	first, wide, long := c.submit(1, by("ada", 2)), c.submit(1, by("bob", 30), onNodes(3)), c.submit(1, by("cy", 600))
	c.cycles(s, 1)
	c.wants(first, core.JobRunning)
	c.wants(wide, core.JobPending)
	c.wants(long, core.JobPending)
	if expected := s.Expected(); len(expected) == 0 || expected[0].Job != wide || len(expected[0].Nodes) != 3 {
		t.Errorf("the reservations are %+v", expected)
	}
}

func TestHeterogeneousJobKeepsNodesForAllComponents(t *testing.T) {
	c, s := newRuledCluster(t, oneUserPerNode, 2)
	first := c.submit(1, by("ada", 2))
	c.cycles(s, 1)
	small := func(s *core.JobSpec) { s.User, s.CPUsPerTask = "bob", 1 }
	het, long := c.submitHet(small, small), c.submit(1, by("cy", 600))
	c.cycles(s, 2)
	c.wants(long, core.JobPending)
	c.end(first)
	c.cycles(s, 1)
	c.wantsAll(het, core.JobRunning)
}

func TestHeterogeneousJobBeyondItsQuotaBlocksNoOther(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0), size(4, 0))
	s, whole := c.withQuota(8), by("ada", 30)
	c.submit(1, by("bob", 60))
	c.cycles(s, 1)
	het, other := c.submitHet(whole, whole, whole), c.submit(1, by("bob", 600))
	c.cycles(s, 2)
	c.wants(other, core.JobRunning)
	c.waitsFor(het, core.ReasonPolicy, "over quota")
	if at := expectedStart(s, het); !at.IsZero() {
		t.Errorf("it is expected at %v", at)
	}
}

func TestJobsThatExcludeEachOtherAreExpectedInTurn(t *testing.T) {
	for name, rule := range map[string]sdk.Rule{"counts": oneUserPerNode, "running": oneUserByRunning} {
		c, s := newRuledCluster(t, rule, 2)
		c.submit(1, by("ada", 2))
		c.cycles(s, 1)
		var got []time.Duration
		first := c.submit(1, by("bob", 30), onNodes(2))
		c.submit(1, by("cy", 20), onNodes(2))
		c.submit(1, by("dan", 10), onNodes(2))
		c.cycles(s, 2)
		for id := range core.JobID(3) {
			got = append(got, expectedStart(s, first+id).Sub(start))
		}
		if want := []time.Duration{2 * time.Minute, 32 * time.Minute, 52 * time.Minute}; !slices.Equal(got, want) {
			t.Errorf("%s: expected after %v", name, got)
		}
	}
}

func TestOnlyTheVictimsThatCauseAnExclusionArePreempted(t *testing.T) {
	threeJobs := sdk.Rule{Count: countOnNodes, Exclude: func(_ *sdk.Job, node *sdk.Node, c *sdk.Cluster) string {
		return reasonIf(c.Counts[node.Name] >= 3)
	}}
	headroom := sdk.Rule{Inputs: []string{abi.InputFree}, Exclude: func(job *sdk.Job, node *sdk.Node, _ *sdk.Cluster) string {
		return reasonIf(uint64(node.Free.CPUs) <= job.CPUs)
	}}
	for name, test := range map[string]struct {
		rule      sdk.Rule
		cpus      uint32
		exclusive bool
		want      string
	}{
		"three jobs":  {rule: threeJobs, cpus: 1, want: "[1]"},
		"and room":    {rule: threeJobs, cpus: 3, want: "[1 2]"},
		"all of it":   {rule: threeJobs, cpus: 1, exclusive: true, want: "[1 2 3]"},
		"one CPU off": {rule: headroom, cpus: 1, want: "[1]"},
	} {
		test.rule.PreemptCost = costByName.PreemptCost
		c, s := newRuledCluster(t, test.rule, 1)
		urgent := withUrgentPartition(c, core.PreemptCancel)
		for _, cost := range []string{"2", "1", "3"} {
			c.occupy("n1", 1, named(cost))
		}
		job := c.submit(test.cpus, urgent, func(s *core.JobSpec) { s.Exclusive = test.exclusive })
		c.cycles(s, 3)
		if got := fmt.Sprint(c.preempted()); got != test.want {
			t.Errorf("%s: preempted %s", name, got)
		}
		for _, victim := range slices.Collect(c.store.View().Allocated()) {
			if victim.Exiting() {
				c.end(victim.ID)
			}
		}
		c.cycles(s, 1)
		c.wants(job, core.JobRunning)
	}
}

func TestJobUnderASharedCapIsNotOvertakenForEver(t *testing.T) {
	c, s := newRuledCluster(t, capOf(9), 3)
	first := c.submit(2, by("ada", 10))
	c.cycles(s, 1)
	wide := c.submit(4, by("bob", 30), onNodes(2))
	fits, long, short := c.submit(1, by("cy", 600)), c.submit(2, by("cy", 600)), c.submit(2, by("cy", 5))
	c.cycles(s, 2)
	c.wants(short, core.JobRunning)
	c.wants(fits, core.JobPending) // beside the running job, the cap leaves it no room with the wide one
	c.waitsFor(long, core.ReasonPriority, "")
	c.end(first)
	c.end(short)
	c.cycles(s, 1)
	c.wants(wide, core.JobRunning)
	c.wants(fits, core.JobRunning)
}

func capOf(cpus float64) sdk.Rule {
	return sdk.Rule{
		Count: func(job *sdk.Job, _ *sdk.Cluster, add func(string, float64)) { add("all", float64(job.CPUs)) },
		Defer: func(job *sdk.Job, c *sdk.Cluster) string { return reasonIf(c.Counts["all"]+float64(job.CPUs) > cpus) },
	}
}

func TestSharedCapIsNoQuotaOfTheOwnerWhoseJobsFillIt(t *testing.T) {
	lab := func(s *core.JobSpec) { s.Account = "lab" }
	for _, first := range []string{"ada", "bob"} {
		c, s := newRuledCluster(t, capOf(8), 3)
		c.submit(1, by(first, 10), lab)
		c.cycles(s, 1)
		c.submit(4, by("bob", 30), lab, onNodes(2))
		later := c.submit(1, by("cy", 600), lab)
		c.cycles(s, 2)
		c.waitsFor(later, core.ReasonPriority, "")
	}
}

func TestShortestTimeLimitIsNotExtendedPastAJobThatACapOrALicenseKeepsWaiting(t *testing.T) {
	for name, test := range map[string]struct {
		cap      float64
		licenses core.Gres
		want     []time.Duration
	}{
		"a cap":               {cap: 8, licenses: "a:99", want: []time.Duration{10 * time.Minute, 10 * time.Minute}},
		"a license":           {cap: 99, licenses: "a:8", want: []time.Duration{10 * time.Minute, 10 * time.Minute}},
		"a license with room": {cap: 99, licenses: "a:9", want: []time.Duration{10 * time.Hour, 10 * time.Minute}},
	} {
		c, s := newRuledCluster(t, capOf(test.cap), 4)
		c.specify(func(spec *core.ClusterSpec) { spec.Licenses = test.licenses })
		needs := func(licenses core.Gres, shortest time.Duration) func(*core.JobSpec) {
			return func(s *core.JobSpec) { s.Terms = &core.Terms{Licenses: licenses, MinTime: shortest} }
		}
		c.submit(4, by("ada", 10), needs("a:4", 0))
		c.cycles(s, 1)
		c.submit(4, by("bob", 30), onNodes(2), needs("a:8", 0))
		later := []core.JobID{c.submit(1, by("cy", 600), needs("a:1", time.Minute)), c.submit(1, by("cy", 600), needs("a:1", time.Minute))}
		c.cycles(s, 2)
		for i, id := range later {
			c.wants(id, core.JobRunning)
			if got := c.job(id).Spec.TimeLimit; got != test.want[i] {
				t.Errorf("%s: job %d has the time limit %v, want %v", name, id, got, test.want[i])
			}
		}
	}
}

func TestPermanentExclusionKeepsNoNodes(t *testing.T) {
	c, s := newRuledCluster(t, sdk.Rule{Count: countOnNodes, Exclude: excluding("n1")}, 3)
	c.submit(1, by("ada", 2))
	c.cycles(s, 1)
	wide, long := c.submit(1, by("bob", 30), onNodes(3)), c.submit(4, by("cy", 600))
	c.cycles(s, 2)
	c.wants(long, core.JobRunning)
	if at := expectedStart(s, wide); !at.IsZero() {
		t.Errorf("the job that can never start is expected at %v", at)
	}
}

func TestReservationIsForTheFirstEndThatLiftsTheExclusion(t *testing.T) {
	c, s := newRuledCluster(t, oneUserPerNode, 3)
	for _, minutes := range []int{600, 5, 20} {
		c.submit(1, by(fmt.Sprint("user", minutes), minutes))
	}
	c.cycles(s, 1)
	c.submit(1, by("bob", 900), func(s *core.JobSpec) { s.Terms = &core.Terms{NodeList: "n2"} }) // not its own user's node
	wide := c.submit(1, by("cy", 30), onNodes(2))
	c.cycles(s, 2)
	if at := expectedStart(s, wide); !at.Equal(start.Add(600 * time.Minute)) {
		t.Errorf("expected at %v: %+v", at, s.Expected())
	}
	if at := expectedStart(s, wide-1); !at.Equal(start.Add(5 * time.Minute)) {
		t.Errorf("the first job is expected at %v: %+v", at, s.Expected())
	}
}

func TestUnsubmittedJobIsForeseenAfterItsExclusion(t *testing.T) {
	c, s := newRuledCluster(t, oneUserPerNode, 2)
	c.occupy("n1", 1, by("ada", 10))
	c.occupy("n2", 1, by("cy", 20))
	c.cycles(s, 1)
	job := &core.Job{ID: 99, State: core.JobPending, Spec: &core.JobSpec{User: "bob", Partition: "main", Nodes: 1, Tasks: 1, CPUsPerTask: 1}}
	if got := s.Foresee(job).Expected; !got.At.Equal(start.Add(10*time.Minute)) || !slices.Equal(got.Nodes, []string{"n1"}) {
		t.Errorf("got %+v", got)
	}
}

func withUrgentPartition(c *cluster, mode string) func(*core.JobSpec) {
	c.must(core.ReplaceSpec{Spec: core.ClusterSpec{Partitions: []core.Partition{
		{Name: core.DefaultPartition, Default: true, Preempt: mode}, {Name: "top", Tier: 1},
	}}})
	return func(s *core.JobSpec) { s.Partition = "top" }
}

func TestJobPreemptsThoseThatCauseItsExclusion(t *testing.T) {
	c, s := newRuledCluster(t, oneUserPerNode, 3)
	urgent := withUrgentPartition(c, core.PreemptCancel)
	safe := c.submit(1, by("cy", 600), urgent)
	c.submit(1, by("ada", 600), array("1-2"))
	victim := c.submit(1, by("dan", 600))
	c.cycles(s, 2)
	job := c.submit(1, by("bob", 30), urgent)
	c.cycles(s, 3)
	if got := c.store.View().Counts().Of(core.JobCompleting); got != 1 {
		t.Fatalf("%d jobs are preempted\n%s", got, c.describe())
	}
	c.wants(victim, core.JobCompleting)
	later := c.submit(1, by("dan", 600))
	c.cycles(s, 1)
	c.end(victim)
	c.cycles(s, 1)
	c.wants(job, core.JobRunning)
	c.wants(safe, core.JobRunning)
	c.wants(later, core.JobPending)
	if cpus := c.job(job).Placements[0].CPUs; cpus != 1 {
		t.Errorf("the job has %d CPUs", cpus)
	}
}

func TestNoJobIsPreemptedInVain(t *testing.T) {
	oneUserInAll := sdk.Rule{Count: oneUserAtATime.Count, Exclude: func(job *sdk.Job, _ *sdk.Node, c *sdk.Cluster) string {
		return oneUserAtATime.Defer(job, c)
	}}
	for name, test := range map[string]struct {
		rule sdk.Rule
		mode string
	}{
		"a suspended job still counts":   {rule: oneUserPerNode, mode: core.PreemptSuspend},
		"a job on another node excludes": {rule: oneUserInAll, mode: core.PreemptCancel},
	} {
		c, s := newRuledCluster(t, test.rule, 2)
		urgent := withUrgentPartition(c, test.mode)
		c.submit(3, by("ada", 60), array("1-2"))
		c.cycles(s, 2)
		job := c.submit(1, by("bob", 30), urgent)
		c.cycles(s, 3)
		if running := c.store.View().Counts().Of(core.JobRunning); running != 2 || !expectedStart(s, job).Equal(start.Add(time.Hour)) {
			t.Errorf("%s: expected at %v\n%s", name, expectedStart(s, job), c.describe())
		}
	}
}

// workload is seeded jobs of three users, which end before their limits.
type workload struct {
	*site
	runTimes map[core.JobID]time.Duration
}

func newWorkload(t *testing.T, seed uint64) *workload {
	w := &workload{site: &site{cluster: newCluster(t), random: rand.New(rand.NewPCG(seed, 9)), known: map[string]bool{}}}
	w.runTimes = map[core.JobID]time.Duration{}
	w.store.Reach(wire.FeatureLevel)
	for i := range 4 {
		w.register(fmt.Sprint("n", i+1), size(4, 0))
	}
	return w
}

func (w *workload) add(user string, nodes, cpus uint32) core.JobID {
	minutes := 10 + 10*w.random.IntN(9)
	id := w.submit(cpus, by(user, minutes), onNodes(nodes))
	w.runTimes[id] = time.Duration(1+w.random.IntN(minutes)) * time.Minute
	return id
}

func (w *workload) addHeterogeneous(user string) {
	component := func(s *core.JobSpec) { s.User, s.Nodes, s.Tasks, s.CPUsPerTask = user, 2, 2, 1 }
	leader := w.submitHet(component, component)
	w.runTimes[leader], w.runTimes[leader+1] = 20*time.Minute, 20*time.Minute
}

func (w *workload) anyUser() string { return []string{"ada", "bob", "cy"}[w.random.IntN(3)] }

func (w *workload) run(s *scheduler.Scheduler) {
	w.step(s)
	w.now = w.now.Add(5 * time.Minute)
	for _, job := range slices.Collect(w.store.View().Allocated()) {
		if !job.StartedAt.Add(w.runTimes[job.ID]).After(w.now) {
			w.end(job.ID)
		}
	}
}

// compareQuotas returns how the starts under a rule's quota differ from those under the same limit of the specification.
func compareQuotas(t *testing.T, seed uint64, policy func() scheduler.Policy) string {
	limited, ruled := newWorkload(t, seed), newWorkload(t, seed)
	limited.must(core.ReplaceSpec{Spec: core.ClusterSpec{
		Partitions: []core.Partition{{Name: core.DefaultPartition, Default: true, QOS: "quota"}},
		QOS:        []core.QOS{{Name: "quota", Limits: core.Limits{PerUser: core.Bounds{CPUs: bound(8)}}}},
	}})
	for w, s := range map[*workload]*scheduler.Scheduler{limited: limited.ruled(policy()), ruled: ruled.ruled(policy(), quotaGate(8))} {
		for step := 0; step < 150 && len(w.starts) < 40; step++ {
			for i := 0; i < 2 && step < 20; i++ {
				w.add(w.anyUser(), 1+w.random.Uint32N(2), 1+w.random.Uint32N(4))
			}
			w.run(s)
		}
	}
	if len(ruled.starts) != 40 {
		t.Errorf("seed %d: %d jobs have started", seed, len(ruled.starts))
	}
	return cmp.Diff(limited.starts, ruled.starts)
}

// A short job may use up the quota of a reserved one. Under a limit, the rest of that plan still keeps the reservation,
// whereas a rule's review may cause a new plan. With one start in each plan there is no such difference.
func TestQuotaAsARuleEqualsTheLimitOfTheSpecification(t *testing.T) {
	testenv.Slow(t)
	whole := func() scheduler.Policy { return nativePolicy(sdk.Policy{}) }
	single := func() scheduler.Policy {
		return &reader{newPolicy("single@1", func(input *abi.Picture) (*abi.Plan, error) {
			plan := sdk.Policy{}.Run(input)
			if first := slices.IndexFunc(plan.Proposals, func(p abi.Proposal) bool { return p.Kind == abi.Start }); first >= 0 {
				plan.Proposals = plan.Proposals[:first+1]
			}
			return plan, nil
		}), sdk.Policy{}.AllInputs()}
	}
	differing := uint64(0)
	forEachSite(t, func(t *testing.T, seed uint64) {
		if diff := compareQuotas(t, seed, single); diff != "" {
			t.Error(diff)
		}
		if compareQuotas(t, seed, whole) != "" {
			differing++
		}
	})
	if differing > *ruleSeeds/8 {
		t.Errorf("with whole plans, %d of %d workloads differ", differing, *ruleSeeds)
	}
}

func TestNoJobStarvesUnderARuleThatDependsOnRunningJobs(t *testing.T) {
	testenv.Slow(t)
	for name, rule := range map[string]sdk.Rule{
		"one user on a node": oneUserPerNode, "by the running jobs": oneUserByRunning, "by what is free": bobWantsIdleNodes,
		"one-sided": bobAvoidsAda, "one user at a time": oneUserAtATime,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range *ruleSeeds / 8 {
				w := newWorkload(t, seed)
				s := w.ruled(nativePolicy(sdk.Policy{}), ruleGate("rule", rule))
				// Once a job is the oldest, the jobs that run end within 90 minutes, and no later one may delay it.
				oldest, since := core.JobID(0), w.now
				for range 150 {
					if w.store.View().Counts().Of(core.JobPending) < 8 {
						w.add("ada", 1, 1)
						w.add(w.anyUser(), 1+w.random.Uint32N(4), 1+w.random.Uint32N(2))
						if w.random.IntN(4) == 0 {
							w.addHeterogeneous(w.anyUser())
						}
					}
					w.run(s)
					for job := range w.store.View().Pending() {
						if job.ID != oldest {
							oldest, since = job.ID, w.now
						}
						if w.now.Sub(since) > 95*time.Minute {
							t.Fatalf("seed %d: job %d has been the oldest since %v\n%s", seed, oldest, since, w.describe())
						}
						break
					}
				}
			}
		})
	}
}
