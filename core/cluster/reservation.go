package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// reservation is one with its nodes made out.
type reservation struct {
	*core.Reservation
	all   bool
	hosts map[string]struct{}

	parts      map[string]core.Resources // by node
	concurrent map[int]bool              // by the index of a reservation with a part of the same node: they overlap
}

func newReservations(list []core.Reservation, sets hostSets) []reservation {
	made := make([]reservation, len(list))
	for i := range list {
		made[i] = reservation{Reservation: &list[i], all: list[i].Nodes == core.AllNodes}
		made[i].parts, made[i].concurrent = list[i].PartsByNode(), map[int]bool{}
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
	own     int // from 1; 0: none, or one that does not confine its jobs
	shut    [(core.MaxReservations + 63) / 64]uint64
	partial bool // one of them holds parts of nodes, or licenses
	alone   bool // only with partial: the job needs idle nodes, so a part closes a node
}

func (g *Ground) shuts(i int) bool { return g.shut[i/64]&(1<<(i%64)) != 0 }

// Partial reports whether Rules.Leaves and Rules.LeavesLicenses can refuse a job on the ground.
func (g Ground) Partial() bool { return g.partial }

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
	if first, _, several := strings.Cut(name, ","); several { // the job starts only as Attracted yields it
		if _, v := r.Ground(inReservation(job, first), at); v != (Verdict{}) {
			return g, v
		}
		return g, Why(core.ReasonReservation, "reservations_without_room", name)
	}
	own := r.named(name)
	if name != "" {
		if own == nil {
			return g, Why(core.ReasonReservationDeleted, "reservation_not_found", name)
		}
		if limit := r.LimitInReservation(job, at); limit != job.TimeLimit {
			job = new(*job)
			job.TimeLimit = limit
		}
		if v := own.holds(r, job, at); v != (Verdict{}) {
			return g, v
		}
	}
	for i := range r.reservations {
		other := &r.reservations[i]
		switch start, end := other.Period(at); {
		case other == own && (own.Nodes == "" || own.Flex && !job.Omits(core.OmittedReservation)):
			continue
		case other == own:
			g.own = i + 1
		case !end.After(at) || over(job, at, start) || own.overrides(other):
			continue
		default:
			g.shut[i/64] |= 1 << (i % 64)
		}
		g.partial = g.partial || len(other.parts) > 0
	}
	g.alone = g.partial && (job.StartsAlone() || job.On().ExclusiveUser)
	return g, Verdict{}
}

// named returns a reservation, or nil.
func (r *Rules) named(name string) *reservation {
	if at := slices.IndexFunc(r.reservations, func(r reservation) bool { return r.Name == name }); at >= 0 {
		return &r.reservations[at]
	}
	return nil
}

// overrides reports whether the jobs of a reservation, which may be nil, take precedence over another one. Those of
// a flexible one never do, because they may run anywhere.
func (r *reservation) overrides(other *reservation) bool {
	return r != nil && !r.Flex && r.Nodes != "" && (r.Maintenance || r.Overlap && !other.Maintenance)
}

// ReservationEnd returns by when a job that runs at a time must end because of its reservation, if there is such a time.
func (r *Rules) ReservationEnd(job *core.JobSpec, at time.Time) (end time.Time, bound bool) {
	own := r.named(job.On().Reservation)
	if own == nil || own.Flex {
		return end, false
	}
	start, end := own.Period(at)
	if start.After(at) && start.After(own.Start) || !end.After(at) { // an occurrence has passed
		return at, true
	}
	return end, true
}

// NextReservationChange returns the next start or end of a reservation, or the zero time.
func (r *Rules) NextReservationChange(after time.Time) (next time.Time) {
	for i := range r.reservations {
		start, end := r.reservations[i].Period(after)
		for _, at := range [...]time.Time{start, end} {
			if at.After(after) && (next.IsZero() || at.Before(next)) {
				next = at
			}
		}
	}
	return next
}

// LimitInReservation returns the time limit with which a job starts at a time: its own, unless its reservation shortens it.
func (r *Rules) LimitInReservation(job *core.JobSpec, at time.Time) time.Duration {
	if own := r.named(job.On().Reservation); own != nil && own.ShortenJobs && !own.Flex {
		if _, end := own.Period(at); !over(job, at, end) {
			return max(min(end.Sub(at), core.MaxTimeLimit).Truncate(time.Second), job.On().MinTime, time.Second)
		}
	}
	return job.TimeLimit
}

