package gate

import (
	"cmp"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
	"github.com/rowelhq/rowel/sdk/abi"
)

// hashInputs covers the inputs whose change makes all verdicts stale. A rule's own state is not among them, or each
// write would cause the next call.
func (s *requestSource) hashInputs() uint64 {
	g := s.gate
	hash := mix(g.editionHash(), s.assessor.Nodes.Version)
	for _, feed := range s.data.Read(s.View, g.Name, g.Inputs).Feeds() {
		hash = mix(mix(hash, feed.Version), uint64(feed.Updated))
	}
	if s.outlook != nil { // each has verdicts of its own
		return hash
	}
	if g.Has(abi.InputRunning) || g.Has(abi.InputFree) {
		for job := range s.assessor.Source.Allocated() {
			hash = mix(mix(hash, uint64(job.ID)), uint64(job.Attempt))
		}
	}
	return mix(hash, s.Counts.versionFor(*g))
}

func mix(hash, value uint64) uint64 {
	hash = (hash ^ value + 1) * 0x9e3779b97f4a7c15
	return hash ^ hash>>32
}

// requestSource builds the requests of one rule, with only the inputs that it declares.
type requestSource struct {
	Cycle
	gate       *Gate
	assessor   *eligible.Assessor
	priorities *cluster.Priorities
	data       *plugindata.Reader

	outlook  *outlook                  // nil: the requests show the cluster as it is
	counts   map[string]float64        // of the outlook; see countOutlook
	smallest map[uint32]core.Resources // by set of nodes
	parents  map[string][]string       // by account
}

func newRequestSource(c Cycle, g *Gate, q *eligible.Queue, data *plugindata.Reader) *requestSource {
	return &requestSource{Cycle: c, gate: g, assessor: &q.Assessor, priorities: q.Priorities, data: data}
}

// pending returns the request for verdicts on some jobs.
func (s *requestSource) pending(jobs []*eligible.Candidate) *abi.GateRequest {
	r := s.withoutJobs(len(jobs))
	// The verdicts of other rules are shared with the real cluster.
	hasStrangers := s.outlook != nil && s.outlook.hasStrangers && s.gate.dependsOnRunningJobs()
	for i, c := range jobs {
		r.Jobs = append(r.Jobs, s.pendingJob(c))
		if hasStrangers {
			giveToStranger(&r.Jobs[i])
		}
	}
	return r
}

// counting returns the request for the amounts of some running jobs.
func (s *requestSource) counting(jobs []*eligible.Candidate) *abi.GateRequest {
	r := s.running(jobs)
	r.Counting, r.Counts = true, nil
	return r
}

// costing returns the request for the costs of preempting some running jobs.
func (s *requestSource) costing(jobs []*eligible.Candidate) *abi.GateRequest {
	r := s.running(jobs)
	r.Costing = true
	return r
}

func (s *requestSource) running(jobs []*eligible.Candidate) *abi.GateRequest {
	r := s.withoutJobs(len(jobs))
	for _, c := range jobs {
		r.Jobs = append(r.Jobs, s.runningJob(c.Job))
	}
	return r
}

func (s *requestSource) withoutJobs(room int) *abi.GateRequest {
	g, a := s.gate, s.assessor
	r := &abi.GateRequest{
		Now: a.Now.UnixMilli(), Jobs: make([]abi.GateJob, 0, room), Counts: s.Counts.of(g),
		Weights: factorsOf(s.priorities.Weights()), Data: s.data.Read(s.View, g.Name, g.Inputs),
	}
	if s.outlook != nil {
		r.Counts = s.counts
	}
	if g.Has(abi.InputTimeZone) {
		r.TimeZone = s.TimeZone
	}
	if g.Has(abi.InputRunning) {
		r.Running = s.runningJobs()
	}
	if g.Has(abi.InputNodes) {
		for row, free := range s.freeResources() {
			r.Nodes = append(r.Nodes, s.node(row, free))
		}
	}
	return r
}

func (s *requestSource) node(row int, free core.Resources) abi.GateNode {
	node := s.assessor.Nodes.List[row]
	rules := s.assessor.Source.Rules()
	n := abi.GateNode{
		Name: node.Name, CPUs: node.Capacity.CPUs, MemoryMiB: node.Capacity.MemoryMiB, GPUs: node.Capacity.Gres.Count("gpu"),
		Labels: node.Labels, Features: rules.Features(node), Partitions: rules.PartitionsOf(node),
	}
	if s.Values != nil {
		n.Values = s.Values(node.Name)
	}
	if s.gate.Has(abi.InputFree) {
		n.Free = &abi.FreeResources{CPUs: free.CPUs, MemoryMiB: free.MemoryMiB, GPUs: free.Gres.Count("gpu")}
	}
	return n
}

func (s *requestSource) describe(job *core.Job) abi.GateJob {
	spec := job.Spec
	j := abi.GateJob{
		ID: uint64(job.ID), Name: spec.Name, User: spec.User, Account: spec.Account, QOS: spec.QOS, Partition: spec.Partition,
		Comment: spec.Comment, Hints: spec.On().Hints, Submitted: job.SubmittedAt.UnixMilli(), TimeSeconds: secondsOf(spec.TimeLimit),
		Attempt: job.StartNumber(), ParentAccounts: s.parentsOf(spec.Account),
	}
	if job.Pause != nil && job.Pause.EarlierNodes != "" {
		j.EarlierNodes, _ = core.ExpandHosts(job.Pause.EarlierNodes) // FoldHosts has made the list
	}
	if s.gate.Has(abi.InputRequests) {
		j.Request = new(plugin.Submission(&core.Submission{Spec: *spec}))
	}
	return j
}

