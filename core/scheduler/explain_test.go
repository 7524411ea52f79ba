package scheduler_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

// reserving says of the first job that it starts in an hour on the first node.
func reserving(p *abi.Picture) (*abi.Plan, error) {
	plan := &abi.Plan{Cycle: p.Cycle, Ordered: true}
	plan.Add(abi.Proposal{Kind: abi.Reserve, Job: 0, At: p.Now + 3600_000}, 0)
	return plan, nil
}

func TestExplainSaysAtWhichRuleNodesFallOut(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0), size(4, 0), size(4, 0), size(1, 0), size(4, 0))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, Nodes: "n[1-5]"}, {Name: "other"}}
		s.Nodes = []core.NodeSpec{{Nodes: "n[2-6]", Features: []string{"ib"}}}
	})
	c.submit(3, terms(core.Terms{NodeList: "n2"}))
	c.cycle()
	c.drain("n3", "fan")
	c.submit(4, func(s *core.JobSpec) { s.Partition = "other" })
	ahead := c.submit(4, onNodes(2))
	id := c.submit(2, onNodes(2), terms(core.Terms{Constraint: "ib"}))
	s := c.scheduler(scheduler.Config{}, newPolicy("reserving@1", reserving), newPolicy("fallback@1", firstFit))
	if _, err := s.Cycle(t.Context()); err != nil {
		t.Fatal(err)
	}
	got := s.Explain(c.job(id))
	want := core.Explanation{
		Job: c.job(id), Nodes: 2, Need: core.Resources{CPUs: 2}, Total: 6, Free: 1, Ahead: 1, Priority: core.BasePriority,
		Expected: core.ExpectedStart{Job: id, At: start.Add(time.Hour), Nodes: []string{"n2", "n4"}},
		Reason:   core.ReasonPriority, Message: "the policy did not start it and gave no reason", Coded: core.NewMessage("policy_gave_no_reason"),
		Rules: []core.RuleCount{
			{Rule: "are not in partition main", Nodes: 1, Examples: []string{"n6"}},
			{Rule: "are not among the nodes with ib", Nodes: 1, Examples: []string{"n1"}},
			{Rule: "are too small for 2 CPUs, 0 MiB", Nodes: 1, Examples: []string{"n5"}},
			{Rule: "are drained or down", Nodes: 1, Examples: []string{"n3"}},
			{Rule: "have too few free resources", Nodes: 1, Examples: []string{"n2"}},
		},
	}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(core.IndexSet{})); diff != "" {
		t.Error(diff)
	}
	expected := core.ExpectedStart{Job: c.job(ahead).ID - 1, At: start.Add(time.Hour), Nodes: []string{"n1"}}
	if diff := cmp.Diff([]core.ExpectedStart{expected}, s.Expected()); diff != "" {
		t.Error(diff)
	}
}

func TestForeseenStartIsWhenEnoughNodesHaveRoom(t *testing.T) {
	c := newCluster(t, size(4, 0), size(4, 0), size(4, 0))
	c.submit(3, func(s *core.JobSpec) { s.TimeLimit = 3 * time.Hour })
	c.submit(3)
	c.cycle()
	s := c.scheduler(scheduler.Config{}, newPolicy("silent@1", silent), newPolicy("silent@1", silent))
	foresee := func(nodes uint32) core.ExpectedStart {
		view := c.store.View()
		job, err := view.TrySubmit(core.Submission{
			Spec:    core.JobSpec{Name: "try", User: "ada", Nodes: nodes, Tasks: nodes, CPUsPerTask: 2},
			Payload: core.Payload{Argv: []string{"true"}},
		}, start)
		if err != nil {
			t.Fatal(err)
		}
		if c.store.View() != view || view.Job(job.ID) != nil {
			t.Error("the job was queued")
		}
		return s.Foresee(job).Expected
	}
	for nodes, want := range map[uint32]core.ExpectedStart{
		1: {Job: 3, At: start, Nodes: []string{"n3"}},
		2: {Job: 3, At: start.Add(time.Hour), Nodes: []string{"n3", "n2"}},
		3: {Job: 3, At: start.Add(3 * time.Hour), Nodes: []string{"n3", "n2", "n1"}},
	} {
		if diff := cmp.Diff(want, foresee(nodes)); diff != "" {
			t.Errorf("%d nodes: %s", nodes, diff)
		}
	}
}

func BenchmarkExplain(b *testing.B) {
	c := newCluster(b)
	for i := range 1000 {
		c.register(fmt.Sprintf("n%04d", i), size(8, 0))
	}
	var id core.JobID
	for range 100_000 {
		id = c.submit(9, terms(core.Terms{Constraint: "[a|b]"}))
	}
	s := c.scheduler(scheduler.Config{}, newPolicy("silent@1", silent), newPolicy("silent@1", silent))
	for b.Loop() {
		s.Explain(c.job(id))
	}
}

func TestExplainCountsTheJobsAheadInEveryPartitionOfAList(t *testing.T) {
	c := newCluster(t, size(1, 0), size(1, 0))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, Nodes: "n1"}, {Name: "other", Nodes: "n2"}}
	})
	c.occupy("n1", 1)
	both := terms(core.Terms{Partitions: "main,other"})
	c.submit(1)
	c.submit(1)
	c.submit(1, both)
	list, single := c.submit(1, both), c.submit(1, inPartition("other"))
	s := c.scheduler(scheduler.Config{}, forgetful(), forgetful())
	if e := s.Explain(c.job(list)); e.Ahead != 1 || e.Free != 1 || e.Rules[0].Rule != "are not in partition other" {
		t.Errorf("for the list: %+v", e)
	}
	if ahead := s.Explain(c.job(single)).Ahead; ahead != 2 {
		t.Errorf("%d jobs are ahead in the second partition, want the two with a list", ahead)
	}
}
