package cluster

import (
	"cmp"
	"iter"
	"math"
	"math/bits"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Factors are what the priority of a job is made of, as in Slurm's priority/multifactor: what each
// factor, from 0 to 1, adds with its weight. The zero value of one without a weight.
type Factors struct {
	Base      uint32 `json:"base"`       // the same for all jobs, or the priority that an operator set
	Age       uint32 `json:"age"`        // factor for the time spent pending
	FairShare uint32 `json:"fair_share"` // fair-share factor
	JobSize   uint32 `json:"job_size"`   // factor for the size of the job
	Partition uint32 `json:"partition"`  // factor for the partition
	QOS       uint32 `json:"qos"`        // factor for the QOS
	Nice      uint32 `json:"nice"`       // subtracted from the sum

	Site  int64   `json:"site"`  // what the site's rule or policy adds to the sum, or takes from it
	Score float64 `json:"score"` // the rule's score, from which Site follows
}

// Priority returns the sum.
func (f Factors) Priority() uint32 {
	sum := uint64(f.Base) + uint64(f.Age) + uint64(f.FairShare) + uint64(f.JobSize) + uint64(f.Partition) + uint64(f.QOS)
	own := min(sum-min(sum, uint64(f.Nice)), math.MaxUint32)
	return uint32(min(max(int64(own)+f.Site, 0), math.MaxUint32))
}

// Site gives pending jobs other priorities than their factors do. Only the leader has one.
type Site interface {
	// Priority returns that of a job in one of its partitions. given is false if the factors decide.
	Priority(job *core.Job, partition string) (priority uint32, score float64, given bool)
}

// Priorities weighs jobs as of one moment, for one goroutine. What jobs of a class have in
// common is found once.
type Priorities struct {
	rules    *Rules
	weights  core.PriorityRules
	now      time.Time
	unixNano int64 // of now
	maxAge   time.Duration
	fair     *fairTree // nil: it has no weight
	site     Site      // nil: none

	nodes, cpus uint64 // of the cluster; 0: size has no weight

	known   map[Key]Factors
	lastKey Key // the last answer: neighbours in the queue are often alike
	last    Factors
	cached  bool
}

// Priorities returns what weighs jobs now, on a cluster of these nodes and with these bills.
func (r *Rules) Priorities(now time.Time, nodes iter.Seq[*core.Node], bills iter.Seq2[Payer, Bill]) *Priorities {
	w := r.spec.Priority
	p := &Priorities{rules: r, weights: w, now: now, maxAge: time.Duration(cmp.Or(w.MaxAge, core.Duration(defaultPeriod))), known: map[Key]Factors{}}
	p.unixNano = nanoseconds(now)
	if w.FairShare > 0 {
		p.fair = r.newFairTree(r.Costs(now, bills))
	}
	if w.JobSize > 0 {
		for node := range nodes {
			p.nodes++
			p.cpus += uint64(node.Capacity.CPUs)
		}
	}
	return p
}

// With makes p apply a site's priorities, and returns it.
func (p *Priorities) With(site Site) *Priorities {
	p.site = site
	return p
}

// HasSite reports whether the priorities of pending jobs may differ from their factors.
func (p *Priorities) HasSite() bool { return p.site != nil }

// Costs yields what bills come to now.
func (r *Rules) Costs(now time.Time, bills iter.Seq2[Payer, Bill]) iter.Seq2[Payer, uint64] {
	return func(yield func(Payer, uint64) bool) {
		for payer, bill := range bills {
			if !yield(payer, r.BillAtSecond(bill, now).Cost) {
				return
			}
		}
	}
}

// Weights returns the most that each factor adds.
func (p *Priorities) Weights() Factors {
	w := p.weights
	return Factors{Base: core.BasePriority, Age: w.Age, FairShare: w.FairShare, JobSize: w.JobSize, Partition: w.Partition, QOS: w.QOS}
}

// Of returns the place of a job in the queue: higher goes first. A job that runs keeps the age at
// which it started.
func (p *Priorities) Of(job *core.Job) uint32 {
	if p.site == nil && (!p.Moving() || fixed(job)) {
		return job.Priority
	}
	return p.Factors(job).Priority()
}

// Moving reports whether any factor has a weight, so that the priority of a job that waits changes by itself.
func (p *Priorities) Moving() bool {
	w := &p.weights
	return w.Age|w.FairShare|w.JobSize|w.Partition|w.QOS != 0
}

// Follows reports whether the priority of a job includes that of its class; see OfClass.
func (p *Priorities) Follows(job *core.Job) bool { return p.Moving() && !fixed(job) }

func fixed(job *core.Job) bool { return Override(job) != 0 }

// Override returns 1 if an operator has raised a job's priority, -1 if one has lowered it, and otherwise 0.
func Override(job *core.Job) int { return cmp.Compare(job.Priority, job.Spec.Priority()) }

// TopPriority is above all priorities that follow from the scores of a rule.
const TopPriority = 1 << 31

// Factors returns what the priority of a job is made of. A pending job with a partition list has the highest of them.
func (p *Priorities) Factors(job *core.Job) (best Factors) {
	if job.State != core.JobPending || job.Spec.On().Partitions == "" {
		return p.FactorsIn(job, job.Spec.Partition)
	}
	for i, partition := range job.Spec.Partitions() {
		if f := p.FactorsIn(job, partition); i == 0 || f.Priority() > best.Priority() {
			best = f
		}
	}
	return best
}

// FactorsIn is Factors for one of a job's partitions.
func (p *Priorities) FactorsIn(job *core.Job, partition string) Factors {
	f := p.DefaultFactors(job, partition)
	if p.site == nil || job.State != core.JobPending {
		return f
	}
	priority, score, given := p.site.Priority(job, partition)
	if given {
		f.Site, f.Score = int64(priority)-int64(f.Priority()), score
	}
	return f
}

// DefaultFactors is FactorsIn without the site's share.
func (p *Priorities) DefaultFactors(job *core.Job, partition string) Factors {
	if fixed(job) {
		return Factors{Base: job.Priority}
	}
	spec := job.Spec
	if partition != spec.Partition {
		spec = new(*spec)
		spec.Partition = partition
	}
	f := p.ofClass(spec)
	f.Base, f.Nice = core.BasePriority, min(job.Spec.Nice, core.BasePriority)
	if p.weights.Age > 0 {
		f.Age = part(p.weights.Age, uint64(p.Waited(job)), uint64(p.maxAge))
	}
	if p.cpus > 0 {
		f.JobSize = p.size(job.Spec)
	}
	return f
}

// Weight is what the priority of a job that waits is made of and does not change as long as the cluster has the same nodes.
type Weight struct {
	since int64 // when it began to age, in Unix nanoseconds, or fixedWeight
	base  int64 // with its size, less its nice value
}

// fixedWeight marks a Weight whose base is the whole priority.
const fixedWeight = math.MaxInt64

// nanoseconds is time.Time.UnixNano for any year: it saturates.
func nanoseconds(t time.Time) int64 { return min(int64(t.Sub(time.Unix(0, 0))), fixedWeight-1) }

// Weigh returns the weight of a job that waits.
func (p *Priorities) Weigh(job *core.Job) Weight { return p.WeighIn(job, job.Spec.Partition) }

// WeighIn is Weigh for one of a job's partitions. They differ only with a Site.
func (p *Priorities) WeighIn(job *core.Job, partition string) Weight {
	if p.site != nil {
		if priority, _, given := p.site.Priority(job, partition); given {
			return Weight{since: fixedWeight, base: int64(priority)}
		}
	}
	if !p.Moving() || fixed(job) {
		return Weight{since: fixedWeight, base: int64(job.Priority)}
	}
	w := Weight{since: nanoseconds(p.agesSince(job)), base: int64(core.BasePriority - min(job.Spec.Nice, core.BasePriority))}
	if p.cpus > 0 {
		w.base += int64(p.size(job.Spec))
	}
	return w
}

// ClusterSize returns the numbers of nodes and CPUs on which weights depend: zero without a job size factor.
func (p *Priorities) ClusterSize() [2]uint64 { return [2]uint64{p.nodes, p.cpus} }

// OfClass returns what the priorities of all jobs of a job's class have in common.
func (p *Priorities) OfClass(job *core.JobSpec) uint64 {
	f := p.weighClass(job) // callers ask once for each class
	return uint64(f.FairShare) + uint64(f.Partition) + uint64(f.QOS)
}

// ClassWeight is what OfClass looks up in the rules. It serves later Priorities too.
type ClassWeight struct {
	job    *core.JobSpec
	rules  *Rules
	fixed  uint64 // the factors of its partition and its QOS
	member int    // the position of its user in the fair tree; 0: it has no membership
}

// WeighClass returns the weight of a job's class.
func (p *Priorities) WeighClass(job *core.JobSpec) ClassWeight {
	f := p.weighClass(job)
	w := ClassWeight{job: job, rules: p.rules, fixed: uint64(f.Partition) + uint64(f.QOS)}
	if payer := p.rules.Payer(job); p.fair != nil && payer.User != "" {
		w.member = p.fair.layout.position[payer]
	}
	return w
}

// ClassAt is OfClass without a search. It renews a weight that is of other rules.
func (p *Priorities) ClassAt(w *ClassWeight) uint64 {
	if w.rules != p.rules {
		*w = p.WeighClass(w.job)
	}
	if p.fair == nil {
		return w.fixed
	}
	if w.member == 0 {
		return p.OfClass(w.job)
	}
	return w.fixed + uint64(part(p.weights.FairShare, uint64(p.fair.sharers[w.member].rank), uint64(max(p.fair.users, 1))))
}

// At returns what Of does of a job with this weight and class.
func (p *Priorities) At(w Weight, class uint64) uint32 {
	if w.since == fixedWeight {
		return uint32(w.base)
	}
	return uint32(min(uint64(w.base)+class+uint64(p.ageFactor(w)), math.MaxUint32))
}

func (p *Priorities) ageFactor(w Weight) uint32 {
	return part(p.weights.Age, uint64(max(p.unixNano, w.since)-w.since), uint64(p.maxAge))
}

// AgeStep returns the time in which an age factor rises by one.
func (p *Priorities) AgeStep() time.Duration {
	if p.weights.Age == 0 {
		return math.MaxInt64
	}
	return p.maxAge / time.Duration(p.weights.Age)
}

// StillAges reports whether the age factor of a weight will rise again. It is much faster than AgesAt.
func (p *Priorities) StillAges(w Weight) bool {
	return w.since != fixedWeight && p.weights.Age > 0 && p.unixNano-int64(p.maxAge) < w.since
}

// AgesAt returns when the age factor of a weight next rises, in Unix nanoseconds, or math.MaxInt64 for never.
func (p *Priorities) AgesAt(w Weight) int64 {
	if w.since == fixedWeight {
		return math.MaxInt64
	}
	factor := p.ageFactor(w)
	if factor == p.weights.Age {
		return math.MaxInt64
	}
	high, low := bits.Mul64(uint64(factor)+1, uint64(p.maxAge))
	age, rest := bits.Div64(high, low, uint64(p.weights.Age))
	return w.since + int64(min(age+min(rest, 1), uint64(math.MaxInt64-w.since)))
}

// Waited returns for how long a job has waited since it was submitted, released, or could begin.
func (p *Priorities) Waited(job *core.Job) time.Duration {
	if _, known := job.Earliest(); job.State == core.JobPending && (job.Held != core.NotHeld || !known) {
		return 0
	}
	until := p.now
	if !job.StartedAt.IsZero() {
		until = job.StartedAt
	}
	return max(until.Sub(p.agesSince(job)), 0)
}

// AgesSince returns when a job began to gain age priority, or false while an accrual limit keeps it from that.
func (p *Priorities) AgesSince(job *core.Job) (since time.Time, ages bool) {
	return p.agesSince(job), !p.rules.accrues || !job.Paused().NotAccruing
}

// agesSince returns when a job began to gain age priority. As in Slurm, jobs get their whole age without accrual limits.
func (p *Priorities) agesSince(job *core.Job) time.Time {
	since := readySince(job)
	if !p.rules.accrues {
		return since
	}
	if pause := job.Paused(); pause.NotAccruing {
		return since.Add(math.MaxInt64)
	} else if pause.Accrues.After(since) {
		return pause.Accrues
	}
	return since
}

func readySince(job *core.Job) time.Time {
	begin, _ := job.EarliestRequested()
	since := job.SubmittedAt
	for _, later := range [...]time.Time{begin, job.Paused().Released} {
		if later.After(since) {
			since = later
		}
	}
	return since
}

// size is the mean of the parts of the cluster's nodes and CPUs that a job asks for.
func (p *Priorities) size(job *core.JobSpec) uint32 {
	cpus := uint64(job.Nodes) * uint64(job.PerNode(job.Nodes).CPUs)
	asked := uint64(job.Nodes)*p.cpus + cpus*p.nodes
	if p.weights.FavorSmall {
		return p.weights.JobSize - part(p.weights.JobSize, asked, 2*p.nodes*p.cpus)
	}
	return part(p.weights.JobSize, asked, 2*p.nodes*p.cpus)
}

// ofClass returns the factors that all jobs of a class share.
func (p *Priorities) ofClass(job *core.JobSpec) Factors {
	key := KeyOf(job)
	if p.cached && key == p.lastKey {
		return p.last
	}
	f, known := p.known[key]
	if !known {
		f = p.weighClass(job)
		p.known[key] = f
	}
	p.lastKey, p.last, p.cached = key, f, true
	return f
}

func (p *Priorities) weighClass(job *core.JobSpec) Factors {
	var f Factors
	if p.fair != nil {
		rank, of := p.fair.rankOf(p.rules.Payer(job))
		f.FairShare = part(p.weights.FairShare, uint64(rank), uint64(of))
	}
	if partition := p.rules.partitions[job.Partition]; partition != nil {
		f.Partition = part(p.weights.Partition, uint64(partition.Priority), uint64(p.rules.highest.partition))
	}
	if q := p.rules.qos[job.QOS]; q != nil {
		f.QOS = part(p.weights.QOS, uint64(q.Priority), uint64(p.rules.highest.qos))
	}
	return f
}

// part returns so much of a weight as n is of the whole, which it is at most.
func part(weight uint32, n, whole uint64) uint32 {
	if weight == 0 || whole == 0 {
		return 0
	}
	if n >= whole {
		return weight
	}
	high, low := bits.Mul64(uint64(weight), n)
	quotient, _ := bits.Div64(high, low, whole)
	return uint32(quotient)
}
