package state

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// levelOfReservationEnds is the feature level from which a running job ends with its reservation.
const levelOfReservationEnds = 6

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

// attracted returns a spec in the first magnetic reservation that allows a start, or else spec itself.
func (e *entry) attracted(spec *core.JobSpec, start core.Start) *core.JobSpec {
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

// endWithReservation lowers the time limit of a started job that would outlast its reservation.
func (e *entry) endWithReservation(job *core.Job) {
	end, bound := e.rules.ReservationEnd(job.Spec, e.at)
	if !bound || e.level < levelOfReservationEnds || job.State != core.JobRunning && job.State != core.JobSuspended {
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
	if e.rules.Reserves() && e.level >= levelOfReservationEnds {
		for job := range e.tables.jobs.in(phaseAllocated) {
			e.endWithReservation(job)
		}
		e.flush()
	}
}
