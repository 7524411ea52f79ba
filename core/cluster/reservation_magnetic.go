package cluster

import (
	"cmp"
	"iter"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Attracted yields a job that names no reservation as it would be in each magnetic one that takes it at a time. That
// shortens no time limit, except below --time-min or where there is none.
func (r *Rules) Attracted(job *core.JobSpec, at time.Time) iter.Seq[*core.JobSpec] {
	return func(yield func(*core.JobSpec) bool) {
		for i := range r.reservations {
			own := &r.reservations[i]
			if !own.Magnetic || job.On().Reservation != "" {
				continue
			}
			start, end := own.Period(at)
			if shortest := cmp.Or(job.On().MinTime, job.TimeLimit); at.Before(start) || !own.Flex && at.Add(shortest).After(end) {
				continue
			}
			inside, origin := *job, job.From()
			inside.Terms, inside.Origin = new(*job.On()), &origin
			inside.Terms.Reservation, origin.Omitted = own.Name, origin.Omitted|core.OmittedReservation
			if _, v := r.Ground(&inside, at); v == (Verdict{}) && !yield(&inside) {
				return
			}
		}
	}
}

// Attracts reports whether a magnetic reservation admits a job, now or later.
func (r *Rules) Attracts(job *core.JobSpec) bool {
	for i := range r.reservations {
		if own := &r.reservations[i]; own.Magnetic && job.On().Reservation == "" && own.admits(r, job) {
			return true
		}
	}
	return false
}
