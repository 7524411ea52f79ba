package scheduler_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/backfill"
)

func (c *cluster) wantAllocatedMemory(want string) {
	c.t.Helper()
	var got []uint64
	for node := range c.store.View().Nodes() {
		got = append(got, node.Allocated.MemoryMiB)
	}
	if fmt.Sprint(got) != want {
		c.t.Errorf("the nodes have allocated %v MiB, want %s", got, want)
	}
}

func TestJobWithoutMemoryReservesItsShare(t *testing.T) {
	c := newCluster(t, size(4, 900))
	requesting, first, second := c.submit(1, memory(600)), c.submit(1), c.submit(1)
	s := c.sharing(backfill.Options{})
	c.runCycles(s)
	c.wantNodes("[[n1] [n1] []]", requesting, first, second)
	c.wantAllocatedMemory("[825]")
	if limit := c.job(first).ShareOf("n1").MemoryMiB; limit != 0 {
		t.Errorf("its node limits the job to %d MiB", limit)
	}
	c.end(first)
	c.runCycles(s)
	c.wants(second, core.JobRunning)
	c.end(second)
	c.wantAllocatedMemory("[600]")
}

func TestMemoryShareIsThatOfTheJobsNode(t *testing.T) {
	c := newCluster(t, size(4, 400), size(4, 4000), size(2, 1001))
	c.submit(1, array("1-10"))
	c.runCycles(c.sharing(backfill.Options{}))
	c.wantAllocatedMemory("[400 4000 1000]")
}

func TestMemoryShareDelaysNoBackfillReservation(t *testing.T) {
	c := newCluster(t, size(1, 100), size(4, 4000))
	c.occupy("n1", 1)
	blocker, large := c.occupy("n2", 1, memory(1000)), c.submit(1, memory(3800))
	long := c.submit(1, func(s *core.JobSpec) { s.TimeLimit = 10 * time.Hour })
	s := c.sharing(backfill.Options{})
	c.runCycles(s)
	c.wantNodes("[[] [n2]]", large, long)
	c.end(blocker)
	c.runCycles(s)
	c.wants(large, core.JobRunning)
}

func TestMemoryShareCountsAgainstLimitsAndIsNotBilled(t *testing.T) {
	c := newCluster(t, size(8, 8192))
	c.specify(func(s *core.ClusterSpec) {
		s.Priority.Billing = core.Billing{CPU: 1000, GiB: 5000}
		s.QOS = []core.QOS{{Name: "debug", Limits: core.Limits{
			PerUser: core.Bounds{MemoryMiB: new(uint64(3072)), TRES: "billing=3"},
			PerJob:  core.Bounds{MemoryMiB: new(uint64(2048))},
		}}}
	})
	tooLarge, first, second := c.submit(3, debugQOS), c.submit(2, debugQOS), c.submit(2, debugQOS)
	s := c.sharing(backfill.Options{})
	c.runCycles(s)
	c.waitsFor(tooLarge, "QOSMaxMemoryPerJob", "request less with --mem")
	c.waitsFor(second, "QOSMaxMemoryPerUser", "")
	if job := c.job(first); job.State != core.JobRunning || job.PlacedBy().Billing != 2 || job.Named()["mem"] != 0 {
		t.Errorf("the job is %v, and is charged %v", job.State, job.Named())
	}
	c.end(first)
	c.runCycles(s)
	c.wants(second, core.JobRunning)
}

func TestPreemptionSuspendsIfEitherJobRequestsNoMemory(t *testing.T) {
	exclusive := func(s *core.JobSpec) { s.Exclusive = true }
	for name, test := range map[string]struct{ victim, urgent func(*core.JobSpec) }{
		"neither requests any":     {memory(0), memory(0)},
		"the preemptor wants all":  {memory(0), memory(1000)},
		"the victim has a quarter": {memory(250), memory(0)},
		"the victim is exclusive":  {exclusive, memory(0)},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, size(4, 1000))
			c.specify(func(s *core.ClusterSpec) {
				s.Partitions = []core.Partition{{Name: "high", Tier: 2}, {Name: "main", Default: true, Preempt: core.PreemptSuspend}}
			})
			victim, s := c.submit(4, test.victim), c.sharing(backfill.Options{})
			c.runCycles(s)
			urgent := c.submit(4, inPartition("high"), test.urgent)
			c.runCycles(s)
			c.wants(victim, core.JobSuspended)
			c.wantAllocatedMemory("[1000]")
			c.end(urgent)
			c.wants(victim, core.JobRunning)
		})
	}
}

