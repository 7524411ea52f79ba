package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Assign fills in where a job belongs that does not say so: the default partition, its
// user's default account, and the default QOS of that. To do it again changes nothing.
func (r *Rules) Assign(job *core.JobSpec) {
	if job.Partition == "" {
		job.Partition = r.byDefault.Name
	}
	if user := r.User(job.User); job.Account == "" && user != nil {
		job.Account = user.Accounts[0].Account
	}
	if job.QOS == "" {
		job.QOS = r.defaultQOS(KeyOf(job))
	}
}

// Reassign does it for a job that was queued under other rules: an account and a QOS that were not declared then, and
// that do not exist now, count as left out.
func (r *Rules) Reassign(job *core.JobSpec) {
	if len(r.accounts) > 0 && r.accounts[job.Account] == nil {
		job.Account = ""
	}
	if len(r.qos) > 0 && r.qos[job.QOS] == nil {
		job.QOS = ""
	}
	r.Assign(job)
}

// complete gives a job what its partition gives to those that ask for none of it.
func (c *Class) complete(job *core.JobSpec) {
	c.Partition.complete(job)
	if job.TimeLimit == core.Unlimited || job.Omits(core.OmittedTime) {
		job.TimeLimit = c.DefaultTime(job)
	}
	if c.maxNodes > 0 && job.Nodes <= c.maxNodes && job.MaxNodes > c.maxNodes {
		job.MaxNodes = c.maxNodes
	}
}

// FollowsSlurm reports whether Slurm's rules for time limits apply, as in every partition except under NewLegacy.
func (c *Class) FollowsSlurm() bool {
	return c.Partition != nil && !isRetiredOff(c.Partition.jobs.SlurmTimeLimits)
}

// DerivesTime reports whether the default time limit of a pending job follows later changes of its limits.
func (c *Class) DerivesTime() bool { return c.FollowsSlurm() && c.Partition.TimeLimit == 0 }

// DefaultTime returns the time limit of a completed job that has requested none. Its partition must exist. Slurm takes
// the first value that is set, even one that another limit does not allow.
func (c *Class) DefaultTime(job *core.JobSpec) time.Duration {
	p, wall, byMinutes := c.Partition, c.shortestWall(), time.Duration(0)
	if !c.waits && len(c.perJob)+len(c.held) > 0 {
		if longest := c.LongestTime(c.Asked(job, job.Nodes), func(l *Limit) uint64 { return l.Most }); longest != wall {
			byMinutes = longest.Truncate(time.Minute)
		}
	}
	if c.FollowsSlurm() {
		return cmp.Or(time.Duration(p.TimeLimit), byMinutes, wall, time.Duration(p.MaxTime))
	}
	limit := shorter(time.Duration(cmp.Or(p.TimeLimit, c.maxTime)), wall)
	return shorter(cmp.Or(limit, time.Duration(p.MaxTime)), byMinutes)
}

// shorter returns the shorter of two time limits, of which 0 is none.
func shorter(a, b time.Duration) time.Duration { return cmp.Or(min(a, b), max(a, b)) }

// lacksTime reports whether a job has only its partition's maximum as its time limit. Slurm's limits on minutes then
// count it as a job without one.
func (c *Class) lacksTime(job *core.JobSpec) bool {
	return c.waits && c.DerivesTime() && job.Omits(core.OmittedTime) && job.On().MinTime == 0 && c.shortestWall() == 0
}

// Admit returns why a job that was assigned may not be queued, or nil. If it may, it gets
// what it leaves to its partition. What others hold is another matter.
func (c *Class) Admit(job *core.JobSpec) error {
	if c.forbidden == (Verdict{}) {
		if state := c.Partition.State; state == core.PartitionDrain || state == core.PartitionInactive {
			return core.Refuse(core.Conflict, "partition_closed", c.Partition.Name, state)
		}
		if v := c.Partition.Refuses(job); v != (Verdict{}) {
			return v.Error(core.Denied)
		}
	}
	return c.Keep(job)
}

// Keep is Admit for a job that is in the queue and asks for something else now.
func (c *Class) Keep(job *core.JobSpec) error {
	if c.forbidden != (Verdict{}) {
		return c.forbidden.Error(core.Denied)
	}
	c.complete(job)
	if v := c.tooMuch(job, job.Nodes, true); v != (Verdict{}) {
		return v.Error(core.Denied)
	}
	return c.Partition.excessMemory(job)
}

// TimeLimitOf returns the time limit that an assigned job gets when it is queued: its own, or the default of the first
// of its partitions that accepts it.
func (r *Rules) TimeLimitOf(job *core.JobSpec) time.Duration {
	if job.TimeLimit != core.Unlimited {
		return job.TimeLimit
	}
	limit := job.TimeLimit
	for i, name := range job.Partitions() {
		as := *job
		as.Partition = name
		if err := r.Class(KeyOf(&as)).Keep(&as); err == nil && r.partitions[name].accepts() {
			return as.TimeLimit
		}
		if i == 0 { // a rule may yet amend what the partition refuses
			limit = as.TimeLimit
		}
	}
	return limit
}

func (p *Partition) accepts() bool {
	return p.State != core.PartitionDrain && p.State != core.PartitionInactive
}

// Alternates returns a list of partitions in which each that accepts no jobs is replaced by the first of its chain of
// alternates that does, if there is one.
func (r *Rules) Alternates(list string) string {
	names := strings.Split(list, ",")
	for i, name := range names {
		p := r.partitions[name]
		for n := 0; p != nil && !p.accepts() && n < len(r.partitions); n++ { // the chain may be a cycle
			p = r.partitions[p.Alternate]
		}
		if p != nil && p.accepts() && !slices.Contains(names, p.Name) { // else admission leaves it out
			names[i] = p.Name
		}
	}
	return strings.Join(names, ",")
}

// Redirect gives a new job the Alternates of its partitions.
func (r *Rules) Redirect(job *core.JobSpec) {
	given := cmp.Or(job.On().Partitions, job.Partition, r.byDefault.Name)
	open := r.Alternates(given)
	switch {
	case open == given:
	case job.On().Partitions == "":
		job.Partition = open
	default:
		job.Terms = new(*job.Terms)
		job.Partition, job.Terms.Partitions = core.SplitPartitions(open)
	}
}
