package simulation

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// The usage at the start of a replay has two parts. The records explain one: the attempts that had ended by then. The
// other is what the cluster counted later and no record explains, with its decay undone.

const (
	// maxGrowth bounds how far decay is undone, because errors grow as much. Beyond it, the later usage stands for the earlier.
	maxGrowth = 64

	// usageNoise is the part of a usage that rounding and delays can leave unexplained.
	usageNoise = 0.01
)

// usageKey is what decides how a record is billed.
type usageKey struct {
	cluster.Key
	size cluster.Demand
}

// seconds is the run time of some records.
type seconds struct {
	ended   float64 // of those that ended before the start, as of then
	counted float64 // of all, as of History.UsageAt
}

func (s *seconds) add(other seconds, times float64) {
	s.ended += times * other.ended
	s.counted += times * other.counted
}

// decayed returns what is left at a time of the seconds of a period. A half-life of 0 is no decay.
func decayed(from, until, at time.Time, halfLife time.Duration) float64 {
	if until.After(at) {
		until = at
	}
	if !until.After(from) {
		return 0
	}
	if halfLife == 0 {
		return until.Sub(from).Seconds()
	}
	left := func(t time.Time) float64 { return math.Exp2(-at.Sub(t).Seconds() / halfLife.Seconds()) }
	return halfLife.Seconds() / math.Ln2 * (left(until) - left(from))
}

// runTimes sums up the records by what decides their bills.
func (h *History) runTimes(start time.Time, halfLife time.Duration) (keys []usageKey, sums map[usageKey]*seconds) {
	sums = map[usageKey]*seconds{}
	for _, r := range h.Records {
		if r.Started.IsZero() {
			continue
		}
		key := usageKey{Key: cluster.KeyOf(&r.Request.Spec), size: cluster.Demand{
			Nodes: uint64(r.NodeCount), CPUs: r.CPUs, MemoryMiB: r.MemoryMiB, Gres: r.Gres, Licenses: r.Request.Spec.On().Licenses,
		}}
		if key.Partition = cmp.Or(r.Partition, key.Partition); sums[key] == nil {
			keys, sums[key] = append(keys, key), &seconds{}
		}
		end := r.Started.Add(r.Elapsed)
		sums[key].counted += decayed(r.Started, end, h.UsageAt, halfLife)
		hasEnded := r.State.Terminal() && !r.end().After(start)
		// The replay bills a job that ran at the start itself, but one without nodes only from then on.
		if hasEnded || (r.Nodes == "" && r.Started.Before(start)) {
			sums[key].ended += decayed(r.Started, end, start, halfLife)
		}
	}
	return keys, sums
}

// atStart returns the usage at the start, given what the cluster counted at UsageAt and what the records explain.
func (h *History) atStart(counted float64, recorded seconds, start time.Time, halfLife time.Duration) float64 {
	growth := 1.0
	if halfLife > 0 {
		growth = math.Exp2(h.UsageAt.Sub(start).Seconds() / halfLife.Seconds())
	}
	switch unexplained := counted - recorded.counted; {
	case h.UsageAt.IsZero(), growth <= maxGrowth && unexplained <= usageNoise*counted+clockSlack.Seconds():
		return recorded.ended
	case growth > maxGrowth:
		return cmp.Or(recorded.ended, counted)
	default:
		return recorded.ended + growth*unexplained
	}
}

func (k *usageKey) job() *core.JobSpec {
	return &core.JobSpec{Partition: k.Partition, Account: k.Account, QOS: k.QOS, User: k.User, TimeLimit: time.Second}
}

// addEarlierUsage gives a workload the fair-share usage and the spent budgets of its start.
func (h *History) addEarlierUsage(w *Workload, spec *core.ClusterSpec) {
	rules := cluster.New(spec)
	halfLife := rules.Holder("").HalfLife
	keys, sums := h.runTimes(w.Start, halfLife)
	recorded, counted := map[cluster.Payer]seconds{}, map[cluster.Payer]float64{}
	for _, key := range keys {
		sum := recorded[rules.Payer(key.job())]
		sum.add(*sums[key], float64(rules.Rate(key.job(), &key.size))/1000)
		recorded[rules.Payer(key.job())] = sum
	}
	for _, bill := range h.Usage.Bills {
		payer := cluster.Payer{Account: bill.Account, User: bill.User}
		counted[payer] += float64(bill.Seconds)
		recorded[payer] = cmp.Or(recorded[payer]) // it may have no record
	}
	for _, payer := range slices.SortedFunc(maps.Keys(recorded), cluster.Payer.Compare) {
		if earlier := h.atStart(counted[payer], recorded[payer], w.Start, halfLife); earlier >= 1 {
			w.Usage.Bills = append(w.Usage.Bills, core.ImportedBill{Account: payer.Account, User: payer.User, Seconds: uint64(min(earlier, core.MaxAmount))})
		}
	}
	w.earlier = h.earlierUsage(w.Start, halfLife)
	w.Usage.Budgets = w.earlier.spentBudgets(rules)
	if matters := spec.Priority.FairShare > 0 || rules.HasBudgets(); matters && h.UsageAt.IsZero() {
		w.Gaps.Add("the usage before the first record is unknown, so fair share and budgets count from there", 0)
	}
}

// earlierUsage has what tells the spent budgets under any specification, since a change may add a budget.
type earlierUsage struct {
	counts *History // without its records
	start  time.Time

	keys                  []usageKey
	decayed, withoutDecay map[usageKey]*seconds
}

func (h *History) earlierUsage(start time.Time, halfLife time.Duration) *earlierUsage {
	e := &earlierUsage{counts: &History{Usage: h.Usage, UsageAt: h.UsageAt}, start: start}
	e.keys, e.decayed = h.runTimes(start, halfLife)
	_, e.withoutDecay = h.runTimes(start, 0)
	return e
}

func (e *earlierUsage) spentBudgets(rules *cluster.Rules) (all []core.ImportedBudget) {
	h := e.counts
	counted := map[string]core.Budget{} // by holder, with each resource that matters
	for holder := range rules.Budgeted() {
		for resource := range holder.Minutes.Amounts() {
			counted[holder.Name] = counted[holder.Name].With(resource, 0)
		}
	}
	for _, spent := range h.Usage.Budgets {
		for resource, amount := range spent.Seconds.Amounts() {
			counted[spent.Holder] = counted[spent.Holder].With(resource, amount)
		}
	}
	type pool struct{ holder, resource string }
	recorded := map[pool]seconds{}
	for _, key := range e.keys {
		job := key.job()
		for _, holder := range rules.HoldersOf(job) {
			times := e.decayed[key]
			if holder.HalfLife == 0 {
				times = e.withoutDecay[key]
			}
			for resource := range counted[holder.Name].Amounts() {
				at := pool{holder: holder.Name, resource: resource}
				sum := recorded[at]
				sum.add(*times, float64(rules.ResourceSeconds(job, &key.size, resource))*float64(rules.UsageFactor(job))/100)
				recorded[at] = sum
			}
		}
	}
	for _, holder := range slices.Sorted(maps.Keys(counted)) {
		spent := core.ImportedBudget{Holder: holder}
		for resource, amount := range counted[holder].Amounts() {
			earlier := h.atStart(float64(amount), recorded[pool{holder: holder, resource: resource}], e.start, rules.Holder(holder).HalfLife)
			if earlier >= 1 {
				spent.Seconds = spent.Seconds.With(resource, int64(min(earlier, core.MaxAmount)))
			}
		}
		if spent.Seconds != "" {
			all = append(all, spent)
		}
	}
	return all
}
