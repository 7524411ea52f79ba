package cluster

import (
	"cmp"
	"math"
	"math/bits"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Payer is the association that is charged for jobs: a user in an account. If the specification has no such account, it
// is the user alone.
type Payer struct{ Account, User string }

// Compare orders payers by account, then by user.
func (p Payer) Compare(other Payer) int {
	return cmp.Or(cmp.Compare(p.Account, other.Account), cmp.Compare(p.User, other.User))
}

// Bill is the usage of a Payer, for fair share. It halves with each half-life. Replicas must agree on it, so it uses
// integers.
type Bill struct {
	Cost uint64    // thousandths of billed seconds, as of At
	At   time.Time // not before anything that it counts
	Rate uint64    // what running jobs add each second

	// Imported is the cost that another system last reported, and Waived the part of it that a reset has removed from
	// Cost. Both decay like Cost.
	Imported, Waived uint64
}

// Set replaces the cost, including its imported part.
func (b *Bill) Set(cost uint64) { b.Cost, b.Waived = cost, b.Imported }

// Import follows the cost that another system reports. A decrease first cancels what was waived, so it never removes
// the cost of Rowel's own jobs.
func (b *Bill) Import(cost uint64) {
	own := b.Cost - min(b.Cost, b.Imported-b.Waived)
	b.Waived -= min(b.Waived, b.Imported-min(b.Imported, cost))
	b.Cost, b.Imported = plus(own, cost-b.Waived), cost
}

// Payer returns the association that is charged for a job.
func (r *Rules) Payer(job *core.JobSpec) Payer {
	if r.accounts[job.Account] == nil {
		return Payer{User: job.User}
	}
	return Payer{job.Account, job.User}
}

// tariff is how the jobs of a partition and QOS are billed.
type tariff struct {
	price    core.Billing
	weighted bool // else only CPUs count
	mode     string
	percent  uint64 // the usage factor
}

func (r *Rules) tariffOf(partition, qos string) tariff {
	t := tariff{price: r.spec.Priority.Billing, mode: r.spec.Priority.BillingMode, percent: uint64(r.qos[qos].UsagePercent())}
	if p := r.partitions[partition]; p != nil {
		t.price = cmp.Or(p.Billing, t.price)
	}
	if t.weighted = t.price != (core.Billing{}); !t.weighted {
		t.price.CPU = 1000
	}
	return t
}

// size returns the weighted size of a demand, in thousandths. Shards without a weight count as milliGPUs.
func (t *tariff) size(d *Demand, milliGPUs uint64) uint64 {
	cpus, memory := d.CPUs*uint64(t.price.CPU), d.MemoryMiB*uint64(t.price.GiB)/1024
	gpus, shards := uint64(d.Gres.Count("gpu"))*uint64(t.price.GPU), uint64(d.Gres.Count(core.GresShard))*uint64(t.price.Shard)
	if t.price.Shard == 0 {
		shards = milliGPUs * uint64(t.price.GPU) / 1000
	}
	gres, dearest := gpus+shards, max(gpus, shards)
	for _, weight := range t.price.Gres.Items() {
		cost := d.Gres.CountOf(weight) * uint64(weight.Count)
		gres, dearest = gres+cost, max(dearest, cost)
	}
	switch t.mode {
	case core.BillingMax:
		return max(cpus, memory, dearest)
	case core.BillingMaxPlusGres:
		return max(cpus, memory) + gres
	}
	return cpus + memory + gres
}

// Billing returns the weighted size of what a job holds, in thousandths. Without billing weights, its CPUs count.
func (r *Rules) Billing(job *core.JobSpec, held *Demand) (size uint64, weighted bool) {
	t := r.tariffOf(job.Partition, "")
	if r.proratesShards {
		return t.size(held, held.SharedMilliGPUs), t.weighted
	}
	return t.size(held, 0), t.weighted
}

// Rate returns what a job that holds so much is billed each second, in thousandths.
func (r *Rules) Rate(job *core.JobSpec, held *Demand) uint64 {
	rate, _ := r.Billing(job, held)
	if q := r.qos[job.QOS]; q != nil && (q.Free || q.UsageFactor > 0) {
		rate = rate * uint64(q.UsagePercent()) / 100
	}
	return rate
}

// defaultPeriod is the half-life, and the age that counts fully, of a specification that
// does not say.
const defaultPeriod = 7 * 24 * time.Hour

// BillAt returns a bill as it is at a later time, if all that runs goes on until then.
func (r *Rules) BillAt(b Bill, at time.Time) Bill {
	passed := at.Sub(b.At)
	if passed <= 0 {
		return b
	}
	halfLife := time.Duration(cmp.Or(r.spec.Priority.HalfLife, core.Duration(defaultPeriod)))
	left, counted := fade(passed, halfLife)
	kept, _ := bits.Mul64(b.Cost, left)
	b.Cost, b.At = plus(kept, perSecond(b.Rate, counted)), at
	b.Imported, _ = bits.Mul64(b.Imported, left)
	b.Waived, _ = bits.Mul64(b.Waived, left)
	return b
}

// Fixed-point numbers: fractions of 2^64.
const (
	one       = math.MaxUint64
	ln2       = 0xb17217f7d1cf79ac // the natural logarithm of 2
	aboveHalf = 0x71547652b82fe177 // 1/ln 2, less the 1 in front of it
)

// expOfMinus returns e^-y = 1 - y/1 (1 - y/2 (1 - y/3 (...))). It takes 20 terms to be exact to the last bits. They are
// written out, because a division by a constant is several times as fast, and each cycle needs this for every user.
func expOfMinus(y uint64) uint64 {
	times := func(x uint64) uint64 {
		product, _ := bits.Mul64(y, x)
		return product
	}
	sum := one - times(one)/20
	sum = one - times(sum)/19
	sum = one - times(sum)/18
	sum = one - times(sum)/17
	sum = one - times(sum)/16
	sum = one - times(sum)/15
	sum = one - times(sum)/14
	sum = one - times(sum)/13
	sum = one - times(sum)/12
	sum = one - times(sum)/11
	sum = one - times(sum)/10
	sum = one - times(sum)/9
	sum = one - times(sum)/8
	sum = one - times(sum)/7
	sum = one - times(sum)/6
	sum = one - times(sum)/5
	sum = one - times(sum)/4
	sum = one - times(sum)/3
	sum = one - times(sum)/2
	return one - times(sum)
}

// fade returns which part is left of a cost after a time, as a fraction of 2^64, and how
// much of the time itself counts at its end.
func fade(passed, halfLife time.Duration) (left uint64, counted time.Duration) {
	fraction, _ := bits.Div64(uint64(passed%halfLife), 0, uint64(halfLife))
	y, _ := bits.Mul64(fraction, ln2)
	left = expOfMinus(y) >> min(uint64(passed/halfLife), 64)
	longer, _ := bits.Mul64(uint64(halfLife), aboveHalf)
	whole, _ := bits.Mul64(uint64(halfLife)+longer, one-left) // the integral of 2^-x
	return left, time.Duration(whole)
}

// perSecond returns what a rate comes to in a time, or the most there is.
func perSecond(rate uint64, d time.Duration) uint64 {
	high, low := bits.Mul64(rate, uint64(d))
	if high >= uint64(time.Second) {
		return math.MaxUint64
	}
	sum, _ := bits.Div64(high, low, uint64(time.Second))
	return sum
}

func plus(a, b uint64) uint64 {
	sum, carry := bits.Add64(a, b, 0)
	if carry > 0 {
		return math.MaxUint64
	}
	return sum
}
