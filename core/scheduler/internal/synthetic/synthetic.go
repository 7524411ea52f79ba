// Package synthetic provides a small cluster without a state machine, for test calls of a policy and for the tests of
// the scheduler's stages.
package synthetic

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

var rules = cluster.New(&core.ClusterSpec{Partitions: []core.Partition{{Name: core.DefaultPartition, Default: true}}})

// Cluster implements eligible.Source, with one partition and no limits.
type Cluster struct {
	NodeList       []*core.Node
	Queue, Running []*core.Job
}

// New returns four nodes of 8 CPUs and 16 GiB. Job 1 has 4 CPUs of the first. Jobs 2 to 7 are pending and do not all
// fit: wide and narrow ones, and an array. Each job's time limit is its ID in hours.
func New(now time.Time) *Cluster {
	c := &Cluster{}
	for i := range 4 {
		capacity := core.Resources{CPUs: 8, MemoryMiB: 16 << 10}
		c.NodeList = append(c.NodeList, &core.Node{Name: fmt.Sprintf("drill-%d", i+1), Capacity: capacity})
	}
	job := func(id core.JobID, nodes, cpus uint32) *core.Job {
		return &core.Job{
			ID: id, State: core.JobPending, Priority: core.BasePriority, SubmittedAt: now,
			Spec: &core.JobSpec{
				Name: "drill", User: "drill", Partition: core.DefaultPartition, Nodes: nodes, Tasks: nodes, CPUsPerTask: cpus,
				MemoryMiB: 1 << 10, TimeLimit: time.Duration(id) * time.Hour,
			},
		}
	}
	running, array, busy := job(1, 1, 4), job(7, 1, 1), c.NodeList[0]
	busy.Allocated, busy.Jobs = core.Resources{CPUs: 4, MemoryMiB: 1 << 10}, 1
	running.State, running.StartedAt = core.JobRunning, now.Add(-time.Minute)
	running.Placements = []core.Placement{{Node: busy.Name, Resources: busy.Allocated}}
	elements, _ := core.ParseArray("0-9%4") // it is well formed
	array.ArrayID, array.Spec.Array, array.ArrayPending = array.ID, elements, elements.Indices
	c.Running = []*core.Job{running}
	c.Queue = []*core.Job{job(2, 1, 2), job(3, 4, 8), job(4, 2, 4), job(5, 1, 8), job(6, 1, 1), array}
	return c
}

// Nodes returns NodeList.
func (c *Cluster) Nodes() iter.Seq[*core.Node] { return slices.Values(c.NodeList) }

// Pending returns Queue.
func (c *Cluster) Pending() iter.Seq[*core.Job] { return slices.Values(c.Queue) }

// Allocated returns Running.
func (c *Cluster) Allocated() iter.Seq[*core.Job] { return slices.Values(c.Running) }

// Holders yields the running jobs.
func (c *Cluster) Holders() iter.Seq[*core.Job] { return c.Allocated() }

// Job returns the job with an ID, or nil.
func (c *Cluster) Job(id core.JobID) *core.Job {
	for _, job := range slices.Concat(c.Running, c.Queue) {
		if job.ID == id {
			return job
		}
	}
	return nil
}

// Rules returns the default rules.
func (c *Cluster) Rules() *cluster.Rules { return rules }

// Used returns 0.
func (c *Cluster) Used(*cluster.Count) uint64 { return 0 }

// Priorities returns the priorities of a cluster without usage.
func (c *Cluster) Priorities(now time.Time) *cluster.Priorities {
	return rules.Priorities(now, c.Nodes(), func(func(cluster.Payer, cluster.Bill) bool) {})
}
