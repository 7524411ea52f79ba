package queue

import (
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// admit lets a spec into its partition. Of several partitions it keeps those that take it, the
// first as its own; one that does not exist is an error beside any other.
func (q *Queue) admit(spec *core.JobSpec) (*cluster.Class, error) {
	class, listed := q.Classes.Of(q.Rules, spec), spec.On().Partitions != ""
	if q.Has(feature.PartitionAlternatives) && spec.TimeLimit == core.Unlimited && (listed || class.DerivesTime()) {
		db.SetOmitted(spec, core.OmittedTime, true)
	}
	if !listed {
		return class, class.Admit(spec)
	}
	var admitted []string
	var chosen core.JobSpec
	var refused error
	for _, name := range spec.Partitions() {
		if _, err := q.Rules.Partition(name); err != nil {
			return class, err
		}
		as := *spec
		as.Partition = name
		switch err := q.Classes.Of(q.Rules, &as).Admit(&as); {
		case core.CodeOf(err) == "partition_needs_reservation":
			return class, err // the whole list, as in Slurm
		case err != nil && refused == nil:
			refused = err
		case err == nil && len(admitted) == 0:
			chosen = as
			fallthrough
		case err == nil:
			admitted = append(admitted, name)
		}
	}
	if len(admitted) == 0 {
		return class, refused
	}
	terms := *chosen.Terms
	if terms.Partitions = ""; len(admitted) > 1 {
		terms.Partitions = strings.Join(admitted, ",")
	}
	if q.Has(feature.PartitionAlternatives) && len(admitted) > 1 {
		chosen.MaxNodes = spec.MaxNodes
	}
	chosen.Terms = &terms
	*spec = chosen
	return q.Classes.Of(q.Rules, spec), nil
}

// admitAll gives submissions what they leave to the cluster and takes what they need of its
// limits, or returns why one may not be queued and takes nothing.
func (q *Queue) admitAll(submissions []core.Submission) error {
	var taken []cluster.Take
	var components cluster.ComponentSum
	for i := range submissions {
		spec := &submissions[i].Spec
		q.Rules.Assign(spec)
		db.SetOmitted(spec, core.OmittedWallLimits, false)
		class, err := q.admit(spec)
		if v := q.Reservations.CheckAccess(spec); err == nil && v != (cluster.Verdict{}) {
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
		if limit := q.Counter.Exceeded(takes); err == nil && limit != nil {
			err = core.Refuse(core.Exhausted, "submit_limit_reached", limit.Verdict().Coded)
		}
		if err != nil {
			q.Usage.Release(taken)
			return inSubmission(err, i, len(submissions))
		}
		q.Counter.Take(takes)
		taken = append(taken, takes...)
		q.setBilling(spec)
	}
	return nil
}

// setBilling records the weighted size of an admitted request, which listings show as Slurm's ReqTRES.
func (q *Queue) setBilling(spec *core.JobSpec) {
	origin := spec.From()
	origin.Billing, origin.Weighted = 0, false
	asked := cluster.Asked(spec, max(spec.Nodes, 1))
	if size, weighted := q.Rules.Billing(spec, &asked); weighted && q.Has(feature.RequestedBilling) {
		origin.Billing, origin.Weighted = size/1000, true
	}
	switch origin {
	case spec.From():
	case core.Origin{}:
		spec.Origin = nil
	default:
		spec.Origin = &origin
	}
}

// admitUpdate gives a changed spec what it leaves to the cluster, or returns why a record may
// not have it.
func (q *Queue) admitUpdate(job *core.Job, next *core.JobSpec, update *core.UpdateJobs) error {
	c := &update.Changes
	if c.TimeLimit != nil && (*c.TimeLimit != job.Spec.TimeLimit || job.Spec.Omits(core.OmittedTime)) {
		exempt := update.Owner == nil && *c.TimeLimit != core.Unlimited && q.Classes.Of(q.Rules, next).FollowsSlurm()
		db.SetOmitted(next, core.OmittedWallLimits, exempt)
	}
	if job.State == core.JobRunning {
		next.Partition = job.Spec.Partition // an update may repeat its list, which can begin with another
	}
	if job.State == core.JobRunning && c.Reservation != nil {
		return q.Reservations.CheckChange(job, next)
	} else if job.State != core.JobPending {
		return nil
	}
	q.Rules.Assign(next)
	moves := cluster.KeyOf(next) != cluster.KeyOf(job.Spec)
	if q.Has(feature.AllocationLimits) {
		moves = moves || next.On().Partitions != "" && next.On().Partitions != job.Spec.On().Partitions
		if p, err := q.Rules.Partition(next.Partition); err == nil && p.RequiresReservation {
			moves = moves || next.On().Reservation != job.Spec.On().Reservation
		}
		if next.Account != job.Spec.Account || next.On().Reservation != job.Spec.On().Reservation {
			if v := q.Reservations.CheckAccess(next); v != (cluster.Verdict{}) {
				return v.Error(core.Denied)
			}
		}
	}
	unreserves := job.Spec.On().Reservation != "" && q.Classes.Of(q.Rules, next).LacksReservation(next)
	if !moves && !unreserves && next.TimeLimit == job.Spec.TimeLimit && next.Size() == job.Spec.Size() && c.Size == (core.SizeChanges{}) {
		return nil
	}
	if !moves {
		return q.Classes.Of(q.Rules, next).Keep(next)
	}
	if c.TimeLimit == nil || update.Owner != nil {
		db.SetOmitted(next, core.OmittedWallLimits, false) // it was for the limits that the job had
	}
	class, err := q.admit(next)
	if err != nil {
		return err
	}
	before := q.Usage.QueuedOf(job)
	q.Usage.Release(before)
	defer q.Counter.Take(before)
	if limit := q.Counter.Exceeded(class.Queued(nil, db.Elements(job))); limit != nil {
		return core.Refuse(core.Exhausted, "submit_limit_reached", limit.Verdict().Coded)
	}
	return nil
}
