package scheduler_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

// feature gives nodes features.
func (c *cluster) feature(nodes, feature string) {
	c.specify(func(s *core.ClusterSpec) {
		s.Nodes = append(s.Nodes, core.NodeSpec{Nodes: nodes, Features: []string{feature}})
	})
}

func (c *cluster) onNodes(id core.JobID, want ...string) {
	c.t.Helper()
	if diff := cmp.Diff(want, c.nodesOf(id)); diff != "" {
		c.t.Errorf("job %d (%v, %s):\n%s", id, c.job(id).State, c.job(id).Message, diff)
	}
}

// soundCycle makes sure that a cycle blames no policy and proposes nothing that the state
// refuses.
func (c *cluster) soundCycle() {
	c.t.Helper()
	honest := newPolicy("honest@1.0.0", firstFit)
	if out := c.cycleWith(honest, newPolicy("fallback@1.0.0", firstFit)); out.Fault != nil || out.Refused != 0 || len(honest.strikes) != 0 {
		c.t.Errorf("got %+v with strikes %v", out, honest.strikes)
	}
}

func four() []core.Resources { return []core.Resources{size(2, 0), size(2, 0), size(2, 0), size(2, 0)} }

func TestJobsGetTheNodesThatTheirTermsName(t *testing.T) {
	for _, test := range []struct {
		name  string
		terms core.Terms
		nodes uint32
		want  []string
	}{
		{"a feature", core.Terms{Constraint: "ib"}, 1, []string{"n2"}},
		{"a feature or another", core.Terms{Constraint: "ib|gpu"}, 2, []string{"n2", "n3"}},
		{"the same feature", core.Terms{Constraint: "[gpu|ib]"}, 2, []string{"n2", "n3"}},
		{"so many of each", core.Terms{Constraint: "gpu*1&ib*1"}, 2, []string{"n2", "n4"}},
		{"by name", core.Terms{NodeList: "n[3-4]"}, 2, []string{"n3", "n4"}},
		{"by name and others", core.Terms{NodeList: "n3"}, 2, []string{"n1", "n3"}},
		{"not by name", core.Terms{Exclude: "n[1-2]"}, 1, []string{"n3"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t, four()...)
			c.feature("n[2-3]", "ib")
			c.feature("n4", "gpu")
			id := c.submit(1, onNodes(test.nodes), terms(test.terms))
			c.soundCycle()
			c.onNodes(id, test.want...)
		})
	}
}

func TestTermsThatNoNodesMeetAreTold(t *testing.T) {
	c := newCluster(t, four()...)
	c.feature("n1", "gpu")
	for says, id := range map[string]core.JobID{
		"there is no node in the cluster with tpu":        c.submit(1, terms(core.Terms{Constraint: "tpu"})),
		"requests 2 nodes; the cluster with gpu has 1":    c.submit(1, onNodes(2), terms(core.Terms{Constraint: "gpu"})),
		"there is no node in the cluster without n[1-4]":  c.submit(1, terms(core.Terms{Exclude: "n[1-4]"})),
		"no set of 2 nodes in the cluster with gpu*1&x*1": c.submit(1, onNodes(2), terms(core.Terms{Constraint: "gpu*1&x*1"})),
	} {
		c.soundCycle()
		c.waitsFor(id, core.ReasonBadConstraints, says)
	}
}

func TestWholeNodesGoToJobsThatAskForThem(t *testing.T) {
	c := newCluster(t, size(2, 0), size(4, 0), size(4, 0))
	shipped := newPolicy("easy@1", easy)
	exclusive := func(s *core.JobSpec) { s.Exclusive = true }
	small := c.submit(1, terms(core.Terms{NodeList: "n2"}))
	c.cycleWith(shipped, shipped)
	wide := c.submit(1, onNodes(3), exclusive)
	c.cycleWith(shipped, shipped)
	c.waitsFor(wide, core.ReasonResources, "")
	c.must(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: wide}}}, By: "ada"})
	two := c.submit(1, onNodes(2), exclusive)
	c.cycleWith(shipped, shipped)
	c.onNodes(two, "n1", "n3") // of different sizes, and idle
	one := c.submit(1, exclusive)
	c.cycleWith(shipped, shipped)
	c.waitsFor(one, core.ReasonResources, "")
	c.end(small)
	behind := c.submit(1)
	c.cycleWith(shipped, shipped)
	c.onNodes(one, "n2")
	if got := c.job(behind).State; got != core.JobPending {
		t.Errorf("a job is %v on a node that is another's alone", got)
	}
}

func TestPolicyIsShownTheNodesThatAreFreeFirst(t *testing.T) {
	c := newCluster(t, four()...)
	c.feature("n[1-2]", "east")
	c.feature("n[3-4]", "west")
	long := func(s *core.JobSpec) { s.TimeLimit = 9 * time.Hour }
	c.submit(2, long, terms(core.Terms{NodeList: "n1"}))
	short := c.submit(2, terms(core.Terms{NodeList: "n4"}))
	c.soundCycle()
	id := c.submit(2, onNodes(2), terms(core.Terms{Constraint: "[east|west]"}))
	c.soundCycle()
	c.end(short)
	c.soundCycle()
	c.onNodes(id, "n3", "n4")
}
