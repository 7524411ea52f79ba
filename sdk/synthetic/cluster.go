// Package synthetic builds scheduling inputs for synthetic clusters. The commands `rowel plugin check` and
// `rowel plugin bench` use it directly, and plugin tests through package sdktest.
package synthetic

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Now is the time of every scheduling input that this package builds, in Unix milliseconds.
const Now = int64(1_700_000_000_000)

// Cluster builds a scheduling input. Its methods return it, so that calls chain. An invalid
// call, such as a job on a node that does not exist, panics.
type Cluster struct {
	picture abi.Picture
	sets    [][]int // nil: every node
	strings map[string]uint32

	pending, running []Job // by row
	offers           map[int][]item
	limits           []string            // by row
	labels, features []map[string]string // by node
}

// Job is a job, pending or running. Zero fields take their defaults.
type Job struct {
	ID       uint64
	Priority uint32
	Nodes    uint32        // default 1
	CPUs     uint32        // per node, default 1
	Memory   uint32        // MiB per node
	Limit    time.Duration // time limit, default none; for a running job, the time remaining
	On       []int         // the nodes that it may use, default all
	Count    uint32        // default 1; more for an array
	User     string
	Waited   time.Duration // since it was submitted, default 0

	Gres      string            // per node, such as "gpu:2", "shard:3" or "gpu:a100:1,nic:1"
	Exclusive bool              // the job shares its nodes with no other job
	Takes     map[string]uint64 // the amount that it uses of each limit, by name
	Tier      uint32            // partition tier; it can preempt jobs of a lower tier if their Preempt allows
	Preempt   uint8             // preemption mode, from abi.PreemptNever (the default) to abi.PreemptSuspend
	Peers     uint32            // jobs with the same number, other than 0, are in a partition that sets preempt_peers
	MaxNodes  uint32            // if set, a pending job's Nodes x CPUs one-CPU tasks may be split unevenly over up to so many
	Ending    bool              // the running job is being terminated

	Account, QOS, Partition, Name, Comment string

	Hints    map[string]string
	Licenses string        // such as "matlab:2"
	Elapsed  time.Duration // the run time of a running or finished job

	LacksLicenses bool // the pending job must preempt running jobs that have Licenses

	Leader uint64 // the ID of the first component, if the pending job is part of a heterogeneous one

	Alternative bool // it is another partition's row of the pending job that has the same ID
}

// New returns a cluster without nodes.
func New() *Cluster {
	return &Cluster{
		picture: abi.Picture{Cycle: 1, Now: Now, Seed: 1}, sets: [][]int{nil}, strings: map[string]uint32{}, offers: map[int][]item{},
	}
}

// Nodes appends count identical nodes.
func (c *Cluster) Nodes(count int, cpus, memory uint32) *Cluster {
	nodes := &c.picture.Nodes
	for range count {
		nodes.Name = append(nodes.Name, c.intern(fmt.Sprintf("n%d", nodes.Len())))
		nodes.CPUs, nodes.Memory = append(nodes.CPUs, cpus), append(nodes.Memory, memory)
		nodes.CPUsFree, nodes.MemoryFree = append(nodes.CPUsFree, cpus), append(nodes.MemoryFree, memory)
		nodes.Weight = append(nodes.Weight, 1)
		nodes.Load = append(nodes.Load, abi.Unmeasured)
		c.labels, c.features = append(c.labels, map[string]string{}), append(c.features, map[string]string{})
	}
	return c
}

// Weigh sets the weight of a node; 1 is the default.
func (c *Cluster) Weigh(node int, weight uint32) *Cluster {
	c.picture.Nodes.Weight[node] = weight
	return c
}

// Run adds a running job on the nodes, and allocates its resources there.
func (c *Cluster) Run(j Job, on ...int) *Cluster {
	j = j.withDefaults()
	for _, n := range on {
		c.hold(j, n)
	}
	return c
}

