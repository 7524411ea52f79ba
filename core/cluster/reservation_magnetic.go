package cluster

import (
	"cmp"
	"iter"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Attracted yields a job that names no reservation as it would be in each magnetic one that takes it at a time. That
// shortens no time limit, except below --time-min or where there is none. It yields a job that names several as it
// would be in each of those.
func (r *Rules) Attracted(job *core.JobSpec, at time.Time) iter.Seq[*core.JobSpec] {
	return func(yield func(*core.JobSpec) bool) {
		if names := job.Reservations(); len(names) > 1 {
			for _, name := range names {
				inside := inReservation(job, name)
				if _, v := r.Ground(inside, at); v == (Verdict{}) && !yield(inside) {
					return
				}
			}
		}
		for i := range r.reservations {
			own := &r.reservations[i]
			if !own.Magnetic || job.On().Reservation != "" {
				continue
			}
			start, end := own.Period(at)
			if shortest := cmp.Or(job.On().MinTime, job.TimeLimit); at.Before(start) || !own.Flex && at.Add(shortest).After(end) {
				continue
			}
			inside, origin := inReservation(job, own.Name), job.From()
			inside.Origin, origin.Omitted = &origin, origin.Omitted|core.OmittedReservation
			if _, v := r.Ground(inside, at); v == (Verdict{}) && !yield(inside) {
				return
			}
		}
	}
}

func inReservation(job *core.JobSpec, name string) *core.JobSpec {
	inside := *job
	inside.Terms = new(*job.On())
	inside.Terms.Reservation = name
	return &inside
}

// Attracts reports whether a job names several reservations, or a magnetic one admits it, now or later.
func (r *Rules) Attracts(job *core.JobSpec) bool {
	for i := range r.reservations {
		if own := &r.reservations[i]; own.Magnetic && job.On().Reservation == "" && own.admits(r, job) {
			return true
		}
	}
	return strings.Contains(job.On().Reservation, ",")
}