func TestOnlyAJobThatSuspendsAnotherSkipsItsWaitForMemory(t *testing.T) {
	c := newCluster(t, size(8, 800))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "high", Tier: 2}, {Name: "main", Default: true, Preempt: core.PreemptSuspend}}
	})
	s, owner := c.sharing(backfill.Options{}), c.submit(4)
	c.runCycles(s)
	peer, higher := c.submit(1, memory(600)), c.submit(1, memory(600), inPartition("high"))
	c.runCycles(s)
	c.wantNodes("[[n1] [] []]", owner, peer, higher)

	c.end(owner)
	c.runCycles(s)
	without := c.submit(4, inPartition("high"))
	c.runCycles(s)
	c.wantNodes("[[n1] []]", higher, without)
}

func TestPreemptorSuspendsEachJobWhoseShareItTakes(t *testing.T) {
	c := newCluster(t, size(4, 400))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "high", Tier: 2}, {Name: "main", Default: true, Preempt: core.PreemptSuspend}}
	})
	s, jobs := c.sharing(backfill.Options{}), []core.JobID{c.submit(1), c.submit(1), c.submit(1), c.submit(1)}
	wantRunning := func(want int) {
		t.Helper()
		running := slices.DeleteFunc(slices.Clone(jobs), func(id core.JobID) bool { return c.job(id).State != core.JobRunning })
		if len(running) != want {
			t.Errorf("jobs %v run, want %d", running, want)
		}
	}
	c.runCycles(s)
	urgent := c.submit(1, memory(300), inPartition("high"))
	c.runCycles(s)
	c.wants(urgent, core.JobRunning)
	wantRunning(1)
	c.end(urgent)
	wantRunning(4)
}

func TestSuspendedJobKeepsItsMemoryShare(t *testing.T) {
	c := newCluster(t, size(4, 1000))
	paused, s := c.submit(3), c.sharing(backfill.Options{})
	c.runCycles(s)
	without, requesting := c.submit(3), c.submit(1, memory(600))
	c.runCycles(s)
	selection := core.JobSelection{Refs: []core.JobRef{{ID: paused}}}
	c.must(core.SuspendJobs{JobSelection: selection, By: "root"})
	c.runCycles(s)
	c.wantNodes("[[n1] []]", without, requesting)
	c.wantAllocatedMemory("[1000]")

	c.must(core.ResumeJobs{JobSelection: selection, By: "root"})
	c.end(without)
	c.wants(paused, core.JobRunning)
	c.wantAllocatedMemory("[750]")
}

func TestSuspendableJobsShareCountsAgainstLimits(t *testing.T) {
	c := newCluster(t, size(4, 4000))
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: core.PreemptSuspend}}
		s.QOS = []core.QOS{{Name: "debug", Limits: core.Limits{PerUser: core.Bounds{MemoryMiB: new(uint64(2500))}}}}
	})
	jobs := []core.JobID{c.submit(1, debugQOS), c.submit(1, debugQOS), c.submit(1, debugQOS)}
	c.runCycles(c.sharing(backfill.Options{}))
	c.wantNodes("[[n1] [n1] []]", jobs...)
	c.wantAllocatedMemory("[0]")
}

