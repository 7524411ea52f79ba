package scheduler_test

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

type beginScheduler = func(*cluster, scheduler.Config) *scheduler.Scheduler

// Each component alone would choose n1, the only large node and the only one of partition "one".
func TestComponentsWithChoicesLeaveEachOtherNodes(t *testing.T) {
	wide := func(s *core.JobSpec) { s.Tasks, s.CPUsPerTask, s.MaxNodes = 8, 1, 8 }
	with := func(nodes uint32, t core.Terms) func(*core.JobSpec) {
		return func(s *core.JobSpec) { s.Nodes, s.Tasks, s.Terms = nodes, nodes, &t }
	}
	for name, parts := range map[string][2]func(*core.JobSpec){
		"partitions":           {inAny("one,main"), inPartition("one")},
		"preferences":          {with(1, core.Terms{Prefer: "ib"}), with(1, core.Terms{Prefer: "ib"})},
		"node counts":          {wide, wide},
		"alternative features": {with(1, core.Terms{Constraint: "[ib|eth]"}), with(1, core.Terms{Constraint: "ib"})},
		"contiguous nodes":     {with(2, core.Terms{Contiguous: true}), with(2, core.Terms{Contiguous: true})},
		"listed nodes":         {with(2, core.Terms{NodeList: "n2"}), with(1, core.Terms{NodeList: "n1"})},
		"spread":               {func(s *core.JobSpec) { wide(s); s.Terms = &core.Terms{Spread: true} }, onNodes(1)},
	} {
		t.Run(name, func(t *testing.T) {
			withComponentPolicies(t, func(t *testing.T, begin beginScheduler) {
				c := newHetCluster(t, 4, func(s *core.ClusterSpec) {
					s.Partitions = append(s.Partitions, core.Partition{Name: "one", Nodes: "n1"})
					s.Nodes = []core.NodeSpec{{Nodes: "n1", Features: []string{"ib"}}, {Nodes: "n[2-4]", Features: []string{"eth"}}}
				})
				c.register("n1", size(8, 1000))
				s, blocker := begin(c, scheduler.Config{}), c.submit(4, onNodes(4), func(s *core.JobSpec) { s.Exclusive = true })
				c.runCycles(s)
				leader := c.submitHet(parts[:]...)
				c.runCycles(s)
				c.runCycles(s)
				if got := s.Expected(); len(got) != 2 {
					t.Errorf("the reservations are %+v", got)
				}
				c.end(blocker)
				c.runCycles(s)
				c.wantsAll(leader, core.JobRunning)
			})
		})
	}
}

func TestComponentsClaimTheSumOfTheirLicenses(t *testing.T) {
	withComponentPolicies(t, func(t *testing.T, begin beginScheduler) {
		c := newHetCluster(t, 4, func(s *core.ClusterSpec) { s.Licenses = "lic:6" })
		s, holder := begin(c, scheduler.Config{}), c.submit(1, licenses("lic:1"))
		c.submitHet(licenses("lic:3"), licenses("lic:3"))
		c.specify(func(s *core.ClusterSpec) { s.Licenses = "lic:4" }) // now it can never start, and claims nothing
		leader := c.submitHet(licenses("lic:2"), licenses("lic:2"))
		c.runCycles(s)
		long, short := c.submit(1, licenses("lic:1"), lasts(2*time.Hour)), c.submit(1, licenses("lic:1"), lasts(time.Minute))
		c.runCycles(s)
		c.wants(long, core.JobPending)
		c.waitsFor(leader+1, core.ReasonLicenses, "")
		c.end(short)
		c.end(holder)
		c.runCycles(s)
		c.wantsAll(leader, core.JobRunning)
	})
}

func TestComponentUsesANodeThatAlreadyCounts(t *testing.T) {
	for _, second := range []func(*core.JobSpec){onNodes(1), terms(core.Terms{NodeList: "n3"})} {
		withComponentPolicies(t, func(t *testing.T, begin beginScheduler) {
			c := newHetCluster(t, 3, func(s *core.ClusterSpec) {
				s.QOS, s.Partitions[0].QOS = []core.QOS{{Name: "two", Limits: core.Limits{Group: core.Bounds{Nodes: bound(2)}}}}, "two"
			})
			s := begin(c, scheduler.Config{})
			c.submit(1)
			c.runCycles(s)
			leader := c.submitHet(cpusPerTask(1), second)
			c.runCycles(s)
			c.wantsAll(leader, core.JobRunning)
		})
	}
}

func TestComponentsThatExceedALimitTogetherAreRefused(t *testing.T) {
	c := newHetCluster(t, 3, func(s *core.ClusterSpec) {
		s.QOS, s.Partitions[0].QOS = []core.QOS{{Name: "small", Limits: core.Limits{Group: core.Bounds{CPUs: bound(4)}}}}, "small"
		s.Licenses, s.Jobs.DenyOnLimit = "lic:3", new(true)
	})
	for name, edit := range map[string]func(*core.JobSpec){"CPUs": cpusPerTask(3), "licenses": licenses("lic:2")} {
		job := core.Submission{Spec: core.JobSpec{Name: "het", User: "ada", Nodes: 1, Tasks: 1, CPUsPerTask: 2}}
		job.Payload.Argv = []string{"true"}
		edit(&job.Spec)
		jobs := []core.Submission{job, job}
		c.must(core.SubmitJobs{RequestKey: name + " apart", Jobs: jobs})
		core.JoinComponents(jobs)
		if _, err := c.apply(core.SubmitJobs{RequestKey: name, Jobs: jobs}); core.KindOf(err) != core.Denied {
			t.Errorf("%s: got %v", name, err)
		}
	}
	c.submitHet(cpusPerTask(2), cpusPerTask(2))
}

