package cluster

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// reservation is one with its nodes made out.
type reservation struct {
	*core.Reservation
	all   bool
	hosts map[string]struct{}
}

func newReservations(list []core.Reservation, sets hostSets) []reservation {
	made := make([]reservation, len(list))
	for i := range list {
		made[i] = reservation{Reservation: &list[i], all: list[i].Nodes == core.AllNodes}
		if !made[i].all {
			made[i].hosts = sets.of(list[i].Nodes)
		}
	}
	return made
}

func (r *reservation) has(node string) bool {
	_, named := r.hosts[node]
	return r.all || named
}

// Ground is which reservations stand in the way of a job, or open it one: jobs with equal
// grounds may run on the same nodes. The zero value is every node. It says nothing to other
// Rules than those that gave it.
type Ground struct {
	own  int // from 1; 0: none
	shut [(core.MaxReservations + 63) / 64]uint64
}

// Reserves reports whether there are reservations, so that a job's ground depends on the time.
func (r *Rules) Reserves() bool { return len(r.reservations) > 0 }

// Ground returns where a job may run that starts at a time, or why it cannot then. A job
// must be over when another's reservation begins, or its own ends.
func (r *Rules) Ground(job *core.JobSpec, at time.Time) (Ground, Verdict) {
	var g Ground
	name := job.On().Reservation
	if len(r.reservations) == 0 && name == "" {
		return g, Verdict{}
	}
	if name != "" {
		own := slices.IndexFunc(r.reservations, func(r reservation) bool { return r.Name == name })
		if own < 0 {
			return g, Because(core.ReasonReservationDeleted, "reservation %.80q does not exist", name)
		}
		if v := r.reservations[own].holds(r, job, at); v != (Verdict{}) {
			return g, v
		}
		if g.own = own + 1; r.reservations[own].Maintenance { // it takes precedence over those that it overlaps
			return g, Verdict{}
		}
	}
	for i := range r.reservations {
		if other := &r.reservations[i]; i != g.own-1 && other.End.After(at) && !over(job, at, other.Start) {
			g.shut[i/64] |= 1 << (i % 64)
		}
	}
	return g, Verdict{}
}

// Reserved returns why a job cannot use the reservation that it asks for, now or later.
func (r *Rules) Reserved(job *core.JobSpec, at time.Time) Verdict {
	name := job.On().Reservation
	if name == "" {
		return Verdict{}
	}
	own := slices.IndexFunc(r.reservations, func(r reservation) bool { return r.Name == name })
	if own < 0 {
		return Because(core.ReasonReservationDeleted, "reservation %.80q does not exist", name)
	}
	return r.reservations[own].lets(r, job, at)
}

// over reports whether a job that starts at a time has ended by another.
func over(job *core.JobSpec, start, by time.Time) bool {
	return job.TimeLimit != core.Unlimited && !start.Add(job.TimeLimit).After(by)
}

// lets returns why a job will never run in the reservation.
func (r *reservation) lets(rules *Rules, job *core.JobSpec, at time.Time) Verdict {
	switch {
	case !slices.Contains(r.Users, job.User) && !rules.below(job.Account, r.Accounts):
		return Because(core.ReasonReservation, "reservation %s does not allow user %s with account %q", r.Name, job.User, job.Account)
	case !at.Before(r.End):
		return Because(core.ReasonReservationDeleted, "reservation %s has ended", r.Name)
	case !over(job, r.Start, r.End):
		return Because(core.ReasonReservation, "the job's time limit is longer than reservation %s: request less with --time", r.Name)
	}
	return Verdict{}
}

// holds returns why a job cannot run in the reservation from a time on.
func (r *reservation) holds(rules *Rules, job *core.JobSpec, at time.Time) Verdict {
	if v := r.lets(rules, job, at); v != (Verdict{}) {
		return v
	}
	switch {
	case at.Before(r.Start):
		return Because(core.ReasonReservation, "reservation %s begins at %s", r.Name, r.Start.Format(time.RFC3339))
	case !over(job, at, r.End):
		return Because(core.ReasonReservation, "reservation %s ends at %s, before the job's time limit: request less with --time",
			r.Name, r.End.Format(time.RFC3339))
	}
	return Verdict{}
}

// Open reports whether a ground has a node.
func (r *Rules) Open(g Ground, node string) bool {
	if g == (Ground{}) {
		return true
	}
	if g.own > 0 && !r.reservations[g.own-1].has(node) {
		return false
	}
	for i := range r.reservations {
		if g.shut[i/64]&(1<<(i%64)) != 0 && r.reservations[i].has(node) {
			return false
		}
	}
	return true
}

// Shuts returns the reservation that keeps a node from jobs on a ground, the first by
// name, or nil.
func (r *Rules) Shuts(g Ground, node string) *core.Reservation {
	for i := range r.reservations {
		if g.shut[i/64]&(1<<(i%64)) != 0 && r.reservations[i].has(node) {
			return r.reservations[i].Reservation
		}
	}
	return nil
}
