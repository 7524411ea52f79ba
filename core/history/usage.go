package history

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// UsageKey selects the jobs of one association and size.
type UsageKey struct {
	Account, User string
	CPUs          uint64
}

// Usage is what some jobs held within a period, while they were not suspended.
type Usage struct {
	Jobs    uint64             // attempts that ran in the period
	Seconds map[string]float64 // by Slurm's name of the resource, such as cpu, mem (MiB) or gres/gpu
}

// Usages sums usage by association and job size.
type Usages map[UsageKey]*Usage

// Add counts the part of an attempt that lies in a period. Suspensions are spread evenly over its run. One that is not
// billed does not count.
func (all Usages) Add(job *core.Job, since, until, now time.Time) {
	start, end, pause := job.StartedAt, job.EndedAt, job.Paused()
	if !pause.Since.IsZero() {
		end = pause.Since
	} else if end.IsZero() {
		end = now
	}
	if start.IsZero() || job.Failed().Waived {
		return
	}
	start, end = start.Truncate(time.Second), end.Truncate(time.Second) // as core.Job.Elapsed counts
	length := end.Sub(start)
	within := min(length, until.Sub(start)) - max(since.Sub(start), 0)
	if within < 0 || within == 0 && (length > 0 || !start.Before(until)) {
		return
	}
	held := job.Named()
	key := UsageKey{job.Spec.Account, job.Spec.User, held["cpu"]}
	if all[key] == nil {
		all[key] = &Usage{Seconds: map[string]float64{}}
	}
	all[key].Jobs++
	seconds := job.Elapsed(end).Seconds() * (within.Seconds() / max(length.Seconds(), 1))
	for resource, amount := range held {
		all[key].Seconds[resource] += float64(amount) * seconds
	}
}
