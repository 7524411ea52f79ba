package cluster

import (
	"iter"
	"math"
	"math/bits"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// IsAllowanceResource reports whether an account's allowance can be of this resource.
func IsAllowanceResource(name string) bool {
	return name == "cpu" || name == "gpu" || name == "billing"
}

// HasAccount reports whether the specification defines an account.
func (r *Rules) HasAccount(name string) bool { return r.accounts[name] != nil }

// AccountPath yields an account and those above it.
func (r *Rules) AccountPath(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if name == "" || !yield(name) {
			return
		}
		for a := r.accounts[name]; a != nil && a.parent != nil; a = a.parent {
			if !yield(a.parent.Name) {
				return
			}
		}
	}
}

// ResourceSeconds returns what a job of this size reserves of an allowance. Without a time limit that has no bound.
func (r *Rules) ResourceSeconds(job *core.JobSpec, size *Demand, resource string) int64 {
	amount, unit := size.CPUs, uint64(1)
	shared := size.SharedMilliGPUs
	if shared == 0 && size.Gres.Count(core.GresShard) > 0 { // not placed yet: at most a GPU on each node
		shared = 1000 * size.Nodes
	}
	kind, _, _ := strings.Cut(resource, "/")
	switch _, item := measureOf(resource); kind {
	case "mem":
		amount = size.MemoryMiB
	case "node":
		amount = size.Nodes
	case core.ResourceWall:
		amount = 1
	case "gres":
		amount = size.Gres.CountOf(item)
	case "license":
		amount = size.Licenses.CountOf(item)
	case "gpu":
		amount = uint64(size.Gres.Count("gpu"))
		if shared > 0 && !size.OnlyWholeGPUs {
			amount, unit = 1000*amount+shared, 1000
		}
	case "billing":
		placed := *size
		placed.SharedMilliGPUs = shared
		thousandths, _ := r.Billing(job, &placed)
		amount = thousandths / 1000
	}
	high, low := bits.Mul64(amount, uint64(job.TimeLimit/time.Second))
	if amount > 0 && (job.TimeLimit == core.Unlimited || high > 0 || low > math.MaxInt64) {
		return math.MaxInt64
	}
	return int64((low + unit - 1) / unit)
}

// Draws returns what a start takes of an allowance. As in Slurm, a budget counts the usage factor here but not in
// Affords, and one of wall time counts only the past of running jobs.
func (r *Rules) Draws(job *core.JobSpec, size *Demand, a *core.Allowance) int64 {
	seconds := r.ResourceSeconds(job, size, a.Resource)
	if a.Holder == "" {
		return seconds
	}
	if a.Resource == core.ResourceWall || job.TimeLimit == core.Unlimited { // the latter only starts under a replaced budget
		return 0
	}
	return int64(min(resourceSeconds(uint64(seconds), 1, r.UsageFactor(job)), 1<<50))
}

// Affords returns how many starts of this size the allowances leave room for, and the reason if there is none.
func (r *Rules) Affords(job *core.JobSpec, size *Demand, allowances []*core.Allowance) (starts uint32, reason Verdict) {
	starts = math.MaxUint32
	if r.waivers[job.Partition].Allowances {
		return starts, Verdict{}
	}
	for _, a := range allowances {
		needs, left := r.ResourceSeconds(job, size, a.Resource), a.Left+a.Budget
		if needs == 0 || a.Budget == waived || gotTypeByChance(job, a.Resource) ||
			a.Resource == core.ResourceWall && job.Omits(core.OmittedWallLimits) {
			continue
		}
		if v := shortfall(job, a, needs, left); v != (Verdict{}) {
			return 0, v
		}
		if takes := r.Draws(job, size, a); takes > 0 {
			starts = uint32(min(int64(starts), 1+(left-needs)/takes))
		}
	}
	return starts, Verdict{}
}

// gotTypeByChance reports whether a resource has a type that a job did not ask for. Slurm charges it, but does not check it.
func gotTypeByChance(job *core.JobSpec, resource string) bool {
	measure, item := measureOf(resource)
	return measure == Gres && item.Type != "" && Asked(job, job.Nodes).Gres.CountOf(item) == 0
}

func shortfall(job *core.JobSpec, a *core.Allowance, needs, left int64) Verdict {
	switch unlimited := job.TimeLimit == core.Unlimited; {
	case a.Holder == "" && unlimited:
		return Why(budgetReason(a), "budget_needs_time_limit", a.Account, a.Resource)
	case a.Holder == "" && needs > left:
		return Why(budgetReason(a), "budget_exhausted", strconv.FormatFloat(float64(needs)/3600, 'f', 1, 64), a.Resource, a.Account)
	case a.Holder != "" && a.Slot == "" && needs <= left:
		return Why(budgetReason(a), "budget_not_counted", a.Holder)
	case unlimited:
		return Why(budgetReason(a), "budget_without_time_limit", a.Holder, a.Resource)
	case needs > left:
		return Why(budgetReason(a), "budget_spent", (needs-1)/60+1, a.Resource, a.Holder)
	}
	return Verdict{}
}