func TestGateThatStopsOneComponentStopsAll(t *testing.T) {
	withComponentPolicies(t, func(t *testing.T, begin beginScheduler) {
		c := newHetCluster(t, 2, func(*core.ClusterSpec) {})
		leader, closed := c.submitHet(onNodes(1), inPartition("p1")), true
		gate := newGate("door", func(_ *abi.GateRequest, a *abi.GateAnswer) {
			if closed {
				a.Defer(uint64(leader+1), "not now")
			}
			a.Exclude([]string{"n1"}, "too hot", uint64(leader))
		}, abi.InputNodes)
		config := scheduler.Config{Gates: gateList{gate}}
		c.runCycles(begin(c, config))
		c.waitsFor(leader, core.ReasonResources, "component 1+1")
		c.waitsFor(leader+1, core.ReasonPolicy, "not now")
		closed = false
		c.runCycles(begin(c, config))
		c.onNodes(leader, "n2")
		c.onNodes(leader+1, "n1")
	})
}

func TestComponentsShareCPUs(t *testing.T) {
	withComponentPolicies(t, func(t *testing.T, begin beginScheduler) {
		c := newHetCluster(t, 2, func(s *core.ClusterSpec) {
			s.Partitions[0].Jobs.Oversubscribe = core.Oversubscribe{Jobs: 2, Force: true}
		})
		s, first := begin(c, scheduler.Config{}), c.submit(4, onNodes(2))
		c.runCycles(s)
		sharing := c.submitHet(onNodes(1), onNodes(1))
		c.runCycles(s)
		c.wantsAll(sharing, core.JobRunning)

		// With a component that cannot share, the job waits for idle CPUs. Later jobs must not take them.
		c.end(sharing)
		c.end(sharing + 1)
		mixed := c.submitHet(onNodes(1), inPartition("p1"))
		c.runCycles(s)
		later := c.submit(4, lasts(5*time.Hour))
		c.runCycles(s)
		c.wants(later, core.JobPending)
		c.end(first)
		c.runCycles(s)
		c.wantsAll(mixed, core.JobRunning)
	})
}

func TestComponentsKeepTheirNodesWhileTheLastJobExits(t *testing.T) {
	withComponentPolicies(t, func(t *testing.T, begin beginScheduler) {
		c := newHetCluster(t, 2, func(s *core.ClusterSpec) {
			s.Partitions = []core.Partition{{Name: "main", Default: true, Tier: 1}, {Name: "p1", Tier: 1}, {Name: "low", Preempt: core.PreemptCancel}}
		})
		c.register("n3", size(1, 1000))
		c.submit(1, inPartition("low"), terms(core.Terms{NodeList: "n3"})) // so the job may preempt
		s, last := begin(c, scheduler.Config{}), c.submit(4)
		c.runCycles(s)
		leader := c.submitHet(onNodes(1), inPartition("p1"))
		c.runCycles(s)
		c.submit(4, lasts(5*time.Hour))
		c.must(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: last}}}, By: "root"})
		c.runCycles(s)
		c.runCycles(s)
		c.end(last)
		c.runCycles(s)
		c.wantsAll(leader, core.JobRunning)
	})
}

func TestAllComponentsKeepTheirNodesAfterAFault(t *testing.T) {
	withComponentPolicies(t, func(t *testing.T, begin beginScheduler) {
		c := newHetCluster(t, 3, func(s *core.ClusterSpec) { s.Jobs.RecoveryGrace = new(core.Duration(time.Hour)) })
		module := core.Plugin{Name: "mender", Version: "1.0.0", Kind: core.PluginAutomation, SHA256: strings.Repeat("a", 64), Size: 1}
		c.must(core.BeginUpload{Upload: "u", SHA256: module.SHA256, Packed: 1})
		c.must(core.UploadPiece{Upload: "u", Data: []byte{0}})
		c.must(core.InstallPlugin{Upload: "u", Plugin: module})
		c.must(core.ActivatePlugin{Plugin: module.Ref(), Grants: []string{"action:" + core.ActionRequeue}, By: "root"})
		s, leader := begin(c, scheduler.Config{}), c.submitHet(func(s *core.JobSpec) { s.Requeue = true }, onNodes(1), onNodes(1))
		c.runCycles(s)
		later := c.submit(4)
		c.must(core.MarkNodes{Marks: []core.NodeMark{{Name: c.nodesOf(leader + 1)[0], Down: true, Reason: "lost"}}})
		for _, id := range []core.JobID{leader, leader + 2} {
			c.must(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobCancelled}}})
		}
		c.runCycles(s)
		c.wantsAll(leader, core.JobPending)
		c.wants(later, core.JobPending)
	})
}