func (c *Cluster) hold(j Job, n int) {
	nodes, running := &c.picture.Nodes, &c.picture.Running
	if nodes.CPUsFree[n] < j.CPUs || nodes.MemoryFree[n] < j.Memory {
		panic(fmt.Sprintf("job %d does not fit on node %d beside its running jobs", j.ID, n))
	}
	nodes.CPUsFree[n] -= j.CPUs
	nodes.MemoryFree[n] -= j.Memory
	end := abi.Never
	if j.Limit != 0 {
		end = Now + j.Limit.Milliseconds()
	}
	running.Job, running.Node = append(running.Job, j.ID), append(running.Node, uint32(n))
	running.CPUs, running.Memory = append(running.CPUs, j.CPUs), append(running.Memory, j.Memory)
	running.End, running.Priority = append(running.End, end), append(running.Priority, j.Priority)
	c.running = append(c.running, j)
}

// Queue appends pending jobs, in new rows.
func (c *Cluster) Queue(pending ...Job) *Cluster {
	jobs := &c.picture.Jobs
	for _, j := range pending {
		j = j.withDefaults()
		limit := abi.NoLimit
		if j.Limit != 0 {
			limit = uint32(math.Ceil(j.Limit.Seconds()))
		}
		jobs.ID, jobs.Priority = append(jobs.ID, j.ID), append(jobs.Priority, j.Priority)
		jobs.Submitted = append(jobs.Submitted, Now-j.Waited.Milliseconds())
		jobs.Nodes, jobs.CPUs = append(jobs.Nodes, j.Nodes), append(jobs.CPUs, j.CPUs)
		jobs.Memory, jobs.Limit = append(jobs.Memory, j.Memory), append(jobs.Limit, limit)
		jobs.Set, jobs.Count = append(jobs.Set, c.set(j.On)), append(jobs.Count, j.Count)
		jobs.User = append(jobs.User, c.intern(j.User))
		c.pending = append(c.pending, j)
	}
	return c
}

// Promise gives a pending job a backfill reservation from the policy's last plan, on the nodes and starting
// after the duration. Call it in the order of that plan.
func (c *Cluster) Promise(id uint64, in time.Duration, nodes ...int) *Cluster {
	row := slices.Index(c.picture.Jobs.ID, id)
	if row < 0 {
		panic(fmt.Sprintf("job %d is not in the queue", id))
	}
	promises := &c.picture.Promises
	for _, n := range nodes {
		promises.Node = append(promises.Node, uint32(n))
	}
	promises.Job, promises.At = append(promises.Job, uint32(row)), append(promises.At, Now+in.Milliseconds())
	promises.End = append(promises.End, uint32(len(promises.Node)))
	return c
}

// Picture returns the scheduling input for the current state of the cluster.
func (c *Cluster) Picture() *abi.Picture {
	p := c.picture
	c.addGres(&p)
	c.addTakes(&p)
	c.addLevels(&p)
	c.addInputs(&p)
	c.addSplits(&p)
	c.addReclaims(&p)
	c.addComponents(&p)
	c.addAlternatives(&p)
	words := p.SetWords()
	p.Sets = make([]uint64, len(c.sets)*words)
	for i, set := range c.sets {
		bits := p.Sets[i*words : (i+1)*words]
		if set == nil {
			for n := range p.Nodes.Len() {
				bits[n/64] |= 1 << (n % 64)
			}
		}
		for _, n := range set {
			bits[n/64] |= 1 << (n % 64)
		}
	}
	return &p
}

func (j Job) withDefaults() Job {
	j.Nodes, j.CPUs, j.Count = max(j.Nodes, 1), max(j.CPUs, 1), max(j.Count, 1)
	return j
}

// set returns the number of the set of these nodes.
func (c *Cluster) set(on []int) uint32 {
	if on == nil {
		return 0
	}
	for i, known := range c.sets {
		if known != nil && fmt.Sprint(known) == fmt.Sprint(on) {
			return uint32(i)
		}
	}
	c.sets = append(c.sets, on)
	return uint32(len(c.sets) - 1)
}

func (c *Cluster) intern(s string) uint32 {
	i, known := c.strings[s]
	if !known {
		i = uint32(len(c.picture.StringEnds))
		c.strings[s] = i
		c.picture.StringBytes = append(c.picture.StringBytes, s...)
		c.picture.StringEnds = append(c.picture.StringEnds, uint32(len(c.picture.StringBytes)))
	}
	return i
}
