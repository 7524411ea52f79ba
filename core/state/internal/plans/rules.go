package plans

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// checkRules returns why the rules forbid to start a job now on nodes that could hold it, or
// nil.
func (ap *Applier) checkRules(job *core.Job, start core.Start) error {
	class, nodes := ap.Classes.Of(ap.Rules, job.Spec), start.Nodes
	if v := class.Standing(job.Spec, uint32(len(nodes))); v != (cluster.Verdict{}) {
		return v.Error(core.Conflict)
	}
	ground, v := ap.Rules.Ground(job.Spec, ap.At)
	if v != (cluster.Verdict{}) {
		return v.Error(core.Conflict)
	}
	for _, name := range nodes {
		if !ap.Rules.Has(class.Partition, ap.Node(name)) {
			return core.Refuse(core.Conflict, "node_outside_partition", name, class.Partition.Name)
		}
		if !ap.Rules.Open(ground, name) {
			return core.Refuse(core.Conflict, "node_reserved", name)
		}
	}
	if err := ap.checkConstraints(job, nodes); err != nil {
		return err
	}
	if v := ap.refusesParts(job.Spec, start); v != (cluster.Verdict{}) {
		return v.Error(core.Conflict)
	}
	held := cluster.Held(job.Spec, ap.placements(job.Spec, start))
	if v := class.Exceeds(&held); v != (cluster.Verdict{}) && ap.Has(feature.AllocationLimits) {
		return v.Error(core.Conflict)
	}
	held.OnlyWholeGPUs = !ap.Has(feature.ShardAllowances)
	if starts, v := ap.Rules.Affords(job.Spec, &held, usage.AllowancesFor(ap.Txn, ap.Rules, job.Spec)); starts == 0 {
		return v.Error(core.Conflict)
	}
	for _, take := range class.Takes(nil, &held) {
		if ap.used(&take.Count)+take.Amount > take.Most && !ap.sharesLimitedNodes(take.Limit, nodes) {
			return take.Verdict().Error(core.Conflict)
		}
	}
	return nil
}

// used returns the usage of a limit while a plan is applied.
func (ap *Applier) used(count *cluster.Count) uint64 {
	if count.Measure == cluster.Minutes && ap.runSeconds == nil {
		ap.Flush()
		ap.runSeconds = cluster.FindRunSeconds(ap.Rules, db.Holders(ap.Txn, ap.Tables.Jobs), ap.At)
	}
	return ap.Counter.Used(count) + ap.runSeconds[*count]
}

// sharesLimitedNodes reports whether a limit on nodes allows these, because each node counts once.
func (ap *Applier) sharesLimitedNodes(limit *cluster.Limit, nodes []string) bool {
	if limit.Measure != cluster.Nodes || !ap.Has(feature.Shares) {
		return false
	}
	return ap.usedNodes().With(limit.Count, nodes) <= limit.Most
}

func (ap *Applier) usedNodes() cluster.NodesInUse {
	if ap.nodesInUse == nil {
		ap.Flush()
		ap.nodesInUse = cluster.FindNodesInUse(ap.Rules, db.Holders(ap.Txn, ap.Tables.Jobs))
	}
	return ap.nodesInUse
}

// checkConstraints returns why a job's own terms forbid it the nodes, or nil.
func (ap *Applier) checkConstraints(job *core.Job, nodes []string) error {
	where := job.Spec.Where()
	if where == nil {
		return nil
	}
	sites := make([]core.Site, len(nodes))
	for i, name := range nodes {
		sites[i] = core.Site{Name: name, Features: ap.Rules.Features(ap.Node(name))}
	}
	return where.Refuses(sites)
}

