package scheduler

import "time"

// Outcome is what one cycle did.
type Outcome struct {
	Cycle     uint64
	Policy    string // whose plan was taken; empty if none was asked or none answered
	Unchanged bool   // nothing had changed that a policy could act on: none was asked
	FellBack  bool   // the fallback was asked
	Fault     *Fault // the last of a policy in this cycle

	Nodes   int // in the scheduling input
	Jobs    int // pending records in the input
	Running int // placements in the input

	Started   int // records
	Preempted int // jobs that are being preempted
	Refused   int // starts and preemptions that were not possible any more when they were applied
	Waits     int // reasons written

	Durations Durations
}

// add takes in what another policy did in the same cycle.
func (o *Outcome) add(next Outcome) {
	o.Unchanged, o.FellBack = o.Unchanged && next.Unchanged, o.FellBack || next.FellBack
	if next.Fault != nil {
		o.Fault = next.Fault
	}
	o.Jobs += next.Jobs
	o.Started += next.Started
	o.Preempted += next.Preempted
	o.Refused += next.Refused
	o.Waits += next.Waits
	o.Durations.Picture += next.Durations.Picture
	o.Durations.Policy += next.Durations.Policy
	o.Durations.Apply += next.Durations.Apply
}

// Durations is where the time of a cycle went.
type Durations struct {
	Picture time.Duration // drawing the view
	Policy  time.Duration // calling policies and checking their plans
	Apply   time.Duration // proposing the plan until it was applied
}

// Sum returns the duration of the whole cycle.
func (d Durations) Sum() time.Duration { return d.Picture + d.Policy + d.Apply }

// Fault is a policy's failure: an error of a call, or an illegal proposal.
type Fault struct {
	Policy string
	Kind   string // of the illegal proposal, or of the error of a call that says one; else empty
	Text   string
	Time   time.Time
}

// Stats is the scheduler's account since New.
type Stats struct {
	Cycles    uint64 // with a policy's answer or failure
	Unchanged uint64 // in which nothing was new to a policy
	Fallbacks uint64 // cycles that the fallback was asked to place
	Failures  uint64 // cycles that ended in an error
	Started   uint64
	Preempted uint64
	Refused   uint64
	Total     Durations

	// Of the cycles counted in Cycles:
	CycleTime    time.Duration // the sum of their durations
	MaxCycleTime time.Duration
	CycleJobs    uint64 // the sum of their pending records

	Last      Outcome // of the last cycle that was not Unchanged
	LastFault *Fault
}

// Stats returns a copy of the account.
func (s *Scheduler) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stats
}

// ResetMaxCycleTime forgets the longest cycle.
func (s *Scheduler) ResetMaxCycleTime() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.MaxCycleTime = 0
}

// record adds a cycle to the account.
func (s *Scheduler) record(o Outcome, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.stats
	t.Total.Picture += o.Durations.Picture
	t.Total.Policy += o.Durations.Policy
	t.Total.Apply += o.Durations.Apply
	t.Started += uint64(o.Started)
	t.Preempted += uint64(o.Preempted)
	t.Refused += uint64(o.Refused)
	if err != nil {
		t.Failures++
	}
	if o.FellBack {
		t.Fallbacks++
	}
	if o.Fault != nil {
		t.LastFault = o.Fault
	}
	if o.Unchanged {
		t.Unchanged++
		return
	}
	took := o.Durations.Sum()
	t.Cycles++
	t.CycleTime += took
	t.MaxCycleTime = max(t.MaxCycleTime, took)
	t.CycleJobs += uint64(o.Jobs)
	t.Last = o
}
