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
			return g, Why(core.ReasonReservationDeleted, "reservation_not_found", name)
		}
		if limit := r.LimitInReservation(job, at); limit != job.TimeLimit {
			job = new(*job)
			job.TimeLimit = limit
		}
		if v := r.reservations[own].holds(r, job, at); v != (Verdict{}) {
			return g, v
		}
		if g.own = own + 1; r.reservations[own].Maintenance { // it takes precedence over those that it overlaps
			return g, Verdict{}
		}
	}
	for i := range r.reservations {
		if other := r.reservations[i].At(at); i != g.own-1 && other.End.After(at) && !over(job, at, other.Start) {
			g.shut[i/64] |= 1 << (i % 64)
		}
	}
	return g, Verdict{}
}

// LimitInReservation returns the time limit with which a job starts at a time: its own, unless its reservation shortens it.
func (r *Rules) LimitInReservation(job *core.JobSpec, at time.Time) time.Duration {
	for _, own := range r.reservations {
		if own.ShortenJobs && own.Name == job.On().Reservation && !over(job, at, own.At(at).End) {
			left := min(own.At(at).End.Sub(at), core.MaxTimeLimit)
			return max(left.Truncate(time.Second), job.On().MinTime, time.Second)
		}
	}
	return job.TimeLimit
}

// Reserved returns why a job cannot use the reservation that it asks for, now or later.
func (r *Rules) Reserved(job *core.JobSpec, at time.Time) Verdict {
	name := job.On().Reservation
	if name == "" {
		return Verdict{}
	}
	own := slices.IndexFunc(r.reservations, func(r reservation) bool { return r.Name == name })
	if own < 0 {
		return Why(core.ReasonReservationDeleted, "reservation_not_found", name)
	}
	return r.reservations[own].lets(r, job, at)
}

// over reports whether a job that starts at a time has ended by another.
func over(job *core.JobSpec, start, by time.Time) bool {
	return job.TimeLimit != core.Unlimited && !start.Add(job.TimeLimit).After(by)
}

// lets returns why a job will never run in the reservation.
func (r *reservation) lets(rules *Rules, job *core.JobSpec, at time.Time) Verdict {
	switch user, account := slices.Contains(r.Users, job.User), rules.below(job.Account, r.Accounts); {
	case !user && !account || r.RequireBoth && user != account:
		return Why(core.ReasonReservation, "reservation_denied", r.Name, job.User, job.Account)
	case !at.Before(r.At(at).End):
		return Why(core.ReasonReservationDeleted, "reservation_ended", r.Name)
	case !r.ShortenJobs && !over(job, r.Start, r.End):
		return Why(core.ReasonReservation, "reservation_too_short", r.Name)
	}
	return Verdict{}
}

// holds returns why a job cannot run in the reservation from a time on.
func (r *reservation) holds(rules *Rules, job *core.JobSpec, at time.Time) Verdict {
	if v := r.lets(rules, job, at); v != (Verdict{}) {
		return v
	}
	switch next := r.At(at); {
	case at.Before(next.Start):
		return Why(core.ReasonReservation, "reservation_not_begun", r.Name, next.Start.Format(time.RFC3339))
	case !over(job, at, next.End):
		return Why(core.ReasonReservation, "reservation_ends_first", r.Name, next.End.Format(time.RFC3339))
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
