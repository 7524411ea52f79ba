package state

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// reserved returns why a staged spec cannot use a reservation that it names, now or later.
func (e *entry) reserved(spec *core.JobSpec) cluster.Verdict {
	names := spec.Reservations()
	root := e.has(feature.ReservationLists) && spec.UID == 0 && spec.User == "root"
	mark(spec, core.OmittedReservationAccess, root && len(names) > 0)
	if len(names) > 1 && !e.has(feature.ReservationLists) {
		return cluster.Why(core.ReasonReservationDeleted, "reservation_not_found", spec.On().Reservation)
	}
	return e.rules.Reserved(spec, e.at)
}

// refusesParts returns why reserved parts of nodes or reserved licenses forbid a start.
func (e *entry) refusesParts(spec *core.JobSpec, start core.Start) cluster.Verdict {
	if !e.rules.ReservesParts() {
		return cluster.Verdict{}
	}
	if e.holdings == nil {
		e.flush()
		e.holdings = e.rules.HoldingsOf(e.tables.jobs.in(phaseAllocated))
	}
	nodes := make([]*core.Node, len(start.Nodes))
	for i, name := range start.Nodes {
		nodes[i] = e.node(name)
	}
	return e.rules.RefusesParts(spec, nodes, e.needs(spec, start), e.holdings, e.at)
}

// attracted returns a spec in the first magnetic or listed reservation that allows a start, or else spec itself.
func (e *entry) attracted(spec *core.JobSpec, start core.Start) *core.JobSpec {
	if !e.has(feature.ReservationLists) && spec.On().Reservation != "" {
		return spec
	}
	for inside := range e.rules.Attracted(spec, e.at) {
		ground, _ := e.rules.Ground(inside, e.at)
		closed := func(name string) bool { return e.node(name) == nil || !e.rules.Open(ground, name) }
		wellFormed := len(start.Nodes) > 0 && (start.Shares == nil || len(start.Shares) == len(start.Nodes))
		if wellFormed && !slices.ContainsFunc(start.Nodes, closed) && e.refusesParts(inside, start) == (cluster.Verdict{}) {
			return inside
		}
	}
	return spec
}

// leaveMagneticReservation takes a staged record that is pending again out of the reservation that it ran in, if
// it did not name that.
func leaveMagneticReservation(job *core.Job, ranIn string) {
	if job.Spec.Omits(core.OmittedReservation) {
		spec, origin := *job.Spec, job.Spec.From()
		spec.Terms, spec.Origin = new(*spec.On()), &origin
		origin.Omitted &^= core.OmittedReservation
		if spec.Terms.Reservation == ranIn {
			spec.Terms.Reservation = ""
		}
		if origin == (core.Origin{}) {
			spec.Origin = nil
		}
		job.Spec = &spec
	}
}

// refuseReservation returns why a running job may not have the reservation of its next spec. It keeps its nodes.
func (e *entry) refuseReservation(job *core.Job, next *core.JobSpec) error {
	name, class := next.On().Reservation, e.classes.Of(e.rules, next)
	end, bound := e.rules.ReservationEnd(next, e.at)
	switch v := e.reserved(next); {
	case !e.has(feature.ReservationEnds):
		return core.Refuse(core.Conflict, "update_job_started", job.DisplayID(), job.State, "name, comment and time limit")
	case name == job.Spec.On().Reservation:
	case v != (cluster.Verdict{}):
		return v.Error(core.Denied)
	case len(next.Reservations()) > 1:
		return core.Refuse(core.Invalid, "reservations_of_running_job", job.DisplayID())
	case bound && !end.After(e.at): // between two occurrences it would end at once
		_, v = e.rules.Ground(next, e.at)
		return v.Error(core.Conflict)
	case class.LacksReservation(next):
		return core.Refuse(core.Denied, "qos_requires_reservation", next.QOS)
	case name == "" && class.Partition.RequiresReservation:
		return core.Refuse(core.Denied, "partition_needs_reservation", next.Partition)
	}
	return nil
}

// endWithReservation lowers the time limit of a started job that would outlast its reservation.
func (e *entry) endWithReservation(job *core.Job) {
	end, bound := e.rules.ReservationEnd(job.Spec, e.at)
	if !bound || !e.has(feature.ReservationEnds) || job.State != core.JobRunning && job.State != core.JobSuspended {
		return
	}
	left := min(job.Ran(e.at)+min(end.Sub(e.at), core.MaxTimeLimit), core.MaxTimeLimit)
	if limit := max(left.Truncate(time.Second), time.Second); job.Spec.TimeLimit == core.Unlimited || limit < job.Spec.TimeLimit {
		next := *job.Spec
		next.TimeLimit = limit
		e.respecify(e.editJob(job.ID), &next)
	}
}

// endWithReservations is endWithReservation for all jobs.
func (e *entry) endWithReservations() {
	if e.rules.Reserves() && e.has(feature.ReservationEnds) {
		for job := range e.tables.jobs.in(phaseAllocated) {
			e.endWithReservation(job)
		}
		e.flush()
	}
}
