// Package reservations decides which jobs may name an advance reservation, and ends jobs with theirs. Package plans
// checks starts against reservations.
package reservations

import (
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// Checker is this part of the state machine for one log entry.
type Checker struct {
	*db.Tx
	Usage *usage.Ledger
}

// CheckAccess returns why a staged spec cannot use a reservation that it names, now or later.
func (c *Checker) CheckAccess(spec *core.JobSpec) cluster.Verdict {
	names := spec.Reservations()
	root := c.Has(feature.ReservationLists) && spec.UID == 0 && spec.User == "root"
	db.SetOmitted(spec, core.OmittedReservationAccess, root && len(names) > 0)
	if len(names) > 1 && !c.Has(feature.ReservationLists) {
		return cluster.Why(core.ReasonReservationDeleted, "reservation_not_found", spec.On().Reservation)
	}
	return c.Rules.Reserved(spec, c.At)
}

// LeaveMagneticReservation takes a staged record that is pending again out of the reservation that it ran in, if
// it did not name that.
func LeaveMagneticReservation(job *core.Job, ranIn string) {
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

// LeaveEnded takes a pending job out of those of its reservations that have ended, and reports whether it had any.
func (c *Checker) LeaveEnded(job *core.Job) bool {
	names := job.Spec.Reservations()
	left := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return c.Rules.ReservationEnded(name, c.At) })
	if len(left) == len(names) || !c.Has(feature.EndedReservations) {
		return false
	}
	next := *job.Spec
	next.Terms = new(*next.On())
	next.Terms.Reservation = strings.Join(left, ",")
	c.Usage.SetSpec(c.EditJob(job.ID), &next)
	return true
}

// CheckChange returns why a running job may not have the reservation of its next spec. It keeps its nodes.
func (c *Checker) CheckChange(job *core.Job, next *core.JobSpec) error {
	name, class := next.On().Reservation, c.Classes.Of(c.Rules, next)
	end, bound := c.Rules.ReservationEnd(next, c.At)
	switch v := c.CheckAccess(next); {
	case !c.Has(feature.ReservationEnds):
		return core.Refuse(core.Conflict, "update_job_started", job.DisplayID(), job.State, "name, comment and time limit")
	case name == job.Spec.On().Reservation:
	case v != (cluster.Verdict{}):
		return v.Error(core.Denied)
	case len(next.Reservations()) > 1:
		return core.Refuse(core.Invalid, "reservations_of_running_job", job.DisplayID())
	case bound && !end.After(c.At): // between two occurrences it would end at once
		_, v = c.Rules.Ground(next, c.At)
		return v.Error(core.Conflict)
	case class.LacksReservation(next):
		return core.Refuse(core.Denied, "qos_requires_reservation", next.QOS)
	case name == "" && class.Partition.RequiresReservation:
		return core.Refuse(core.Denied, "partition_needs_reservation", next.Partition)
	}
	return nil
}

// EndWithReservation lowers the time limit of a started job that would outlast its reservation.
func (c *Checker) EndWithReservation(job *core.Job) {
	end, bound := c.Rules.ReservationEnd(job.Spec, c.At)
	if !bound || !c.Has(feature.ReservationEnds) || job.State != core.JobRunning && job.State != core.JobSuspended {
		return
	}
	left := min(job.Ran(c.At)+min(end.Sub(c.At), core.MaxTimeLimit), core.MaxTimeLimit)
	if limit := max(left.Truncate(time.Second), time.Second); job.Spec.TimeLimit == core.Unlimited || limit < job.Spec.TimeLimit {
		next := *job.Spec
		next.TimeLimit = limit
		c.Usage.SetSpec(c.EditJob(job.ID), &next)
	}
}

// EndWithReservations is EndWithReservation for all jobs.
func (c *Checker) EndWithReservations() {
	if c.Rules.Reserves() && c.Has(feature.ReservationEnds) {
		for job := range c.Tables.Jobs.In(db.PhaseAllocated) {
			c.EndWithReservation(job)
		}
		c.Flush()
	}
}
