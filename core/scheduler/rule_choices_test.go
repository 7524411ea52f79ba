package scheduler_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func excluding(nodes ...string) func(*sdk.Job, *sdk.Node, *sdk.Cluster) string {
	return func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) string {
		if slices.Contains(nodes, node.Name) {
			return "private"
		}
		return ""
	}
}

func withTerms(terms core.Terms) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.Terms = &terms }
}

func TestScoresOrderExactly(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	c := newCluster(t, size(1, 0))
	c.occupy("n1", 1)
	scores := map[core.JobID]float64{}
	s := c.ruled(nativePolicy(sdk.Policy{}), scoreBy(func(job *sdk.Job) float64 { return scores[core.JobID(job.ID)] }))
	for i := range 150 {
		choices := []float64{math.Inf(1), math.Inf(-1), -1.8e12 - float64(random.IntN(99)), 1 + 1e-9*float64(i), 1 - random.Float64()*1e-12, 0}
		scores[c.submit(1)] = choices[random.IntN(len(choices))]
		c.cycles(s, 1)
		shown := c.shownOrder(s)
		for at := 1; at < len(shown); at++ {
			a, b := shown[at-1], shown[at]
			if scores[a] < scores[b] || scores[a] == scores[b] && a > b {
				t.Fatalf("job %d with the score %v is ahead of job %d with %v", a, scores[a], b, scores[b])
			}
		}
	}
}

func TestPartitionIsChosenAgainAfterTheRule(t *testing.T) {
	rules := map[string]sdk.Rule{
		"defers":            {Defer: func(job *sdk.Job, _ *sdk.Cluster) string { return map[string]string{"pa": "closed"}[job.Partition] }},
		"excludes":          {Exclude: excluding("n1", "n2")},
		"leaves busy nodes": {Exclude: excluding("n1")},
	}
	for name, rule := range rules {
		for _, inputs := range [][]string{nil, {abi.InputRunning}} {
			for _, policy := range []*reader{nativePolicy(sdk.Policy{}), releasedPolicy(sdk.Policy{})} {
				t.Run(name, func(t *testing.T) {
					c := newCluster(t, size(1, 0), size(1, 0), size(1, 0))
					c.occupy("n2", 1)
					c.must(core.ReplaceSpec{Spec: core.ClusterSpec{Partitions: []core.Partition{
						{Name: core.DefaultPartition, Default: true}, {Name: "pa", Nodes: "n[1-2]"}, {Name: "pb", Nodes: "n3"},
					}}})
					id := c.submit(1, withTerms(core.Terms{Partitions: "pa,pb"}), func(s *core.JobSpec) { s.Partition = "pa" })
					rule.Inputs = inputs
					s := c.ruled(policy, ruleGate("site", rule))
					if e := s.Foresee(c.job(id)); e.Expected.Partition != "pb" {
						t.Errorf("the job is expected at %+v", e.Expected)
					}
					c.cycles(s, 1)
					c.onNodes(id, "n3")
				})
			}
		}
	}
}

func TestNodesAreChosenAgainAfterTheRule(t *testing.T) {
	for name, test := range map[string]struct {
		edit func(*core.JobSpec)
		want []string
	}{
		"node count": {func(s *core.JobSpec) { s.Tasks, s.MaxNodes = 4, 4 }, []string{"n2", "n3"}},
		"preference": {withTerms(core.Terms{Prefer: "big"}), []string{"n2"}},
		"contiguous": {func(s *core.JobSpec) { s.Nodes, s.Tasks, s.Terms = 2, 2, &core.Terms{Contiguous: true} }, []string{"n2", "n3"}},
	} {
		for _, policy := range []*reader{nativePolicy(sdk.Policy{}), releasedPolicy(sdk.Policy{})} {
			t.Run(name, func(t *testing.T) {
				c := newCluster(t, size(4, 0), size(2, 0), size(2, 0))
				c.must(core.RegisterNode{Name: "n1", Agent: "a", Capacity: size(4, 0), Labels: map[string]string{"big": ""}})
				id := c.submit(1, test.edit)
				c.cycles(c.ruled(policy, ruleGate("site", sdk.Rule{Exclude: excluding("n1")})), 1)
				c.onNodes(id, test.want...)
			})
		}
	}
}

func countCPUs(job *sdk.Job, _ *sdk.Cluster, add func(string, float64)) {
	add(job.User, float64(job.CPUs))
}

func (c *cluster) runningOf() map[string]int {
	running := map[string]int{}
	for job := range c.store.View().Allocated() {
		running[job.Spec.User]++
	}
	return running
}

func TestQuotaFollowsTheStartsOfOneCycle(t *testing.T) {
	quota := ruleGate("quota", sdk.Rule{Count: countCPUs, Defer: func(job *sdk.Job, c *sdk.Cluster) string {
		if c.Counts[job.User]+float64(job.CPUs) > 6 {
			return "over quota"
		}
		return ""
	}})
	c := newCluster(t, size(4, 0), size(16, 0))
	c.submit(2, array("1-9"))
	whole := c.submit(1, otherUser, func(s *core.JobSpec) { s.Exclusive = true })
	c.submit(1, otherUser, array("1-9"))
	s := c.ruled(nativePolicy(sdk.Policy{}), quota)
	c.cycles(s, 1)
	used := map[string]uint32{}
	for job := range c.store.View().Allocated() {
		used[job.Spec.User] += job.Placements[0].CPUs
	}
	if used["bob"] != 6 || len(used) != 2 || used[c.job(1).Spec.User] != 6 {
		t.Errorf("the users have %v CPUs; the exclusive job is %v", used, c.job(whole).State)
	}
}

