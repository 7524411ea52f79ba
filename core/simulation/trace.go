package simulation

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Trace is a workload: which jobs came when, and how long they ran.
type Trace struct {
	Jobs    []Job // by Submit
	LeftOut int   // jobs of which there is too little to run them: cancelled in the queue, or without processors

	// What the trace says of the machine that it is of; 0: nothing.
	MaxNodes, MaxCPUs uint32
}

// Job is one job of a trace.
type Job struct {
	Submit time.Duration // since the trace began
	Run    time.Duration // what it takes if nobody ends it
	Limit  time.Duration // what its owner asked for; core.Unlimited

	Nodes       uint32 // 0: any number
	Tasks       uint32
	CPUsPerTask uint32
	MemPerCPU   uint64 // MiB; 0: not constrained
	MemoryMiB   uint64 // on each node; 0: not constrained
	Nice        uint32
	User        string
	Account     string
	Gres        core.Gres   // on each node
	Terms       *core.Terms // policy hints and further GPU requests; nil: none

	// MilliGPU is how many thousandths the job needs of the one GPU in Gres; 0: all. AdaptGres turns it into shards.
	MilliGPU uint32

	// Next is the next component of a heterogeneous job; nil: none. It has the Submit and the User of the first, and ends
	// with that one unless its own Run or Limit is shorter.
	Next *Job
}

// sort puts the jobs in the order in which they came: archives are written as jobs end.
func (t *Trace) sort() {
	slices.SortStableFunc(t.Jobs, func(a, b Job) int { return cmp.Compare(a.Submit, b.Submit) })
	if len(t.Jobs) == 0 {
		return
	}
	for i, first := 0, t.Jobs[0].Submit; i < len(t.Jobs); i++ {
		t.Jobs[i].Submit -= first
	}
}

// spec returns what the job asks a cluster of nodes of one size for.
func (j *Job) spec(cpus uint32) core.JobSpec {
	nodes, most := j.Nodes, uint32(0)
	if nodes == 0 {
		perNode := max(cpus/j.CPUsPerTask, 1)
		if nodes = (j.Tasks + perNode - 1) / perNode; j.Tasks > nodes {
			most = min(j.Tasks, core.MaxNodesPerJob)
		}
	}
	return core.JobSpec{
		Name: "trace", User: j.User, Partition: core.DefaultPartition,
		Nodes: nodes, MaxNodes: most, Tasks: max(j.Tasks, nodes), CPUsPerTask: j.CPUsPerTask,
		MemoryMiB: j.MemoryMiB, MemPerCPU: j.MemPerCPU, TimeLimit: j.Limit, Nice: j.Nice,
		Account: j.Account, Gres: j.Gres, Terms: j.Terms,
	}
}

// FromHistory makes a trace of jobs that are over. Of what they asked for it keeps the size, the time limit, the
// priority, the user, the account, generic resources and policy hints.
func FromHistory(jobs []*core.Job) *Trace {
	type attempt struct {
		id     core.JobID
		number uint32
	}
	t, components := &Trace{}, map[attempt]*core.Job{}
	for _, job := range jobs {
		if job.HetLeader() != 0 && hasRun(job) {
			components[attempt{job.ID, job.Attempt}] = job
		}
	}
	for _, job := range jobs {
		if job.Spec.On().HetOffset > 0 {
			continue
		}
		if !hasRun(job) {
			t.LeftOut++
			continue
		}
		first := fromRecord(job)
		last := first
		for id := range job.Components() {
			if component := components[attempt{id, job.Attempt}]; component != nil && id != job.ID {
				last.Next = fromRecord(component)
				last = last.Next
			}
		}
		t.Jobs = append(t.Jobs, *first)
	}
	t.sort()
	return t
}

func hasRun(job *core.Job) bool { return !job.StartedAt.IsZero() && job.State.Terminal() }

func fromRecord(job *core.Job) *Job {
	s, nodes := job.Spec, job.Spec.Nodes
	if nodes == 1 && s.MaxNodes >= s.Tasks && s.On().GresPerJob == "" { // as for --ntasks without --nodes
		nodes = 0
	}
	return &Job{
		Submit: time.Duration(job.SubmittedAt.Unix()) * time.Second, Run: job.EndedAt.Sub(job.StartedAt), Limit: s.TimeLimit,
		Nodes: nodes, Tasks: s.Tasks, CPUsPerTask: s.CPUsPerTask, MemPerCPU: s.MemPerCPU, MemoryMiB: s.MemoryMiB, Nice: s.Nice, User: s.User,
		Account: s.Account, Gres: s.Gres, Terms: simulatedTerms(s.Terms),
	}
}

func simulatedTerms(t *core.Terms) *core.Terms {
	if t == nil || len(t.Hints) == 0 && t.GresPerTask == "" && t.GresPerJob == "" {
		return nil
	}
	return &core.Terms{Hints: t.Hints, GresPerTask: t.GresPerTask, GresPerJob: t.GresPerJob}
}

// IgnoreGres removes the requests for generic resources, to run the trace on nodes that have none.
func (t *Trace) IgnoreGres() {
	for job := range t.requests() {
		if job.Gres = ""; job.Terms != nil {
			job.Terms = simulatedTerms(&core.Terms{Hints: job.Terms.Hints})
		}
	}
}
