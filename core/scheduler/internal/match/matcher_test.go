package match

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
)

// site has four nodes. The first has 4 of its 8 CPUs in use, the third has two threads per core, and the last has 16 CPUs.
// The first two have the feature a, and the others b.
type site struct {
	Matcher
	rules *cluster.Rules
}

func newSite(edits ...func(nodes []*core.Node)) *site {
	c, table := synthetic.New(time.Unix(1000, 0)), &inventory.Table{}
	for i, node := range c.NodeList {
		node.Labels = map[string]string{"aabb"[i : i+1]: ""}
	}
	c.NodeList[2].Labels[core.LabelThreads], c.NodeList[3].Capacity.CPUs = "2", 16
	for _, edit := range edits {
		edit(c.NodeList)
	}
	table.Update(c, nil, nil, inventory.Sharing{}, true)
	s := &site{rules: c.Rules()}
	s.Reset(table, s.rules)
	return s
}

func (s *site) region(spec *core.JobSpec) uint32 {
	return s.Region(s.rules.Default(), cluster.Ground{}, spec)
}

func (s *site) narrowest(spec *core.JobSpec) Shape { return s.Narrowest(spec, s.region(spec)) }

func (s *site) rows(shape Shape) []int { return slices.Collect(s.Sets.Nodes(shape.Set).All()) }

// tasks returns a request for one-CPU tasks on a range of nodes.
func tasks(count, least, most uint32, terms core.Terms) *core.JobSpec {
	return &core.JobSpec{Partition: core.DefaultPartition, Tasks: count, CPUsPerTask: 1, Nodes: least, MaxNodes: most, Terms: &terms}
}

func TestNarrowestFindsTheFewestNodesAndTheirSet(t *testing.T) {
	for name, test := range map[string]struct {
		spec        *core.JobSpec
		nodes, cpus uint32
		rows        []int
	}{
		"any node, also a busy one": {tasks(8, 1, 1, core.Terms{}), 1, 8, []int{0, 1, 2, 3}},
		"the large node":            {tasks(9, 1, 4, core.Terms{}), 1, 9, []int{3}},
		"more nodes":                {tasks(20, 1, 4, core.Terms{}), 3, 7, []int{0, 1, 2, 3}},
		"a feature":                 {tasks(1, 1, 1, core.Terms{Constraint: "b"}), 1, 1, []int{2, 3}},
		"an exclusion":              {tasks(1, 1, 1, core.Terms{Exclude: "drill-[1,4]"}), 1, 1, []int{1, 2}},
		"the option that is free":   {tasks(16, 2, 2, core.Terms{Constraint: "[a|b]"}), 2, 8, []int{2, 3}},
		"counts of features":        {tasks(16, 2, 2, core.Terms{Constraint: "[a*1&b*1]"}), 2, 8, []int{1, 2}},
		"a listed node":             {tasks(16, 2, 2, core.Terms{NodeList: "drill-1"}), 2, 8, []int{0, 1}},
		"contiguous and free":       {tasks(24, 3, 3, core.Terms{Contiguous: true}), 3, 8, []int{1, 2, 3}},
		"whole cores":               {tasks(3, 1, 1, core.Terms{Layout: core.CPULayout{WholeCores: true}}), 1, 4, []int{0, 1, 2, 3}},
	} {
		s := newSite()
		got := s.narrowest(test.spec)
		if !got.Possible() || got.Nodes != test.nodes || got.Need.CPUs != test.cpus || !slices.Equal(s.rows(got), test.rows) {
			t.Errorf("%s: %d nodes with %v, from rows %v", name, got.Nodes, got.Need, s.rows(got))
		}
	}
}

func TestImpossibleShapeHasItsCause(t *testing.T) {
	drained := func(nodes []*core.Node) { nodes[1].Drain = true }
	for says, test := range map[string]struct {
		spec   *core.JobSpec
		reason core.Reason
	}{
		"requests 5 nodes; the cluster has 4": {tasks(5, 5, 5, core.Terms{}), core.ReasonBadConstraints},
		"has 1 of that size":                  {tasks(18, 2, 2, core.Terms{}), core.ReasonBadConstraints},
		"no node in the cluster with c":       {tasks(1, 1, 1, core.Terms{Constraint: "c"}), core.ReasonBadConstraints},
		"drill-9, which does not exist":       {tasks(1, 1, 1, core.Terms{NodeList: "drill-9"}), core.ReasonBadConstraints},
		"out of service: drill-2":             {tasks(2, 2, 2, core.Terms{Constraint: "a"}), core.ReasonNodesNotAvailable},
	} {
		s := newSite(drained)
		shape := s.narrowest(test.spec)
		if got := s.WhyImpossible(test.spec, shape, false); shape.Possible() || got.Reason != test.reason || !strings.Contains(got.Message, says) {
			t.Errorf("%s: %+v gives %+v", says, shape, got)
		}
	}
}

func TestRequestsThatFitTheSameNodesShareASet(t *testing.T) {
	s := newSite()
	set := func(cpus uint32) uint32 { return s.narrowest(tasks(cpus, 1, 1, core.Terms{})).Set }
	if set(1) != set(8) || set(8) == set(9) || set(9) != set(16) || s.Sets.Len() != 2 || s.Sets.MinCPUs(set(9)) != 16 {
		t.Errorf("sets %v of %d", []uint32{set(1), set(8), set(9), set(16)}, s.Sets.Len())
	}
}

func TestUnequalSharesUseNodesThatEvenOnesCannot(t *testing.T) {
	s, spec := newSite(), tasks(24, 2, 2, core.Terms{})
	even := s.narrowest(spec)
	split := s.WithSplit(spec, even)
	if even.Possible() || !split.Possible() || !split.Uneven || split.Nodes != 2 || !s.SplitFitsAt(split, 0) {
		t.Errorf("even %+v, split %+v", even, split)
	}
	spec = tasks(25, 2, 2, core.Terms{})
	if got := s.WithSplit(spec, s.narrowest(spec)); got.Possible() {
		t.Errorf("25 tasks fit on two nodes: %+v", got)
	}
}

func TestOnNodesAcceptsOnlyNodesThatCanHoldTheJob(t *testing.T) {
	s, spec := newSite(func(nodes []*core.Node) { nodes[1].Down = true }), tasks(9, 1, 2, core.Terms{Exclude: "drill-3"})
	for names, want := range map[string]bool{
		"drill-4": true, "drill-1 drill-4": true, "drill-1": false, "drill-2 drill-4": false, "drill-3 drill-4": false, "drill-9": false,
	} {
		if _, got := s.OnNodes(spec, s.region(spec), strings.Fields(names)); got != want {
			t.Errorf("%s: possible is %v", names, got)
		}
	}
}

func TestEachNodeCountsForItsFirstObstacle(t *testing.T) {
	s, spec := newSite(func(nodes []*core.Node) { nodes[1].Drain, nodes[2].Drain = true, true }), tasks(8, 1, 1, core.Terms{Exclude: "drill-3"})
	e := core.Explanation{Job: &core.Job{Spec: spec}, Need: core.Resources{CPUs: 8}}
	s.CountNodes(&e, s.region(spec), nil)
	var got []string
	for _, count := range e.Rules {
		got = append(got, count.Examples...)
	}
	if diff := cmp.Diff([]string{"drill-3", "drill-2", "drill-1"}, got); diff != "" || len(e.Rules) != 3 || e.Free != 1 {
		t.Errorf("%d free, %+v", e.Free, e.Rules)
	}
}
