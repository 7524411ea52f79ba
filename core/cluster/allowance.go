package cluster

import (
	"iter"
	"math"
	"math/bits"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/core"
)

// The resources of a core.Allowance, each with the pending reason that Slurm gives for GrpTRESMins.
var allowanceReasons = map[string]core.Reason{
	"cpu": "AssocGrpCPUMinutesLimit", "gpu": "AssocGrpGRESMinutes", "billing": "AssocGrpBillingMinutes",
}

// IsAllowanceResource reports whether an allowance can be of this resource.
func IsAllowanceResource(name string) bool { return allowanceReasons[name] != "" }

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
	amount := size.CPUs
	switch resource {
	case "gpu":
		amount = uint64(size.Gres.Count("gpu"))
	case "billing":
		if size.SharedMilliGPUs == 0 && size.Gres.Count(core.GresShard) > 0 { // not placed yet: at most a GPU on each node
			size = new(*size)
			size.SharedMilliGPUs = 1000 * size.Nodes
		}
		thousandths, _ := r.Billing(job, size)
		amount = thousandths / 1000
	}
	high, low := bits.Mul64(amount, uint64(job.TimeLimit/time.Second))
	if amount > 0 && (job.TimeLimit == core.Unlimited || high > 0 || low > math.MaxInt64) {
		return math.MaxInt64
	}
	return int64(low)
}

// Affords returns how many starts of this size the allowances leave room for, and the reason if there is none.
func (r *Rules) Affords(job *core.JobSpec, size *Demand, allowances []*core.Allowance) (starts uint32, reason Verdict) {
	starts = math.MaxUint32
	for _, a := range allowances {
		switch needs := r.ResourceSeconds(job, size, a.Resource); {
		case needs == 0:
		case job.TimeLimit == core.Unlimited:
			return 0, Why(allowanceReasons[a.Resource], "budget_needs_time_limit", a.Account, a.Resource)
		case needs > a.Left:
			hours := strconv.FormatFloat(float64(needs)/3600, 'f', 1, 64)
			return 0, Why(allowanceReasons[a.Resource], "budget_exhausted", hours, a.Resource, a.Account)
		default:
			starts = uint32(min(int64(starts), a.Left/needs))
		}
	}
	return starts, Verdict{}
}
