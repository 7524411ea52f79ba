package scheduler_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk"
)

// costByName panics for a name that is no number.
var costByName = sdk.Rule{PreemptCost: func(job *sdk.Job, _ *sdk.Cluster) float64 {
	cost, err := strconv.ParseFloat(job.Name, 64)
	if err != nil {
		panic("no number")
	}
	return cost
}}

func (c *cluster) preempted() (names []string) {
	for job := range c.store.View().Allocated() {
		if job.Exiting() {
			names = append(names, job.Spec.Name)
		}
	}
	slices.Sort(names)
	return names
}

func TestRuleChoosesTheCheapestVictims(t *testing.T) {
	type running struct {
		node, name string
		cpus       uint32
	}
	apart := []running{{"n1", "900", 4}, {"n2", "5", 4}, {"n3", "800", 4}, {"n4", "-7", 4}}
	tasks := func(s *core.JobSpec) { s.Tasks, s.MaxNodes = 7, 4 }
	for name, test := range map[string]struct {
		jobs []running
		cpus uint32
		edit func(*core.JobSpec)
		rule *sdk.Rule
		want string
	}{
		"without a rule":  {jobs: apart, cpus: 4, rule: &sdk.Rule{Defer: deferByName}, want: "[900]"},
		"among nodes":     {jobs: apart, cpus: 4, want: "[-7]"},
		"for two nodes":   {jobs: apart, cpus: 4, edit: onNodes(2), want: "[-7 5]"},
		"for an array":    {jobs: apart, cpus: 4, edit: array("1-3"), want: "[-7 5 800]"},
		"for whole nodes": {jobs: apart, cpus: 1, edit: func(s *core.JobSpec) { s.Exclusive = true }, want: "[-7]"},
		"unequal shares":  {jobs: apart, cpus: 1, edit: tasks, want: "[-7 5]"},
		"on one node":     {jobs: []running{{"n1", "2", 1}, {"n1", "1", 1}, {"n1", "3", 2}}, cpus: 1, want: "[1]"},
		"two cheap ones":  {jobs: []running{{"n1", "2", 1}, {"n1", "1", 1}, {"n1", "3", 2}}, cpus: 2, want: "[1 2]"},
		"no needless one": {jobs: []running{{"n1", "1", 1}, {"n1", "2", 2}, {"n1", "3", 1}}, cpus: 2, want: "[2]"},
		"an error is 0":   {jobs: []running{{"n1", "1", 4}, {"n2", "odd", 4}, {"n3", "2", 4}}, cpus: 4, want: "[odd]"},
	} {
		t.Run(name, func(t *testing.T) {
			rule := costByName
			if test.rule != nil {
				rule = *test.rule
			}
			c, s := newRuledCluster(t, rule, int(test.jobs[len(test.jobs)-1].node[1]-'0'))
			edits := []func(*core.JobSpec){withUrgentPartition(c, core.PreemptCancel)}
			for _, job := range test.jobs {
				c.occupy(job.node, job.cpus, named(job.name))
			}
			if test.edit != nil {
				edits = append(edits, test.edit)
			}
			c.submit(test.cpus, edits...)
			c.cycles(s, 3)
			if got := fmt.Sprint(c.preempted()); got != test.want {
				t.Errorf("preempted %s, want %s", got, test.want)
			}
			if failures := s.RuleFailures(); (len(failures) > 0) != (test.want == "[odd]") {
				t.Errorf("the failures are %+v", failures)
			}
		})
	}
}

func TestRuleRanksOnlyWhatTheSpecificationLetsAJobPreempt(t *testing.T) {
	c, s := newRuledCluster(t, costByName, 4)
	urgent := withUrgentPartition(c, core.PreemptCancel)
	c.occupy("n1", 4, named("never asked"), urgent)
	for i, cost := range []string{"9", "3", "4"} {
		c.occupy(fmt.Sprint("n", i+2), 4, named(cost))
	}
	c.submitHet(urgent, urgent)
	c.cycles(s, 2)
	if got := fmt.Sprint(c.preempted()); got != "[3 4]" || len(s.RuleFailures()) > 0 {
		t.Errorf("preempted %s, with the failures %+v", got, s.RuleFailures())
	}
}

func TestRuleChoosesTheHolderOfALicense(t *testing.T) {
	c, s := newRuledCluster(t, costByName, 2)
	c.must(core.ReplaceSpec{Spec: core.ClusterSpec{
		Licenses: "sim:3",
		Partitions: []core.Partition{
			{Name: core.DefaultPartition, Default: true, Preempt: core.PreemptCancel},
			{Name: "top", Tier: 1, Jobs: core.JobRules{ReclaimLicenses: new(true)}},
		},
	}})
	licensed := withTerms(core.Terms{Licenses: "sim:1"})
	for _, cost := range []string{"8", "2", "5"} {
		c.submit(1, named(cost), licensed)
	}
	c.cycles(s, 1)
	c.submit(1, licensed, func(s *core.JobSpec) { s.Partition = "top" })
	c.cycles(s, 2)
	if got := fmt.Sprint(c.preempted()); got != "[2]" {
		t.Errorf("preempted %s", got)
	}
}

// checkpoints publishes a job's ID as its value.
type checkpoints struct{}

func (checkpoints) Load(string) (float64, bool) { return 0, false }

func (checkpoints) JobValues(job *core.Job) map[string]float64 {
	return map[string]float64{"checkpoint": float64(job.ID)}
}

func TestRuleSeesAJobsValuesAttemptNodesAndAccounts(t *testing.T) {
	c := newCluster(t)
	c.store.Reach(wire.FeatureLevel)
	c.register("n1", size(4, 0))
	c.register("n2", size(4, 0))
	c.must(core.ReplaceSpec{Spec: core.ClusterSpec{Accounts: []core.Account{
		{Name: "science"}, {Name: "physics", Parent: "science"}, {Name: "optics", Parent: "physics"},
	}, Users: []core.User{{Name: "ada", Accounts: []core.Membership{{Account: "optics"}}}}}})
	var pending, running string
	describe := func(job *sdk.Job) string {
		return fmt.Sprint(job.Attempt, job.EarlierNodes, job.ParentAccounts, job.Values)
	}
	rule := ruleGate("rule", sdk.Rule{
		Count: func(job *sdk.Job, _ *sdk.Cluster, _ func(string, float64)) { running = describe(job) },
		Exclude: func(job *sdk.Job, node *sdk.Node, cluster *sdk.Cluster) string {
			if !cluster.Starting {
				pending = describe(job)
			}
			return reasonIf(slices.Contains(job.EarlierNodes, node.Name))
		},
	})
	s := c.scheduler(scheduler.Config{Gates: gateList{rule}, Loads: checkpoints{}}, nativePolicy(sdk.Policy{}), nativePolicy(sdk.Policy{}))
	id := c.submit(1, func(s *core.JobSpec) { s.Account = "optics" })
	for _, want := range []string{"1 []", "2 [n1]", "3 [n2]"} {
		c.cycles(s, 2)
		c.wants(id, core.JobRunning)
		if pending != want+" [physics science] map[]" || running != want+" [physics science] map[checkpoint:1]" {
			t.Fatalf("the rule saw %q and %q, want %s", pending, running, want)
		}
		c.now = c.now.Add(time.Hour)
		c.must(core.RequeueJobs{JobSelection: core.SelectionOf(c.job(id)), By: "root"})
		c.must(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: c.job(id).Attempt, State: core.JobCancelled}}})
	}
}
