package gate

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// hashInputs covers the inputs whose change makes all verdicts stale. A gate's own state is not among them, or each
// write would cause the next call.
func hashInputs(g *Gate, q *eligible.Queue, data *abi.Data) uint64 {
	hash := mix(mix(mix(0, g.Edition[0]), g.Edition[1]), q.Nodes.Version)
	for _, feed := range data.Feeds() {
		hash = mix(mix(hash, feed.Version), uint64(feed.Updated))
	}
	if g.Has(abi.InputRunning) {
		for job := range q.Source.Allocated() {
			hash = mix(mix(hash, uint64(job.ID)), uint64(job.Attempt))
		}
	}
	return hash
}

func mix(hash, value uint64) uint64 {
	hash = (hash ^ value + 1) * 0x9e3779b97f4a7c15
	return hash ^ hash>>32
}

// newRequest builds only the inputs that the gate declares.
func newRequest(
	c Cycle, g *Gate, q *eligible.Assessor, priorities *cluster.Priorities, jobs []*eligible.Candidate, data *abi.Data,
) *abi.GateRequest {
	r := &abi.GateRequest{Now: q.Now.UnixMilli(), Jobs: make([]abi.GateJob, len(jobs)), Data: data}
	for i, candidate := range jobs {
		r.Jobs[i] = pendingJob(g, q, priorities, candidate)
	}
	if g.Has(abi.InputRunning) {
		for job := range q.Source.Allocated() {
			r.Running = append(r.Running, runningJob(g, job))
		}
	}
	if g.Has(abi.InputNodes) {
		for _, node := range q.Nodes.List {
			n := abi.GateNode{Name: node.Name, CPUs: node.Capacity.CPUs, GPUs: node.Capacity.Gres.Count("gpu"), Labels: node.Labels}
			if c.Values != nil {
				n.Values = c.Values(node.Name)
			}
			r.Nodes = append(r.Nodes, n)
		}
	}
	return r
}

func describe(g *Gate, job *core.Job) abi.GateJob {
	spec := job.Spec
	j := abi.GateJob{
		ID: uint64(job.ID), Name: spec.Name, User: spec.User, Account: spec.Account, QOS: spec.QOS, Partition: spec.Partition,
		Comment: spec.Comment, Hints: spec.On().Hints, Submitted: job.SubmittedAt.UnixMilli(),
	}
	if g.Has(abi.InputRequests) {
		j.Request = new(plugin.Submission(&core.Submission{Spec: *spec}))
	}
	if spec.TimeLimit != core.Unlimited {
		j.TimeSeconds = uint64(spec.TimeLimit / time.Second)
	}
	return j
}

func pendingJob(g *Gate, a *eligible.Assessor, priorities *cluster.Priorities, c *eligible.Candidate) abi.GateJob {
	j, asked := describe(g, c.Job), cluster.Asked(c.Spec, c.Nodes)
	j.Elements, j.Partition, j.NodeCount = c.Count, c.Spec.Partition, c.Nodes
	j.CPUs, j.MemoryMiB, j.GPUs = asked.CPUs, asked.MemoryMiB, uint64(asked.Gres.Count("gpu"))
	if c.Spec.Exclusive {
		j.CPUs = max(j.CPUs, uint64(c.Nodes)*uint64(c.Need.CPUs))
	}
	// With --time-min, the candidate has its shortest limit, but the job may start with its full one.
	limit := a.InPartition(c.Job.Spec, j.Partition).LimitAt(a.Now)
	j.TimeSeconds = 0
	if limit != core.Unlimited {
		j.TimeSeconds = uint64(limit / time.Second)
	}
	f := priorities.DefaultFactors(c.Job, j.Partition)
	j.WaitedSeconds, j.Priority = uint64(priorities.Waited(c.Job)/time.Second), float64(f.Priority())-core.BasePriority
	j.Factors = abi.PriorityFactors{Age: f.Age, FairShare: f.FairShare, JobSize: f.JobSize, Partition: f.Partition, QOS: f.QOS, Nice: f.Nice}
	return j
}

func runningJob(g *Gate, job *core.Job) abi.GateJob {
	j := describe(g, job)
	j.Start, j.NodeCount = job.StartedAt.UnixMilli(), uint32(len(job.Placements))
	for _, placement := range job.Placements {
		share := placement.Resources
		j.Nodes = append(j.Nodes, placement.Node)
		j.CPUs, j.MemoryMiB, j.GPUs = j.CPUs+uint64(share.CPUs), j.MemoryMiB+share.MemoryMiB, j.GPUs+uint64(share.Gres.Count("gpu"))
	}
	return j
}
