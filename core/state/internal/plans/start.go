package plans

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// adapt gives a pending record what a start has chosen of what it leaves open: one of its
// partitions, a time limit from its shortest on. What it returns gives the record back what it asks for,
// once the start is done or refused, unless the record is what started.
func (ap *Applier) adapt(start core.Start) (undo func(), err error) {
	job := ap.Job(start.Job)
	if job != nil && job.State == core.JobPending && ap.Backlog.Affects(job) {
		return func() {}, core.Refuse(core.Conflict, "plan_job_in_backlog", job.DisplayID())
	}
	if job == nil || job.State != core.JobPending ||
		start.Partition == "" && start.TimeLimit == 0 && ap.Rules.LimitInReservation(job.Spec, ap.At) == job.Spec.TimeLimit &&
			!ap.Rules.Attracts(job.Spec) {
		return func() {}, nil
	}
	asked := job.Spec
	next := *asked
	if start.Partition != "" {
		next.Partition = start.Partition
	}
	shortest, longest := asked.On().MinTime, asked.TimeLimit
	if next.Partition != asked.Partition && next.Omits(core.OmittedTime) {
		there := next
		ap.Rules.Complete(&there)
		longest = there.TimeLimit
	}
	next.TimeLimit = cmp.Or(max(start.TimeLimit, 0), longest)
	switch {
	case !slices.Contains(asked.Partitions(), next.Partition):
		return func() {}, core.Refuse(core.Invalid, "plan_partition_invalid", job.DisplayID(), next.Partition)
	case start.TimeLimit > 0 && (shortest == 0 || start.TimeLimit < shortest || longest != core.Unlimited && start.TimeLimit > longest):
		return func() {}, core.Refuse(core.Invalid, "plan_time_limit_invalid", job.DisplayID(), start.TimeLimit)
	}
	if ap.Has(feature.AllocationLimits) {
		if room, v := ap.Classes.Of(ap.Rules, &next).RoomFrom(ap.Classes.Of(ap.Rules, asked), 1, ap.Counter.Used); room == 0 {
			return func() {}, core.Refuse(core.Conflict, "in_job", job.DisplayID(), v.Coded)
		}
	}
	if next.Partition != asked.Partition && ap.Has(feature.Shares) {
		ap.Rules.Complete(&next)
		next.TimeLimit = cmp.Or(max(start.TimeLimit, 0), longest)
	}
	next = *ap.attracted(&next, start)
	next.TimeLimit = ap.Rules.LimitInReservation(&next, ap.At)
	ap.Usage.SetSpec(ap.EditJob(job.ID), &next)
	return func() {
		if record := ap.Job(start.Job); record.State == core.JobPending {
			ap.Usage.SetSpec(ap.EditJob(record.ID), asked)
		}
	}, nil
}