func TestShareFollowsTheStartsOfOneCycle(t *testing.T) {
	share := ruleGate("share", sdk.Rule{Count: countCPUs, Score: func(job *sdk.Job, c *sdk.Cluster) float64 { return 1 / (1 + c.Counts[job.User]) }})
	for _, cpus := range []uint32{4, 400} {
		c := newCluster(t, size(cpus, 0))
		c.submit(1, array("1-999"))
		c.submit(1, otherUser, array("1-999"))
		c.cycles(c.ruled(nativePolicy(sdk.Policy{}), share), 1)
		if got := c.runningOf(); got["bob"] != int(cpus)/2 || got[c.job(1).Spec.User] != int(cpus)/2 {
			t.Errorf("on %d CPUs, the users run %v jobs", cpus, got)
		}
	}
}

func TestRuleCountsEachRunningJobOnce(t *testing.T) {
	counted := 0
	rule := ruleGate("site", sdk.Rule{Count: func(*sdk.Job, *sdk.Cluster, func(string, float64)) { counted++ }, Defer: deferByName})
	c := newCluster(t, size(8, 0))
	for range 5 {
		c.occupy("n1", 1)
	}
	s := c.ruled(nativePolicy(sdk.Policy{}), rule)
	for range 3 {
		c.submit(1, named("later"))
		c.cycles(s, 1)
	}
	if counted != 5 {
		t.Errorf("five jobs were counted %d times", counted)
	}
}

func expectedStart(s *scheduler.Scheduler, id core.JobID) time.Time {
	for _, start := range s.Estimates() {
		if start.Job == id {
			return start.At
		}
	}
	return time.Time{}
}

func TestForecastCountsEachElementOrGivesNoTime(t *testing.T) {
	for indices, hours := range map[string]int{"1-100": 100, "1-2": 2, "1-100%1": 0, "1-5000": 0} {
		c := newCluster(t, size(1, 0), size(1, 0))
		c.submit(1, onNodes(2), lasts(time.Hour))
		s := c.ruled(nativePolicy(sdk.Policy{}))
		c.cycles(s, 1)
		first, last := c.submit(1, onNodes(2), lasts(time.Hour), array(indices)), c.submit(1)
		c.cycles(s, 2)
		begins, got := expectedStart(s, first), expectedStart(s, last)
		if begins.IsZero() || hours == 0 && !got.IsZero() || hours > 0 && got.Sub(begins) != time.Duration(hours)*time.Hour {
			t.Errorf("the array %s is expected at %v, and the job behind it at %v", indices, begins, got)
		}
	}
}

func TestUnplannedElementsConcernOnlyLaterJobsOnTheirNodes(t *testing.T) {
	on := func(node string) func(*core.JobSpec) { return terms(core.Terms{NodeList: node}) }
	for _, indices := range []string{"1-100%1", "1-5000"} {
		for _, elementRuns := range []bool{false, true} {
			c := newCluster(t, size(1, 0), size(1, 0))
			s, began := c.ruled(nativePolicy(sdk.Policy{})), c.clock()
			c.submit(1, on("n2"), lasts(time.Hour))
			var ahead core.JobID
			if !elementRuns {
				c.submit(1, on("n1"), lasts(time.Hour))
				ahead = c.submit(1, on("n1"), lasts(time.Hour))
			}
			c.submit(1, on("n1"), lasts(time.Hour), array(indices))
			behind, beside := c.submit(1, on("n1"), lasts(time.Hour)), c.submit(1, on("n2"), lasts(time.Hour))
			c.cycles(s, 3)
			inAnHour := func(id core.JobID) bool { return expectedStart(s, id).Sub(began).Round(time.Minute) == time.Hour }
			if !expectedStart(s, behind).IsZero() || !inAnHour(beside) || (ahead != 0 && !inAnHour(ahead)) {
				t.Errorf("with the array %s, of which one runs: %v, the forecast is %v", indices, elementRuns, s.Estimates())
			}
		}
	}
}

func TestArrayIsExpectedOnceAndWithItsFirstElement(t *testing.T) {
	c := newCluster(t, size(1, 0))
	s, began := c.ruled(nativePolicy(sdk.Policy{})), c.clock()
	c.submit(1, lasts(time.Hour))
	first, second := c.submit(1, lasts(time.Hour), array("1-3")), c.submit(1, lasts(time.Hour), array("1-2"))
	c.cycles(s, 2)
	hours := func(id core.JobID) float64 { return expectedStart(s, id).Sub(began).Round(time.Minute).Hours() }
	if got := s.Estimates(); len(got) != 2 || hours(first) != 1 || hours(second) != 4 {
		t.Errorf("the forecast is %v", got)
	}
}

func TestDeferralWithAnEndHasAnExpectedStart(t *testing.T) {
	c := newCluster(t, size(1, 0))
	evening := c.clock().Add(7 * time.Hour).Truncate(time.Second)
	s := c.ruled(nativePolicy(sdk.Policy{}), ruleGate("site", sdk.Rule{
		Defer: func(_ *sdk.Job, c *sdk.Cluster) string {
			if c.Now < evening.UnixMilli() {
				return "prime time"
			}
			return ""
		},
		Until: func(*sdk.Job, *sdk.Cluster) int64 { return evening.UnixMilli() },
	}))
	first, second := c.submit(1, lasts(time.Hour)), c.submit(1, lasts(time.Hour))
	c.cycles(s, 2)
	if a, b := expectedStart(s, first), expectedStart(s, second); !a.Equal(evening) || !b.Equal(evening.Add(time.Hour)) {
		t.Errorf("the jobs are expected at %v and %v, want from %v", a, b, evening)
	}
	if e := s.Foresee(c.job(first)); !e.Expected.At.Equal(evening) || e.Message != "site: prime time" {
		t.Errorf("a test submission gets %+v", e)
	}
}
