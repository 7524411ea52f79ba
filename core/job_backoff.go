package core

import (
	"time"
)

// Backoff delays the restart of a job that is requeued again and again. It is set from feature level 6.
type Backoff struct {
	Requeues uint32    // in a row, without a long run in between
	Until    time.Time // the job does not start before; zero: it had no delay, or its begin time was updated since
}

// DefaultMaxRequeueDelay applies where JobRules.MaxRequeueDelay is unset.
const DefaultMaxRequeueDelay = 5 * time.Minute

const (
	firstRequeueDelay = time.Second
	longRun           = time.Minute // an attempt that ran this long resets the delay
)

// After returns the backoff after the requeue of an attempt that had the given run time and end. A first requeue has
// no delay. Each further one doubles it, up to limit.
func (b Backoff) After(ran time.Duration, ended time.Time, limit time.Duration) Backoff {
	if b.Requeues == 0 || ran >= longRun {
		return Backoff{Requeues: 1}
	}
	delay := firstRequeueDelay << min(b.Requeues-1, 30) // longer than any limit, and no overflow
	return Backoff{Requeues: b.Requeues + 1, Until: ended.Add(min(delay, limit))}
}

// Earliest returns the earliest start time of a pending job, or zero if it may start now. It returns false
// while the job depends on an event that has not happened.
func (j *Job) Earliest() (time.Time, bool) {
	from, known := j.EarliestRequested()
	if until := j.Paused().Backoff.Until; until.After(from) {
		from = until
	}
	return from, known
}

// TooEarly returns the pending reason and message of a job whose Earliest has not come.
func (j *Job) TooEarly() (Reason, Message) {
	from, _ := j.Earliest()
	switch backoff := j.Paused().Backoff; {
	case backoff.Until.IsZero() || !backoff.Until.Equal(from):
		return ReasonBeginTime, notBefore(from)
	case backoff.Requeues <= 1: // a first requeue has no delay; see Rebuild.WaitUntil
		return ReasonBeginTime, NewMessage("awaiting_kept_results")
	default:
		return ReasonBeginTime, NewMessage("requeue_delay", backoff.Requeues, notBefore(from))
	}
}