// start gives an admitted job its nodes.
func (ap *Applier) start(start core.Start, plan *core.Plan) core.JobID {
	job := ap.Job(start.Job)
	if job.ArrayMaster() {
		job = ap.TakeElement(job.ID, job.NextIndices().First())
	} else {
		job = ap.EditJob(job.ID)
	}
	ap.Jobs.Transition(job, core.JobRunning)
	db.ClearReason(job)
	job.Awaits = nil
	lifecycle.EndRecovery(job)
	ap.StartedOrEnded = append(ap.StartedOrEnded, job.ID)
	ap.limitByDeadline(job)
	unused := ap.Restores * core.AttemptsBetweenRestores
	if job.Attempt <= unused && ap.Has(feature.RebuildRecords) { // the count of its starts goes on
		unused += job.Attempt % core.AttemptsBetweenRestores
	}
	job.Attempt = max(job.Attempt, unused) + 1
	job.Placed = &core.Placer{Policy: plan.Policy, Cycle: plan.Cycle, JobsPerCPU: ap.Rules.JobsPerCPU(job.Spec), Blocked: start.Blocked}
	restarts := job.Attempt - 1 - ap.Restores*core.AttemptsBetweenRestores
	if restarts >= core.AttemptsBetweenRestores && ap.Has(feature.Rebuilds) {
		job.Placed.Restarts = restarts
	}
	job.StartedAt = ap.At
	job.Placements = ap.placements(job.Spec, start)
	held := cluster.Held(job.Spec, job.Placements)
	ap.Usage.DrawOnAllowances(job.Spec, &held, 1)
	if size, weighted := ap.Rules.Billing(job.Spec, &held); weighted && ap.Has(feature.Shares) {
		job.Placed.Billing, job.Placed.Weighted = size/1000, true
	}
	for _, placement := range job.Placements {
		node := ap.EditNode(placement.Node)
		node.Allocated = node.Allocated.Plus(job.Holds(placement))
		node.Jobs++
		node.Power.Wanted = false
	}
	ap.CountRunning(job, +1)
	ap.Counter.Take(ap.Usage.TakesOf(job))
	if ap.nodesInUse != nil {
		ap.nodesInUse.Add(ap.Classes.Of(ap.Rules, job.Spec), job.Placements)
	}
	if ap.runSeconds != nil {
		ap.runSeconds.Add(ap.Classes.Of(ap.Rules, job.Spec), job, ap.At)
	}
	if ap.holdings != nil {
		ap.Rules.Hold(ap.holdings, job)
	}
	ap.Usage.Charge(job, usage.ChargeStarts)
	if job.Spec.On().ExclusiveUser || start.Blocked != "" {
		ap.Flush() // later starts must see who owns its nodes
	}
	return job.ID
}

// placements returns what a job gets on nodes that can hold it.
func (ap *Applier) placements(spec *core.JobSpec, start core.Start) []core.Placement {
	count := uint32(len(start.Nodes))
	placements, uneven := make([]core.Placement, count), spec.TasksPerGres() > 0
	for i, need := range ap.needs(spec, start) {
		free := ap.Node(start.Nodes[i]).Free()
		placements[i] = core.Placement{Node: start.Nodes[i], Resources: spec.Takes(need, free)}
		if start.MemoryShares != nil {
			available, yields := free, ap.Classes.Of(ap.Rules, spec).YieldsMemoryShare()
			if yields {
				available = ap.Node(start.Nodes[i]).Capacity
			}
			placements[i].MemoryShareMiB, placements[i].YieldsShare = min(start.MemoryShares[i], available.MemoryMiB), yields
		}
		if start.GPUs != nil {
			if chosen, fits := need.OnGPU(start.GPUs[i], free); fits {
				placements[i].Gres, placements[i].Shards = chosen.Gres, chosen.Shards
			}
		}
		uneven = uneven || start.Shares != nil && start.Shares[i].Tasks != spec.EvenShare(uint32(i), count).Tasks
	}
	for i := uint32(0); uneven && i < count; i++ {
		if placements[i].Tasks = spec.EvenShare(i, count).Tasks; start.Shares != nil {
			placements[i].Tasks = start.Shares[i].Tasks
		}
	}
	return placements
}

// needs returns what a start takes on each of its nodes.
func (ap *Applier) needs(spec *core.JobSpec, start core.Start) (needs []core.Resources) {
	if count := uint32(len(start.Nodes)); !ap.Has(feature.Shares) {
		needs = slices.Repeat([]core.Resources{spec.PerNode(count)}, int(count))
	} else {
		needs = spec.Needs(count, start.Shares)
	}
	if on := spec.On(); on.Layout.HoldsCores() || on.UncountedMemory {
		for i, name := range start.Nodes {
			if node := ap.Node(name); node != nil {
				needs[i] = spec.Charged(needs[i], node.ThreadsPerCore())
			}
		}
	}
	return needs
}

// limitByDeadline gives a staged job that starts a time limit with which it is over by its
// deadline.
func (ap *Applier) limitByDeadline(job *core.Job) {
	if limit := job.LimitAt(ap.At); limit != job.Spec.TimeLimit {
		spec := *job.Spec
		spec.TimeLimit = limit
		job.Spec = &spec
	}
}
