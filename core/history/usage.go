package history

import (
	"strings"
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

// Add counts the part of an attempt that lies in a period. Suspensions are spread evenly over its run.
func (all Usages) Add(job *core.Job, since, until, now time.Time) {
	start, end, pause := job.StartedAt, job.EndedAt, job.Paused()
	if !pause.Since.IsZero() {
		end = pause.Since
	} else if end.IsZero() {
		end = now
	}
	length := end.Sub(start)
	within := min(length, until.Sub(start)) - max(since.Sub(start), 0)
	if start.IsZero() || within <= 0 {
		return
	}
	held := heldBy(job)
	key := UsageKey{job.Spec.Account, job.Spec.User, held["cpu"]}
	if all[key] == nil {
		all[key] = &Usage{Seconds: map[string]float64{}}
	}
	all[key].Jobs++
	for resource, amount := range held {
		all[key].Seconds[resource] += float64(amount) * within.Seconds() * max(1-pause.Earlier.Seconds()/length.Seconds(), 0)
	}
}

func heldBy(job *core.Job) map[string]uint64 {
	held := map[string]uint64{}
	for _, p := range job.Placements {
		for resource, amount := range p.Resources.Named() {
			held[resource] += amount
		}
	}
	for _, item := range job.Spec.On().Licenses.Items() {
		held[strings.TrimSuffix("license/"+item.Name+":"+item.Type, ":")] += uint64(item.Count)
	}
	if placed := job.PlacedBy(); placed.Weighted {
		held["billing"] = placed.Billing
	}
	return held
}
