package simulation

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Trace is a workload of which only the sizes are known: which jobs came when, and how long they ran.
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
		Name: "trace", User: j.User,
		Nodes: nodes, MaxNodes: most, Tasks: max(j.Tasks, nodes), CPUsPerTask: j.CPUsPerTask,
		MemoryMiB: j.MemoryMiB, MemPerCPU: j.MemPerCPU, TimeLimit: j.Limit, Nice: j.Nice,
		Account: j.Account, Gres: j.Gres, Terms: j.Terms,
	}
}

// epoch is when a trace without dates begins: 2000 began on a Saturday, as good as any.
var epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// Recorded is what the source of a trace tells beyond it.
type Recorded struct {
	Start time.Time // of the first submission; zero: unknown
	Zone  core.ZoneRule
	Waits []time.Duration // for each job; negative: unknown
}

// Workload converts the trace for a cluster, whose largest node decides over how many nodes a job may spread. recorded
// may be nil.
func (t *Trace) Workload(nodes []Nodes, recorded *Recorded) *Workload {
	recorded = cmp.Or(recorded, &Recorded{})
	w := &Workload{Start: epoch, Dated: !recorded.Start.IsZero(), Requests: make([]Request, len(t.Jobs)), LeftOut: t.LeftOut}
	if w.Dated {
		w.Start, w.Zone = recorded.Start, recorded.Zone
	}
	widest, shared := widestOf(nodes), map[core.JobSpec]*core.Submission{}
	for i := range t.Jobs {
		first, r := &t.Jobs[i], &w.Requests[i]
		r.Submit = w.Start.Add(first.Submit)
		for part := range first.components() {
			spec := part.spec(widest)
			if spec.User = first.User; shared[spec] == nil {
				shared[spec] = &core.Submission{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}
			}
			run := Execution{ID: core.JobID(i + 1), Time: part.Run}
			run.CPUs, run.GPUs = requestedSize(&spec)
			if i < len(recorded.Waits) && recorded.Waits[i] >= 0 {
				run.Started = r.Submit.Add(recorded.Waits[i])
			}
			r.Parts, r.Runs = append(r.Parts, shared[spec]), append(r.Runs, run)
		}
	}
	return w
}

func requestedSize(spec *core.JobSpec) (cpus, gpus uint64) {
	asked := cluster.Asked(spec, max(spec.Nodes, 1))
	return asked.CPUs, uint64(asked.Gres.Count(core.GresGPU))
}

// Sizes returns the measured jobs as a trace, which keeps of each request what FromHistory does.
func (w *Workload) Sizes() *Trace {
	t := &Trace{LeftOut: w.LeftOut}
	for r, run := range w.Jobs() {
		if run.Background {
			continue
		}
		first := sizeOf(&r.Parts[0].Spec, run)
		for last, offset := first, 1; offset < len(r.Parts); last, offset = last.Next, offset+1 {
			last.Next = sizeOf(&r.Parts[offset].Spec, &r.Runs[offset])
		}
		first.Submit = r.Submit.Sub(w.Start)
		t.Jobs = append(t.Jobs, *first)
	}
	t.sort()
	return t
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
	size := sizeOf(job.Spec, &Execution{Time: job.EndedAt.Sub(job.StartedAt)})
	size.Submit = time.Duration(job.SubmittedAt.Unix()) * time.Second
	return size
}

func sizeOf(s *core.JobSpec, run *Execution) *Job {
	nodes := s.Nodes
	if nodes == 1 && s.MaxNodes >= s.Tasks && s.On().GresPerJob == "" { // as for --ntasks without --nodes
		nodes = 0
	}
	return &Job{
		Run: run.Time, MilliGPU: run.MilliGPU, Limit: s.TimeLimit,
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