// Reserved returns why a job cannot use a reservation that it asks for, now or later.
func (r *Rules) Reserved(job *core.JobSpec, at time.Time) Verdict {
	for _, name := range job.Reservations() {
		own := r.named(name)
		if own == nil {
			return Why(core.ReasonReservationDeleted, "reservation_not_found", name)
		}
		if v := own.lets(r, job, at); v != (Verdict{}) {
			return v
		}
	}
	return Verdict{}
}

// ReservationEnded reports whether a reservation is over at a time, or does not exist.
func (r *Rules) ReservationEnded(name string, at time.Time) bool {
	own := r.named(name)
	return own == nil || !at.Before(own.At(at).End)
}

// ReservedPartition returns the partition of the first reservation that a job names, or "".
func (r *Rules) ReservedPartition(job *core.JobSpec) string {
	first, _, _ := strings.Cut(job.On().Reservation, ",")
	if own := r.named(first); own != nil {
		return own.Partition
	}
	return ""
}

// Admits reports whether a job may name a reservation, which need not be one of these rules.
func (r *Rules) Admits(named *core.Reservation, job *core.JobSpec) bool {
	return job.Omits(core.OmittedReservationAccess) || (&reservation{Reservation: named}).admits(r, job)
}

// over reports whether a job that starts at a time has ended by another.
func over(job *core.JobSpec, start, by time.Time) bool {
	return job.TimeLimit != core.Unlimited && !start.Add(job.TimeLimit).After(by)
}

// admits reports whether the reservation's lists allow a job.
func (r *reservation) admits(rules *Rules, job *core.JobSpec) bool {
	if !r.HasAccessRules() || slices.Contains(r.DenyUsers, job.User) || rules.below(job.Account, r.DenyAccounts) {
		return false
	}
	user, account := slices.Contains(r.Users, job.User) || job.InGroup(r.Groups), rules.below(job.Account, r.Accounts)
	return user && account || !r.RequireBoth && (user || account) || len(r.Users)+len(r.Groups)+len(r.Accounts) == 0
}

// lets returns why a job will never run in the reservation.
func (r *reservation) lets(rules *Rules, job *core.JobSpec, at time.Time) Verdict {
	switch {
	case !rules.Admits(r.Reservation, job):
		return Why(core.ReasonReservation, "reservation_denied", r.Name, job.User, job.Account)
	case !at.Before(r.At(at).End):
		return Why(core.ReasonReservationDeleted, "reservation_ended", r.Name)
	case !r.ShortenJobs && !r.Flex && !over(job, r.Start, r.End):
		return Why(core.ReasonReservation, "reservation_too_short", r.Name)
	}
	return Verdict{}
}

// holds returns why a job cannot run in the reservation from a time on.
func (r *reservation) holds(rules *Rules, job *core.JobSpec, at time.Time) Verdict {
	if v := r.lets(rules, job, at); v != (Verdict{}) || r.Flex {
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

// Open reports whether a ground has a node, or a part of it.
func (r *Rules) Open(g Ground, node string) bool {
	if g == (Ground{}) {
		return true
	}
	if g.own > 0 {
		own := &r.reservations[g.own-1]
		if _, divided := own.parts[node]; !own.has(node) || divided && g.alone {
			return false
		}
	}
	for i := range r.reservations {
		if other := &r.reservations[i]; g.shuts(i) && other.has(node) {
			if _, divided := other.parts[node]; !divided || g.alone {
				return false
			}
		}
	}
	return true
}

// Shuts returns the reservation that keeps a node or a part of it from jobs on a ground, or nil. That is the first
// maintenance by name, or else the first other one.
func (r *Rules) Shuts(g Ground, node string) (by *core.Reservation) {
	if g.own > 0 && !r.reservations[g.own-1].has(node) {
		return nil
	}
	for i := range r.reservations {
		if other := &r.reservations[i]; g.shuts(i) && other.has(node) && (by == nil || other.Maintenance && !by.Maintenance) {
			by = other.Reservation
		}
	}
	return by
}
