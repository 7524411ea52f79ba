package scheduler_test

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/backfill"
)

// suspending returns a cluster whose default partition is suspended for "high", and whose partition "spot" is cancelled.
func suspending(t *testing.T, nodes ...core.Resources) *cluster {
	c := newCluster(t, nodes...)
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{
			{Name: "high", Tier: 2}, {Name: "main", Default: true, Preempt: core.PreemptSuspend}, {Name: "spot", Preempt: core.PreemptCancel},
		}
	})
	return c
}

func exclusively(s *core.JobSpec) { s.Exclusive = true }

func TestExclusiveJobSuspendsItsVictims(t *testing.T) {
	for _, tasks := range []uint32{1, 3} { // the second may take unequal shares
		c := suspending(t, size(4, 1000))
		low, spot, s := c.submit(1, memory(300)), c.submit(1, memory(300), inPartition("spot")), c.sharingScheduler()
		c.runCycles(s)
		high := c.submit(1, memory(700), inPartition("high"), exclusively, func(s *core.JobSpec) { s.Tasks, s.MaxNodes = tasks, tasks })
		c.runCycles(s)
		c.wants(low, core.JobSuspended)
		c.end(spot)
		c.runCycles(s)
		c.wants(high, core.JobRunning)
		if held := c.job(high).ShareOf("n1"); held != size(4, 700) {
			t.Errorf("the exclusive job holds %v", held)
		}
		c.wants(low, core.JobSuspended)
		c.end(high)
		c.wants(low, core.JobRunning)
	}
}

func TestJobThatASuspendedOneWouldBlockPreemptsElsewhere(t *testing.T) {
	for name, edit := range map[string]func(*core.JobSpec){
		"much memory":    func(s *core.JobSpec) { s.Exclusive, s.MemoryMiB = true, 701 },
		"exclusive user": func(s *core.JobSpec) { s.UID, s.Terms = 7, &core.Terms{ExclusiveUser: true} },
	} {
		t.Run(name, func(t *testing.T) {
			c := suspending(t, size(4, 1000), size(4, 1000))
			low, s := c.submit(1, memory(300), onListed(1, "n1")), c.sharing(backfill.Options{})
			first, second := c.submit(1, inPartition("spot"), onListed(1, "n2")), c.submit(1, inPartition("spot"), onListed(1, "n2"))
			c.runCycles(s)
			c.submit(1, inPartition("high"), edit)
			c.runCycles(s)
			c.wants(low, core.JobRunning)
			c.wants(first, core.JobCompleting)
			c.wants(second, core.JobCompleting)
		})
	}
}
