package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Level decides which jobs a job may preempt, and which may preempt it.
type Level struct {
	Tier    uint32 // of the partition
	QOS     string
	Preempt string // what becomes of jobs that be preempted: never core.PreemptOff, but empty
	QOSOnly bool   // a higher tier alone does not preempt its jobs

	// Also is a further level that must be preemptible, for a running heterogeneous job whose components differ.
	Also *Level
}

// levelOf returns the level of the jobs of a class.
func (r *Rules) levelOf(p *Partition, qos string) Level {
	if p == nil {
		return Level{}
	}
	level := Level{Tier: p.Tier, Preempt: p.Preempt, QOSOnly: p.jobs.YieldToTiers != nil && !*p.jobs.YieldToTiers}
	if q := r.qos[qos]; q != nil {
		level.QOS = qos
		if q.Preempt != "" {
			level.Preempt = q.Preempt
		}
	}
	if level.Preempt == core.PreemptOff {
		level.Preempt = ""
	}
	return level
}

// ExemptUntil returns when a running job of the class has had its minimum run time, or the zero time if it has none.
// Suspension loses no work, so it never waits for that.
func (c *Class) ExemptUntil(job *core.Job) time.Time {
	if c.minRunTime == 0 || c.Level.Preempt == "" || c.Level.Preempt == core.PreemptSuspend {
		return time.Time{}
	}
	return job.StartedAt.Add(c.minRunTime)
}

// LevelAt returns the level of a running job of the class at a time.
func (c *Class) LevelAt(job *core.Job, now time.Time) Level {
	level := c.Level
	if now.Before(c.ExemptUntil(job)) {
		level.Preempt = ""
	}
	return level
}

// MakesWay reports whether running jobs of one level can be preempted by pending ones of another: those of a higher
// tier, or of a QOS that names theirs. Preempts makes the final decision.
func (r *Rules) MakesWay(jobs, others Level) bool {
	if jobs.Preempt == "" {
		return false
	}
	q := r.qos[others.QOS]
	return others.Tier > jobs.Tier && !jobs.QOSOnly || q != nil && jobs.QOS != "" && slices.Contains(q.Preempts, jobs.QOS)
}

// PreemptsByQOS reports whether a QOS lists others that its jobs may preempt.
func (r *Rules) PreemptsByQOS(qos string) bool { return r.reaches[qos] != nil }

// GraceTime returns how long a job runs on after it is preempted.
func (r *Rules) GraceTime(job *core.JobSpec) time.Duration {
	if q := r.qos[job.QOS]; q != nil && q.GraceTime > 0 {
		return time.Duration(q.GraceTime)
	}
	return time.Duration(*r.JobRules(job.Partition).GraceTime)
}

// MaxRequeueDelay returns the longest wait of a partition's jobs after a requeue.
func (r *Rules) MaxRequeueDelay(partition string) time.Duration {
	return cmp.Or(time.Duration(r.JobRules(partition).MaxRequeueDelay), core.DefaultMaxRequeueDelay)
}

// Levelled reports whether there may be jobs of different levels.
func (r *Rules) Levelled() bool {
	first := r.spec.Partitions[0].Tier
	return slices.ContainsFunc(r.spec.Partitions, func(p core.Partition) bool { return p.Tier != first }) ||
		slices.ContainsFunc(r.spec.QOS, func(q core.QOS) bool { return len(q.Preempts) > 0 })
}

// ReclaimsLicenses reports whether a job may preempt others for their licenses.
func (r *Rules) ReclaimsLicenses(job *core.JobSpec) bool {
	p := r.partitions[job.Partition]
	return job.On().Licenses != "" && p != nil && p.jobs.ReclaimLicenses != nil && *p.jobs.ReclaimLicenses
}