// exceedsPartitionCPUs returns why the partition's limit on CPUs per node forbids a start, or nil.
func (ap *Applier) exceedsPartitionCPUs(job *core.Job, start core.Start) error {
	p := ap.Classes.Of(ap.Rules, job.Spec).Partition
	if p.MaxCPUsPerNode == 0 {
		return nil
	}
	ap.Flush()
	for _, placement := range ap.placements(job.Spec, start) {
		used := placement.CPUs
		for other := range ap.Tables.Jobs.On(placement.Node) {
			if ap.Rules.CountTogether(other.Spec.Partition, p.Name) {
				used += other.ShareOf(placement.Node).CPUs
			}
		}
		if used > p.MaxCPUsPerNode {
			return core.Refuse(core.Conflict, "partition_cpus_per_node", p.Name, p.MaxCPUsPerNode)
		}
	}
	return nil
}

// refusesParts returns why reserved parts of nodes or reserved licenses forbid a start.
func (ap *Applier) refusesParts(spec *core.JobSpec, start core.Start) cluster.Verdict {
	if !ap.Rules.ReservesParts() {
		return cluster.Verdict{}
	}
	if ap.holdings == nil {
		ap.Flush()
		ap.holdings = ap.Rules.HoldingsOf(db.Holders(ap.Txn, ap.Tables.Jobs))
	}
	nodes := make([]*core.Node, len(start.Nodes))
	for i, name := range start.Nodes {
		nodes[i] = ap.Node(name)
	}
	return ap.Rules.RefusesParts(spec, nodes, ap.needs(spec, start), ap.holdings, ap.At)
}

// attracted returns a spec in the first magnetic or listed reservation that allows a start, or else spec itself.
func (ap *Applier) attracted(spec *core.JobSpec, start core.Start) *core.JobSpec {
	if !ap.Has(feature.ReservationLists) && spec.On().Reservation != "" {
		return spec
	}
	for inside := range ap.Rules.Attracted(spec, ap.At) {
		ground, _ := ap.Rules.Ground(inside, ap.At)
		closed := func(name string) bool { return ap.Node(name) == nil || !ap.Rules.Open(ground, name) }
		wellFormed := len(start.Nodes) > 0 && (start.Shares == nil || len(start.Shares) == len(start.Nodes))
		if wellFormed && !slices.ContainsFunc(start.Nodes, closed) && ap.refusesParts(inside, start) == (cluster.Verdict{}) {
			return inside
		}
	}
	return spec
}

// conflictingJob returns a job of another user that keeps a job off a node, or nil. It ignores the jobs for which
// leaves returns true. Jobs with --exclusive=user must not be staged, and for such a job nothing may be.
func (ap *Applier) conflictingJob(spec *core.JobSpec, node string, leaves func(*core.Job) bool) *core.Job {
	rivals := ap.Tables.Jobs.Owners
	if spec.On().ExclusiveUser {
		rivals = ap.Tables.Jobs.Nodes
	}
	for key, other := range rivals.From(db.Named{Name: node}) {
		if key.Name != node {
			break
		}
		if other = ap.Job(other.ID); other.Spec.UID != spec.UID && other.State.Allocated() && !leaves(other) {
			return other
		}
	}
	return nil
}

// sharesNodes returns why --exclusive=user keeps a job off the nodes now, or nil.
func (ap *Applier) sharesNodes(job *core.Job, nodes []string) error {
	if job.Spec.On().ExclusiveUser {
		ap.Flush()
	}
	for _, node := range nodes {
		if other := ap.conflictingJob(job.Spec, node, func(*core.Job) bool { return false }); other != nil {
			return core.Refuse(core.Conflict, "node_of_other_user", job.DisplayID(), node, other.DisplayID())
		}
	}
	return nil
}

// sharesAfter reports whether --exclusive=user lets a job onto a node once the victims are preempted.
func (ap *Applier) sharesAfter(job *core.Job, node string, victims []core.JobID) bool {
	return ap.conflictingJob(job.Spec, node, func(other *core.Job) bool {
		return other.Exiting() || slices.Contains(victims, other.ID) && ap.Jobs.PreemptMode(other) != core.PreemptSuspend
	}) == nil
}
