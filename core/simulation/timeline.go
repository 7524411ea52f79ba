package simulation

import (
	"container/heap"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

const (
	// none is a time that is not set.
	none = time.Duration(-1)

	// hanging is the end of a job that makes no progress.
	hanging = time.Duration(math.MaxInt64)

	// giveUpAfter ends a simulation in which only repeating timers are left, and no pending job starts.
	giveUpAfter = 35 * 24 * time.Hour
)

// earlier returns the earlier of two times, each of which may be none.
func earlier(a, b time.Duration) time.Duration {
	if a == none || (b != none && b < a) {
		return b
	}
	return a
}

// ends is a heap of the jobs that run by when they will be over.
type ends []end

type end struct {
	at  time.Duration
	job core.JobID
}

func (e ends) next() time.Duration {
	if len(e) == 0 {
		return none
	}
	return e[0].at
}

func (e ends) find(id core.JobID) int {
	return slices.IndexFunc(e, func(e end) bool { return e.job == id })
}

// move changes the time of a job's end, and returns the earlier one.
func (e *ends) move(id core.JobID, to time.Duration) (before time.Duration) {
	at := e.find(id)
	before, (*e)[at].at = (*e)[at].at, to
	heap.Fix(e, at)
	return before
}

func (e *ends) remove(id core.JobID) {
	if at := e.find(id); at >= 0 {
		heap.Remove(e, at)
	}
}

// Len implements heap.Interface.
func (e ends) Len() int { return len(e) }

// Less implements heap.Interface.
func (e ends) Less(a, b int) bool {
	return e[a].at < e[b].at || (e[a].at == e[b].at && e[a].job < e[b].job)
}

// Swap implements heap.Interface.
func (e ends) Swap(a, b int) { e[a], e[b] = e[b], e[a] }

// Push implements heap.Interface.
func (e *ends) Push(x any) { *e = append(*e, x.(end)) }

// Pop implements heap.Interface.
func (e *ends) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}

// timeline has the commands of a workload other than submissions. Those of one instant run in the order of their adding.
type timeline struct {
	events   ends // with a serial number in place of the job
	commands map[core.JobID]func() error
	serial   core.JobID
}

func (t *timeline) add(at time.Duration, command func() error) {
	if t.serial++; t.commands == nil {
		t.commands = map[core.JobID]func() error{}
	}
	t.commands[t.serial] = command
	heap.Push(&t.events, end{at: at, job: t.serial})
}

func (t *timeline) next() time.Duration { return t.events.next() }

// run runs the commands that are due.
func (t *timeline) run(now time.Duration) error {
	for len(t.events) > 0 && t.next() <= now {
		serial := heap.Pop(&t.events).(end).job
		command := t.commands[serial]
		delete(t.commands, serial)
		if err := command(); err != nil {
			return err
		}
	}
	return nil
}

// A policy or a rule that defers jobs may be waiting for a time. It is called again at doubling intervals between these.
const (
	firstRetry = 5 * time.Second
	lastRetry  = 10 * time.Minute
)

// timers says when time alone may change the plan.
type timers struct {
	due       time.Duration // a time that the scheduler has named, or none
	repeating time.Duration // the next retry or boundary of a reservation, or none
	retry     time.Duration // the last interval between retries; 0: another event has come since
	rang      bool          // one of the times is now
}

func (t *timers) next() time.Duration { return earlier(t.due, t.repeating) }

func (t *timers) advance(to time.Duration) {
	if t.rang = t.next() == to; !t.rang {
		t.retry = 0
	}
}

// plan sets the times after a cycle.
func (t *timers) plan(s *simulation) {
	t.due, t.repeating = none, none
	if s.waiting() == 0 && !s.inGrace() {
		return
	}
	due, polls := s.sched.Due()
	if due.After(s.now) {
		t.due = due.Sub(s.epoch)
	}
	if s.policies.standIn != nil {
		t.due = earlier(t.due, s.config.Pace.nextTurn(s.elapsed()))
	}
	if polls || s.policies.deferred {
		t.retry = min(max(2*t.retry, firstRetry, s.account.meanRun()/100), lastRetry)
		t.repeating = s.elapsed() + t.retry
	}
	reservations := s.store.View().Rules().Spec().Reservations
	for i := range reservations {
		start, end := reservations[i].Period(s.now)
		for _, boundary := range [...]time.Time{start, end} {
			if boundary.After(s.now) {
				t.repeating = earlier(t.repeating, boundary.Sub(s.epoch))
			}
		}
	}
	t.due, t.repeating = s.nextStep(t.due), s.nextStep(t.repeating)
}
