package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Fate says how a job has left a replay. Each job has exactly one.
type Fate uint8

// The fates.
const (
	FateFinished  Fate = iota + 1 // it ran as long as in the record
	FateKilled                    // by preemption, a node's failure, an automation, or a time limit
	FateRefused                   // at its submission
	FateCancelled                 // before it started: by its user, its deadline, a failed dependency or an automation
	FateWaiting                   // it was not over when the replay ended
)

// Outcome is what became of one job. Its times count from the job's submission.
type Outcome struct {
	Eligible time.Duration // when its begin time, its dependencies and its array's limit first let it start
	End      time.Duration // when it finished or was killed

	LostCPUSeconds float64 // that it held without keeping the work
	Fate           Fate
}

// setFate notes how a job has ended.
func (a *account) setFate(number int, fate Fate) {
	if before := a.outcomes[number].Fate; before != 0 {
		a.inconsistent = fmt.Errorf("job %d of the workload has the fates %d and %d", number, before, fate)
	}
	a.outcomes[number].Fate = fate
}

// setRequestFate is setFate for all jobs of a request.
func (a *account) setRequestFate(of *arrival, fate Fate) {
	for i := range of.request.Jobs() {
		a.setFate(of.first+i, fate)
	}
}

// setElementsFate is setFate for the elements of an array that have no record.
func (a *account) setElementsFate(of *array, fate Fate) {
	for at, split := range of.split {
		if !split {
			a.setFate(of.arrival.first+at, fate)
		}
	}
}

// closeOutcomes completes the outcomes of a simulation that is over.
func (s *simulation) closeOutcomes() {
	for _, j := range s.jobs {
		s.account.setFate(j.number, FateWaiting)
	}
	for _, elements := range s.arrays {
		s.account.setElementsFate(elements, FateWaiting)
	}
	for i := range s.arrivals.all {
		a := &s.arrivals.all[i]
		if a.heldBack != nil {
			s.account.setRequestFate(a, FateWaiting)
		}
		if a.request.MaxAtOnce > 0 {
			end := a.first + len(a.request.Runs)
			delayByArrayLimit(s.account.outcomes[a.first:end], s.account.lastStarts[a.first:end], int(a.request.MaxAtOnce))
		}
	}
}

// delayByArrayLimit makes each element beyond an array's limit eligible when an earlier one has made room for it.
// An element that did not start has a negative start.
func delayByArrayLimit(elements []Outcome, starts []time.Duration, limit int) {
	var started []int
	var ends []time.Duration
	for i, start := range starts {
		if start >= 0 {
			started = append(started, i)
			ends = append(ends, elements[i].End)
		}
	}
	slices.SortStableFunc(started, func(a, b int) int { return cmp.Compare(starts[a], starts[b]) })
	slices.Sort(ends)
	for turn := limit; turn < len(started); turn++ {
		i := started[turn]
		elements[i].Eligible = min(max(elements[i].Eligible, ends[turn-limit]), starts[i])
	}
}

// RecordedOutcomes returns the record's Replayed.Waits and Replayed.Outcomes. A job without a recorded start has the wait
// NeverStarted, and no fate.
func (w *Workload) RecordedOutcomes() (waits []time.Duration, outcomes []Outcome) {
	for i := range w.Requests {
		r, first := &w.Requests[i], len(waits)
		for _, run := range r.Jobs() {
			wait, outcome := run.recordedOutcome(r.Submit)
			waits = append(waits, wait)
			outcomes = append(outcomes, outcome)
		}
		if r.MaxAtOnce > 0 {
			delayByArrayLimit(outcomes[first:], waits[first:], int(r.MaxAtOnce))
		}
	}
	return waits, outcomes
}

func (e *Execution) recordedOutcome(submit time.Time) (wait time.Duration, _ Outcome) {
	if e.Started.IsZero() {
		return NeverStarted, Outcome{}
	}
	wait = max(e.Started.Sub(submit), 0)
	outcome := Outcome{Fate: FateFinished, End: wait + e.Time}
	if e.Eligible.After(submit) {
		outcome.Eligible = min(e.Eligible.Sub(submit), wait)
	}
	return wait, outcome
}

// Check returns an error unless the result accounts for each job of its workload, and its totals agree with the jobs.
func (r *Replayed) Check(w *Workload) error {
	number, started := 0, 0
	for _, run := range w.Jobs() {
		if number >= len(r.Outcomes) || number >= len(r.Waits) {
			return fmt.Errorf("job %d of the workload has no outcome", number)
		}
		if fate, wait := r.Outcomes[number].Fate, r.Waits[number]; !fate.allowsWait(wait) {
			return fmt.Errorf("job %d of the workload has the fate %d and the wait %v", number, fate, wait)
		}
		if !run.Background && r.Waits[number] >= 0 {
			started++
		}
		number++
	}
	if number != len(r.Outcomes) || started != r.Jobs {
		return fmt.Errorf("%d of %d jobs have a wait, but the totals have %d of %d", started, number, r.Jobs, len(r.Outcomes))
	}
	return nil
}

func (f Fate) allowsWait(wait time.Duration) bool {
	switch f {
	case FateFinished:
		return wait >= 0
	case FateKilled:
		return wait >= 0 || wait == NeverStarted
	case FateRefused:
		return wait == Refused
	case FateCancelled, FateWaiting:
		return wait == NeverStarted
	}
	return false
}
