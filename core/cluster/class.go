package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Verdict is why something does not start, in a word of Slurm's and in a sentence that says what
// to do. The zero value has nothing against it.
type Verdict struct {
	Reason  core.Reason
	Message string
	Coded   core.Message // Message as a code
}

// Error returns the verdict as an error of a kind.
func (v Verdict) Error(kind core.Kind) error { return core.Relay(kind, v.Message, v.Coded) }

// Because returns a verdict without a code.
func Because(reason core.Reason, format string, args ...any) Verdict {
	return VerdictOf(reason, core.Text(fmt.Sprintf(format, args...)))
}

// Why returns a verdict with the sentence of a code.
func Why(reason core.Reason, code core.Code, operands ...any) Verdict {
	return VerdictOf(reason, core.NewMessage(code, operands...))
}

// VerdictOf returns the verdict with a reason and a message.
func VerdictOf(reason core.Reason, m core.Message) Verdict { return Verdict{reason, m.String(), m} }

// Key is what jobs of one class have in common.
type Key struct{ Partition, Account, QOS, User string }

// KeyOf returns the class of a job that was assigned.
func KeyOf(job *core.JobSpec) Key { return Key{job.Partition, job.Account, job.QOS, job.User} }

// Class is what the rules say of all jobs with one key. It never changes.
type Class struct {
	Partition *Partition // nil: there is none
	Level     Level
	forbidden Verdict // why its jobs may not be here at all
	roundsUp  bool    // see Classes.RoundUp

	minRunTime time.Duration // before preemption may end one of its jobs

	waits        bool   // a job that alone exceeds a limit is queued, not refused
	waitsForJobs bool   // likewise for a limit on running jobs, which the flag of a QOS never refuses
	reservedQOS  string // the QOS, if it requires a reservation
	tariff       tariff

	// The partition's limits, or 0 where the QOS ignores them.
	maxTime            core.Duration
	minNodes, maxNodes uint32

	accruing []Limit // counts of pending jobs that gain age priority
	held     []Limit // counts that what runs takes of
	queued   []Limit // counts of jobs that are not over
	perJob   []Limit
	least    []Limit // whose Most is a minimum
	licenses []Limit
}

// Class returns the rules for a key. It is computed on every call: see Classes.
func (r *Rules) Class(key Key) *Class {
	if waiver, found := r.waivers[key.Partition]; found {
		return waiver.Limits.Class(key)
	}
	c := &Class{Partition: r.partitions[key.Partition], licenses: r.licenses}
	c.Level = r.levelOf(c.Partition, key.QOS)
	if c.Partition != nil {
		c.addQOS(r.qos[key.QOS], r.qos[c.Partition.QOS], key)
	} else if q := r.qos[key.QOS]; q != nil {
		c.addLimits(&q.Limits, OfQOS, q.Name, key)
	}
	for a := r.accounts[key.Account]; a != nil; a = a.parent {
		c.addLimits(&a.Limits, OfAccount, a.Name, key)
	}
	m, member := r.Membership(key), Count{Scope: OfMember, Name: key.Account, User: key.User}
	if m != nil {
		member.Name = m.Label()
		c.addLimits(&m.Limits, OfMember, member.Name, key)
	}
	c.waiveGroups(r.qos)
	c.addMax(r.Inherit(key.Account, m).Max, member)
	c.addBudgets(r, key)
	c.forbidden, c.tariff = r.forbids(key), r.tariffOf(key.Partition, key.QOS)
	for _, limits := range [][]Limit{c.held, c.perJob, c.least} {
		for i := range limits {
			limits[i].tariff = &c.tariff
		}
	}
	return c
}

// Standing returns why a job of the class could not start now even in an empty cluster. The job requests at least that
// many nodes.
func (c *Class) Standing(job *core.JobSpec, nodes uint32) Verdict {
	if c.forbidden != (Verdict{}) {
		return c.forbidden
	}
	switch c.Partition.State {
	case core.PartitionDown:
		return Why(core.ReasonPartitionDown, "partition_down", c.Partition.Name)
	case core.PartitionInactive:
		return Why(core.ReasonPartitionInactive, "partition_inactive", c.Partition.Name)
	}
	if v := c.Partition.Refuses(job); v != (Verdict{}) {
		return v
	}
	return c.tooMuch(job, nodes, false)
}

