package simulation

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// runTime returns for how long a record that has just started will run, and whether its time limit ends it.
func (s *simulation) runTime(record *core.Job, of *arrival, run *Execution) (_ time.Duration, timesOut bool) {
	if s.ranAtStart(run) && record.Attempt <= 1 {
		return max(run.Started.Add(run.Time).Sub(s.now), 0), false
	}
	needed := run.Time
	if limit := s.recordedTimeout(of, run); limit > 0 {
		needed = min(needed, limit) // the rest is the time that it took to kill it
	}
	unlimited := record.Spec.TimeLimit == core.Unlimited || of.exemption&fromTimeLimit != 0
	if unlimited || run.Time <= record.Spec.TimeLimit {
		return needed, false
	}
	allowed := s.allowedTime(record)
	return min(needed, allowed), run.Time > allowed
}

// recordedTimeout returns the time that the baseline allows a job which has timed out in the record, or else 0.
func (s *simulation) recordedTimeout(of *arrival, run *Execution) time.Duration {
	x, limit := s.workload.exemptions, of.request.Parts[0].Spec.TimeLimit
	hasTimedOut := run.Fails && limit != core.Unlimited && run.Time >= limit
	if x == nil || !hasTimedOut || of.exemption&fromTimeLimit != 0 {
		return 0
	}
	partition := assigned(x.baseline, of.request.recordedKey(0)).Partition
	return limit + time.Duration(*x.baseline.JobRules(partition).OverTimeLimit)
}

// movesTimeout reports whether a job has timed out in the record, and this side allows it another time than the baseline.
func (s *simulation) movesTimeout(j *job) bool {
	before := s.recordedTimeout(j.arrival, j.run)
	return before > 0 && !s.ranAtStart(j.run) && s.allowedTime(s.store.View().Job(j.id)) != before
}

// allowedTime returns after how long a job is ended, or 0.
func (s *simulation) allowedTime(record *core.Job) time.Duration {
	if record.Spec.TimeLimit == core.Unlimited {
		return 0
	}
	return record.Spec.TimeLimit + time.Duration(*s.store.View().Rules().JobRules(record.Spec.Partition).OverTimeLimit)
}

// timeoutSlack is how long a job may have outlived its time limit in the record.
const timeoutSlack = 2 * time.Minute

// isCutShort reports whether an allowed time takes work from a job.
func isCutShort(r *Request, run *Execution, allowed time.Duration) bool {
	requested, slack := r.Parts[0].Spec.TimeLimit, time.Duration(0)
	isOwnLimit := requested != core.Unlimited && allowed >= requested
	if run.Fails || isOwnLimit {
		slack = timeoutSlack
	}
	return allowed > 0 && run.Time > allowed+slack
}

// losesWork reports whether a job's time limit ends it before it has done what it did in the record.
func (s *simulation) losesWork(j *job) bool {
	return j.timesOut && isCutShort(j.arrival.request, j.run, s.allowedTime(s.store.View().Job(j.id)))
}