func (s *requestSource) parentsOf(account string) []string {
	return lazymap.Get(&s.parents, account, func() (parents []string) {
		for name := range s.assessor.Source.Rules().AccountPath(account) {
			if name != account {
				parents = append(parents, name)
			}
		}
		return parents
	})
}

func secondsOf(limit time.Duration) uint64 {
	if limit == core.Unlimited {
		return 0
	}
	return uint64(limit / time.Second)
}

func (s *requestSource) pendingJob(c *eligible.Candidate) abi.GateJob {
	j, a := s.describe(c.Job), s.assessor
	j.Elements, j.Partition, j.NodeCount = c.Count, c.Spec.Partition, c.Nodes
	if c.Job.Spec.On().Partitions != "" {
		j.Partitions = c.Job.Spec.Partitions()
	}
	asked := cluster.Asked(c.Spec, c.Nodes)
	j.CPUs = asked.CPUs
	j.MemoryMiB = asked.MemoryMiB
	j.GPUs = uint64(asked.Gres.Count("gpu"))
	if c.Spec.Exclusive || c.Spec.On().NodeMemory {
		each := c.Spec.Takes(c.Allocation(), s.smallestIn(c))
		nodes := uint64(c.Nodes)
		j.MemoryMiB = max(j.MemoryMiB, nodes*each.MemoryMiB)
		if c.Spec.Exclusive {
			j.CPUs = max(j.CPUs, nodes*uint64(max(c.Need.CPUs, each.CPUs)))
			j.GPUs = max(j.GPUs, nodes*uint64(each.Gres.Count("gpu")))
		}
	}
	// With --time-min, the candidate has its shortest limit, but the job may start with its full one.
	j.TimeSeconds = secondsOf(a.InPartition(c.Job.Spec, j.Partition).LimitAt(a.Now))
	f := s.priorities.DefaultFactors(c.Job, j.Partition)
	j.WaitedSeconds = uint64(s.priorities.Waited(c.Job) / time.Second)
	j.Priority = float64(f.Priority()) - core.BasePriority
	j.Factors = factorsOf(f)
	return j
}

// smallestIn returns the least of each resource that any node in a candidate's set has.
func (s *requestSource) smallestIn(c *eligible.Candidate) core.Resources {
	least, known := s.smallest[c.Set]
	if known || c.Size == 0 {
		return least
	}
	for row := range s.assessor.Match.Sets.Nodes(c.Set).All() {
		has := s.assessor.Nodes.List[row].Capacity
		if !known {
			least, known = has, true
		}
		least.CPUs = min(least.CPUs, has.CPUs)
		least.MemoryMiB = min(least.MemoryMiB, has.MemoryMiB)
		if has.Gres.Count("gpu") < least.Gres.Count("gpu") {
			least.Gres, least.Shards = has.Gres, has.Shards
		}
	}
	lazymap.Set(&s.smallest, c.Set, least)
	return least
}

func factorsOf(f cluster.Factors) abi.PriorityFactors {
	return abi.PriorityFactors{Age: f.Age, FairShare: f.FairShare, JobSize: f.JobSize, Partition: f.Partition, QOS: f.QOS, Nice: f.Nice}
}

func (s *requestSource) runningJob(job *core.Job) abi.GateJob {
	j := s.describe(job)
	setPlacements(&j, job.StartedAt, job.Placements)
	if s.JobValues != nil {
		j.Values = s.JobValues(job)
	}
	return j
}

// plannedJob describes a start of a plan, with what it would be given on its nodes.
func (s *requestSource) plannedJob(start core.Start) abi.GateJob {
	a, job := s.assessor, s.assessor.Source.Job(start.Job)
	spec := a.InPartition(job.Spec, cmp.Or(start.Partition, job.Spec.Partition))
	count := uint32(len(start.Nodes))
	j := s.pendingJob(&eligible.Candidate{Request: &eligible.Request{Shape: match.Shape{Nodes: count}, Spec: spec}, Job: job, Count: 1})
	placements := make([]core.Placement, count)
	for i, need := range spec.Needs(count, start.Shares) {
		name := start.Nodes[i]
		placements[i] = core.Placement{Node: name, Resources: spec.Takes(need, a.Nodes.List[a.Nodes.Rows[name]].Capacity)}
	}
	setPlacements(&j, a.Now, placements)
	if start.TimeLimit != 0 {
		j.TimeSeconds = secondsOf(start.TimeLimit)
	}
	return j
}

// setPlacements gives a job its nodes, and the sizes that follow from them.
func setPlacements(j *abi.GateJob, start time.Time, placements []core.Placement) {
	j.Start, j.NodeCount = start.UnixMilli(), uint32(len(placements))
	j.CPUs, j.MemoryMiB, j.GPUs = 0, 0, 0
	for _, placement := range placements {
		j.Nodes = append(j.Nodes, placement.Node)
		j.CPUs += uint64(placement.CPUs)
		j.MemoryMiB += placement.MemoryMiB
		j.GPUs += uint64(placement.Gres.Count("gpu"))
	}
}