// tooMuch returns why a job asks for more than any job of the class may have. To admit a job, it leaves out the limits
// for which the job waits.
func (c *Class) tooMuch(job *core.JobSpec, nodes uint32, admits bool) Verdict {
	p := c.Partition
	switch limit := time.Duration(c.maxTime); {
	case limit > 0 && (job.TimeLimit == core.Unlimited || job.TimeLimit > limit) && !job.Omits(core.OmittedWallLimits):
		return Why(core.ReasonPartitionTimeLimit, "partition_time_limit", p.Name, p.MaxTime)
	case c.maxNodes > 0 && nodes > c.maxNodes:
		return Why(core.ReasonPartitionNodeLimit, "partition_max_nodes", p.Name, p.MaxNodes, nodes)
	case nodes < c.minNodes:
		return Why(core.ReasonPartitionNodeLimit, "partition_min_nodes", p.Name, p.MinNodes, nodes)
	case c.LacksReservation(job):
		return Why(core.ReasonInvalidQOS, "qos_requires_reservation", c.reservedQOS)
	case admits && c.waits:
		return c.unlicensed(&Demand{Licenses: job.On().Licenses})
	}
	if len(c.perJob)+len(c.held)+len(c.least) == 0 && job.On().Licenses == "" {
		return Verdict{}
	}
	demand := c.Asked(job, nodes)
	if c.lacksTime(job) {
		demand.Time = core.Unlimited
	}
	for _, limits := range [][]Limit{c.perJob, c.held} {
		for i := range limits {
			switch l, asked := &limits[i], limits[i].amount(&demand); {
			case asked <= l.Most:
			case l.Measure == PerNode && !admits && nodes < job.MostNodes(): // more nodes may do; see ExceedsOn
			case l.Measure != Jobs || !c.waitsForJobs:
				return l.exceededBy(&demand, asked)
			case !admits:
				return l.Verdict()
			}
		}
	}
	for _, l := range c.least {
		if asked := l.amount(&demand); asked < l.Most {
			return Why(l.Reason, "qos_minimum", l.Name, l.Most, l.what(), asked)
		}
	}
	return c.unlicensed(&demand)
}

// LacksReservation reports whether a job names no reservation although its QOS requires one.
func (c *Class) LacksReservation(job *core.JobSpec) bool {
	return c.reservedQOS != "" && job.On().Reservation == ""
}

// exceeded returns the verdict on a job that asks by itself for more than a limit.
func (l *Limit) exceeded(asked uint64) Verdict {
	of := "QOS " + l.qos()
	if l.qos() == "" {
		of = "account " + l.Name
	}
	switch {
	case l.Measure == Wall:
		return Why(l.Reason, "job_time_limit", of, core.Duration(time.Duration(l.Most)*time.Second))
	case l.Measure == Minutes && asked == endless:
		return Why(l.Reason, "job_minutes_need_time", of, l.Shown(l.Most), l.what())
	case l.Measure == Minutes:
		return Why(l.Reason, "job_minutes_limit", of, l.Shown(l.Most), l.what(), l.Shown(asked))
	case l.Measure == PerNode:
		return Why(l.Reason, "job_node_limit", of, l.Gres, l.Most, asked)
	}
	return Why(l.Reason, "job_size_limit", of, l.Most, l.what(), asked)
}

// unlicensed returns why the cluster could never give a job its licenses.
func (c *Class) unlicensed(d *Demand) Verdict {
	for _, item := range d.Licenses.Items() {
		at := slices.IndexFunc(c.licenses, func(l Limit) bool { return l.Name == gresName(item) })
		switch {
		case at < 0:
			return Why(core.ReasonLicenses, "license_not_found", gresName(item))
		case uint64(item.Count) > c.licenses[at].Most:
			return Why(core.ReasonLicenses, "licenses_too_few", c.licenses[at].Most, gresName(item), item.Count)
		}
	}
	return Verdict{}
}

// Limited reports whether starting a job takes anything of any limit.
func (c *Class) Limited(job *core.JobSpec) bool { return len(c.held) > 0 || job.On().Licenses != "" }

// Takes appends what starting a job of the class takes of each limit, as far as it does.
func (c *Class) Takes(to []Take, d *Demand) []Take {
	for i := range c.held {
		if amount := c.held[i].amount(d); amount > 0 {
			to = append(to, Take{&c.held[i], amount})
		}
	}
	if d.Licenses != "" {
		for i := range c.licenses {
			if amount := c.licenses[i].amount(d); amount > 0 {
				to = append(to, Take{&c.licenses[i], amount})
			}
		}
	}
	return to
}

// LicenseTakes returns the licenses that one start of a job takes.
func (c *Class) LicenseTakes(job *core.JobSpec) []Take {
	takes := c.Takes(nil, &Demand{Licenses: job.On().Licenses})
	return slices.DeleteFunc(takes, func(t Take) bool { return t.Scope != OfLicense })
}

// Queued appends what that many jobs of the class take of each limit until they finish.
func (c *Class) Queued(to []Take, jobs uint32) []Take {
	for i := range c.queued {
		to = append(to, Take{&c.queued[i], uint64(jobs)})
	}
	return to
}

// shortestWall returns the longest time limit that the limits leave a job, 0 if they do
// not care.
func (c *Class) shortestWall() time.Duration {
	var shortest time.Duration
	for i := range c.perJob {
		if wall := time.Duration(c.perJob[i].Most) * time.Second; c.perJob[i].Measure == Wall && (shortest == 0 || wall < shortest) {
			shortest = wall
		}
	}
	return shortest
}
