package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// permits returns why the rules forbid to start a job now on nodes that could hold it, or
// nil.
func (e *entry) permits(job *core.Job, start core.Start) error {
	class, nodes := e.classes.Of(e.rules, job.Spec), start.Nodes
	if v := class.Standing(job.Spec, uint32(len(nodes))); v != (cluster.Verdict{}) {
		return v.Error(core.Conflict)
	}
	ground, v := e.rules.Ground(job.Spec, e.at)
	if v != (cluster.Verdict{}) {
		return v.Error(core.Conflict)
	}
	for _, name := range nodes {
		if !e.rules.Has(class.Partition, e.node(name)) {
			return core.Refuse(core.Conflict, "node_outside_partition", name, class.Partition.Name)
		}
		if !e.rules.Open(ground, name) {
			return core.Refuse(core.Conflict, "node_reserved", name)
		}
	}
	if err := e.suits(job, nodes); err != nil {
		return err
	}
	if v := e.refusesParts(job.Spec, start); v != (cluster.Verdict{}) {
		return v.Error(core.Conflict)
	}
	held := cluster.Held(job.Spec, e.placements(job.Spec, start))
	if v := class.Exceeds(&held); v != (cluster.Verdict{}) && e.has(feature.AllocationLimits) {
		return v.Error(core.Conflict)
	}
	held.OnlyWholeGPUs = !e.has(feature.ShardAllowances)
	if starts, v := e.rules.Affords(job.Spec, &held, allowancesFor(e.txn, e.rules, job.Spec)); starts == 0 {
		return v.Error(core.Conflict)
	}
	for _, take := range class.Takes(nil, &held) {
		if e.used(&take.Count)+take.Amount > take.Most && !e.sharesLimitedNodes(take.Limit, nodes) {
			return take.Verdict().Error(core.Conflict)
		}
	}
	return nil
}

// used returns the usage of a limit while a plan is applied.
func (e *entry) used(count *cluster.Count) uint64 {
	if count.Measure == cluster.Minutes && e.runSeconds == nil {
		e.flush()
		e.runSeconds = cluster.FindRunSeconds(e.rules, e.tables.jobs.in(phaseAllocated), e.at)
	}
	return e.account.used(count) + e.runSeconds[*count]
}

// sharesLimitedNodes reports whether a limit on nodes allows these, because each node counts once.
func (e *entry) sharesLimitedNodes(limit *cluster.Limit, nodes []string) bool {
	if limit.Measure != cluster.Nodes || !e.has(feature.Shares) {
		return false
	}
	return e.usedNodes().With(limit.Count, nodes) <= limit.Most
}

func (e *entry) usedNodes() cluster.NodesInUse {
	if e.nodesInUse == nil {
		e.flush()
		e.nodesInUse = cluster.FindNodesInUse(e.rules, e.tables.jobs.in(phaseAllocated))
	}
	return e.nodesInUse
}

// suits returns why a job's own terms forbid it the nodes, or nil.
func (e *entry) suits(job *core.Job, nodes []string) error {
	where := job.Spec.On().Where()
	if where == nil {
		return nil
	}
	sites := make([]core.Site, len(nodes))
	for i, name := range nodes {
		sites[i] = core.Site{Name: name, Features: e.rules.Features(e.node(name))}
	}
	return where.Refuses(sites)
}

// enroll gives submissions what they leave to the cluster and takes what they need of its
// limits, or returns why one may not be queued and takes nothing.
func (e *entry) enroll(submissions []core.Submission) error {
	var taken []cluster.Take
	var components cluster.ComponentSum
	for i := range submissions {
		spec := &submissions[i].Spec
		e.rules.Assign(spec)
		mark(spec, core.OmittedWallLimits, false)
		class, err := e.admitted(spec)
		if v := e.reserved(spec); err == nil && v != (cluster.Verdict{}) {
			err = v.Error(core.Denied)
		}
		if spec.On().HetOffset == 0 {
			components = cluster.ComponentSum{}
		}
		if err == nil && spec.On().HetSize > 0 {
			err = components.Add(class, spec)
		}
		jobs := uint32(1)
		if spec.Array != nil {
			jobs = spec.Array.Indices.Len()
		}
		takes := class.Queued(nil, jobs)
		if limit := e.account.lacks(takes); err == nil && limit != nil {
			err = core.Refuse(core.Exhausted, "submit_limit_reached", limit.Verdict().Coded)
		}
		if err != nil {
			e.giveBack(taken)
			return inSubmission(err, i, len(submissions))
		}
		e.account.take(takes)
		taken = append(taken, takes...)
	}
	return nil
}

// revise gives a changed spec what it leaves to the cluster, or returns why a record may
// not have it.
func (e *entry) revise(job *core.Job, next *core.JobSpec, update *core.UpdateJobs) error {
	c := &update.Changes
	if c.TimeLimit != nil && (*c.TimeLimit != job.Spec.TimeLimit || job.Spec.Omits(core.OmittedTime)) {
		exempt := update.Owner == nil && *c.TimeLimit != core.Unlimited && e.classes.Of(e.rules, next).FollowsSlurm()
		mark(next, core.OmittedWallLimits, exempt)
	}
	if job.State == core.JobRunning {
		next.Partition = job.Spec.Partition // an update may repeat its list, which can begin with another
	}
	if job.State == core.JobRunning && c.Reservation != nil {
		return e.refuseReservation(job, next)
	} else if job.State != core.JobPending {
		return nil
	}
	e.rules.Assign(next)
	moves := cluster.KeyOf(next) != cluster.KeyOf(job.Spec)
	if e.has(feature.AllocationLimits) {
		moves = moves || next.On().Partitions != "" && next.On().Partitions != job.Spec.On().Partitions
		if p, err := e.rules.Partition(next.Partition); err == nil && p.RequiresReservation {
			moves = moves || next.On().Reservation != job.Spec.On().Reservation
		}
		if next.Account != job.Spec.Account || next.On().Reservation != job.Spec.On().Reservation {
			if v := e.reserved(next); v != (cluster.Verdict{}) {
				return v.Error(core.Denied)
			}
		}
	}
	unreserves := job.Spec.On().Reservation != "" && e.classes.Of(e.rules, next).LacksReservation(next)
	if !moves && !unreserves && next.TimeLimit == job.Spec.TimeLimit && next.Size() == job.Spec.Size() && c.Size == (core.SizeChanges{}) {
		return nil
	}
	if !moves {
		return e.classes.Of(e.rules, next).Keep(next)
	}
	if c.TimeLimit == nil || update.Owner != nil {
		mark(next, core.OmittedWallLimits, false) // it was for the limits that the job had
	}
	class, err := e.admitted(next)
	if err != nil {
		return err
	}
	before := e.queuedOf(job)
	e.giveBack(before)
	defer e.account.take(before)
	if limit := e.account.lacks(class.Queued(nil, elements(job))); limit != nil {
		return core.Refuse(core.Exhausted, "submit_limit_reached", limit.Verdict().Coded)
	}
	return nil
}

// respecify gives a staged record another spec, and its place in the limits of that.
func (e *entry) respecify(job *core.Job, next *core.JobSpec) {
	before := e.queuedOf(job)
	job.Spec = next
	e.giveBack(before)
	e.account.take(e.queuedOf(job))
}