func TestLimitThatRefusesJobsCountsTheMemoryShare(t *testing.T) {
	c := newCluster(t, size(4, 4000))
	c.specify(func(s *core.ClusterSpec) {
		s.Jobs.DenyOnLimit = new(true)
		s.QOS = []core.QOS{{Name: "debug", Limits: core.Limits{PerJob: core.Bounds{MemoryMiB: new(uint64(2000))}}}}
	})
	view := c.store.View()
	for cpus, isRefused := range map[uint32]bool{2: false, 3: true} {
		spec := core.JobSpec{Name: "job", User: "ada", Partition: core.DefaultPartition, QOS: "debug", Nodes: 1, Tasks: 1, CPUsPerTask: cpus}
		if err := view.Rules().CheckAllocation(spec, view.Nodes()); (core.KindOf(err) == core.Denied) != isRefused {
			t.Errorf("%d CPUs: %v", cpus, err)
		}
	}
}

func TestJobsThatShareCPUsDivideTheirMemory(t *testing.T) {
	c := newCluster(t, size(4, 1000))
	c.allowSharing(core.Oversubscribe{Jobs: 2, Force: true})
	jobs := []core.JobID{c.submit(4), c.submit(4), c.submit(4)}
	c.runCycles(c.sharing(backfill.Options{}))
	c.wantNodes("[[n1] [n1] []]", jobs...)
	c.wantAllocatedMemory("[1000]")
}

func TestUncountedMemoryHasNoShare(t *testing.T) {
	c := newCluster(t, size(4, 1000))
	c.specify(func(s *core.ClusterSpec) { s.Jobs.CountMemory = new(false) })
	id := c.submit(4)
	c.runCycles(c.sharing(backfill.Options{}))
	c.wants(id, core.JobRunning)
	c.wantAllocatedMemory("[0]")
}

// runCycles fails if Apply refuses a start, so the scheduler must count shares as Apply does.
func TestEveryJobRunsAmongMemoryShares(t *testing.T) {
	for seed := range uint64(60) {
		random, suspends := rand.New(rand.NewPCG(seed, 0)), seed%2 == 1
		c := newCluster(t, size(4, 1000), size(8, 9000), size(6, 3001))
		c.specify(func(s *core.ClusterSpec) {
			s.QOS = []core.QOS{{Name: "debug", Limits: core.Limits{PerUser: core.Bounds{MemoryMiB: new(uint64(4000))}}}}
			s.Partitions = []core.Partition{{Name: "main", Default: true}, {Name: "high"}}
			if suspends {
				s.Partitions[0].Preempt, s.Partitions[1].Tier = core.PreemptSuspend, 2
			}
		})
		s, left := c.sharing(backfill.Options{}), map[core.JobID]bool{}
		for submitted := 0; submitted < 30 || len(left) > 0; {
			for ; submitted < 30 && (len(left) < 8 || random.IntN(2) == 0); submitted++ {
				left[c.submitAnyMemory(random, suspends)] = true
			}
			c.runCycles(s)
			var running []core.JobID
			for job := range c.store.View().Allocated() {
				if job.State == core.JobRunning {
					running = append(running, job.ID)
				}
				for _, p := range job.Placements {
					if !suspends && !job.Spec.RequestsMemory() && p.MemoryShareMiB < 250*uint64(p.CPUs) {
						t.Fatalf("seed %d: job %d holds only %+v", seed, job.ID, p)
					}
				}
			}
			if len(running) == 0 {
				t.Fatalf("seed %d: jobs %v never start", seed, left)
			}
			id := running[random.IntN(len(running))]
			c.end(id)
			delete(left, id)
		}
		c.wantAllocatedMemory("[0 0 0]")
	}
}

func (c *cluster) submitAnyMemory(random *rand.Rand, suspends bool) core.JobID {
	return c.submit(1+random.Uint32N(2), func(s *core.JobSpec) {
		s.Tasks, s.MemoryMiB = 1+random.Uint32N(5), []uint64{0, 0, 700}[random.IntN(3)]
		s.MaxNodes, s.QOS = min(3, s.Tasks), []string{"", "debug"}[random.IntN(2)]
		s.Partition = []string{"main", "main", "high"}[random.IntN(3)]
		s.Terms = &core.Terms{ExclusiveUser: random.IntN(8) == 0 && !suspends}
	})
}
