package simulation

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// tracker stands in for the agents: it follows the state's records, and reports when jobs exit.
type tracker struct {
	jobs     map[core.JobID]*job   // that are not over, by their leaders' IDs; an element from when it has a record
	arrays   map[core.JobID]*array // that have elements without a record
	elements int                   // of those

	ends          ends
	componentEnds ends         // of the components that end before their leaders
	victims       []core.JobID // that were preempted, and may still be in their grace time

	followed  uint64        // the index up to which the changes of records are handled
	stops     int           // how often follow has freed resources or ended a job
	active    time.Duration // when a job or a fault last came, started or ended
	over      int           // jobs
	forgotten int           // of those, when the state last forgot
}

// job is a job or an element in one simulation.
type job struct {
	id      core.JobID
	arrival *arrival
	run     *Execution
	number  int // in Replayed.Waits

	running   bool // it is in ends
	suspended bool
	left      time.Duration // of its run, while it is suspended
	timesOut  bool
	share     share

	attempts int
	spent    float64       // CPU seconds that it has held in all attempts
	counted  time.Duration // up to when
}

type array struct {
	arrival *arrival
	split   []bool // by position in the runs: the element has had its own record
	left    int
}

// forgetEvery is after how many jobs the state forgets those that are over, as the leader has it do.
const forgetEvery = 2000

func newTracker() tracker {
	return tracker{jobs: map[core.JobID]*job{}, arrays: map[core.JobID]*array{}}
}

// waiting returns how many jobs wait.
func (t *tracker) waiting() int { return len(t.jobs) - len(t.ends) + t.elements }

func (t *tracker) track(a *arrival) {
	runs := a.request.Runs
	if !a.request.Array {
		t.jobs[a.id] = &job{id: a.id, arrival: a, run: &runs[0], number: a.first}
		return
	}
	t.arrays[a.id] = &array{arrival: a, split: make([]bool, len(runs)), left: len(runs)}
	t.elements += len(runs)
}

// jobOf returns the job that a record belongs to. It is nil for one that is over, and for an array's unstarted elements.
func (t *tracker) jobOf(record *core.Job) *job {
	id := cmp.Or(record.HetLeader(), record.ID)
	all := t.arrays[record.ArrayID]
	if t.jobs[id] != nil || all == nil || record.ArrayMaster() {
		return t.jobs[id]
	}
	runs := all.arrival.request.Runs
	at, _ := slices.BinarySearchFunc(runs, record.ArrayIndex, func(e Execution, index uint32) int { return cmp.Compare(e.Index, index) })
	if all.split[at] {
		return nil
	}
	all.split[at], t.elements = true, t.elements-1
	if all.left--; all.left == 0 {
		delete(t.arrays, record.ArrayID)
	}
	t.jobs[id] = &job{id: id, arrival: all.arrival, run: &runs[at], number: all.arrival.first + at}
	return t.jobs[id]
}

// arrivalOf returns the request of a job or an array that is not over, or nil.
func (t *tracker) arrivalOf(id core.JobID) *arrival {
	if j := t.jobs[id]; j != nil {
		return j.arrival
	}
	if all := t.arrays[id]; all != nil {
		return all.arrival
	}
	return nil
}

// inGrace reports whether a preempted job still runs. The scheduler ends it.
func (s *simulation) inGrace() bool {
	s.victims = slices.DeleteFunc(s.victims, func(id core.JobID) bool {
		record := s.store.View().Job(id)
		return record == nil || !record.InGrace()
	})
	return len(s.victims) > 0
}

// start notes a job that has its nodes.
func (s *simulation) start(j *job) {
	run, timesOut := s.runTime(s.store.View().Job(j.id), j.arrival, j.run)
	run = s.steppedRun(j, run+s.config.Pace.reuseGap())
	at := s.elapsed() + run
	if s.ops != nil {
		at = s.ops.start(j.id, run)
	}
	j.running, j.timesOut, s.active = true, timesOut, s.elapsed()
	heap.Push(&s.ends, end{at: at, job: j.id})
	s.account.start(s, j, at-run-j.arrival.at, run)
	s.planComponentEnds(j, run, at)
}

// end reports the jobs that are over.
func (s *simulation) end(now time.Duration) error {
	var report core.ReportJobs
	for len(s.ends) > 0 && s.ends[0].at <= now {
		j := s.jobs[heap.Pop(&s.ends).(end).job]
		exit := s.report(j.id, core.JobCompleted)
		j.running = false
		if (j.timesOut && j.run.Fails) || s.losesWork(j) {
			exit.State = core.JobTimeout
		} else if j.run.Fails {
			exit.State, exit.ExitCode = core.JobFailed, 1
		}
		report.Reports = append(report.Reports, exit)
	}
	if len(report.Reports) == 0 {
		return nil
	}
	if _, err := s.apply(report); err != nil {
		return err
	}
	for i := range report.Reports {
		j := s.jobs[report.Reports[i].Job]
		if err := s.exit(j); err != nil {
			return err
		}
		switch record := s.store.View().Job(j.id); {
		case record.EndHeld():
			s.ops.hold(j)
		case record.State == core.JobPending: // it has exited in its grace time
			s.ops.interrupt(j.id)
		default:
			s.finish(j)
		}
	}
	return s.forget()
}

func (s *simulation) report(id core.JobID, state core.JobState) core.JobReport {
	return core.JobReport{Job: id, Attempt: s.store.View().Job(id).Attempt, State: state}
}

// finish accounts for a job that has exited by itself.
func (s *simulation) finish(j *job) {
	if j.arrival.request.injected {
		s.ops.totals.Failed++
		s.drop(j, FateKilled)
		return
	}
	fate := FateFinished
	if s.losesWork(j) {
		fate = FateKilled
	}
	s.ops.finish(j)
	s.account.end(s, j, fate)
	s.untrack(j)
}

// drop forgets a job that has ended without useful work.
func (s *simulation) drop(j *job, fate Fate) {
	s.account.drop(s, j, fate)
	s.untrack(j)
}

func (s *simulation) untrack(j *job) {
	delete(s.jobs, j.id)
	if s.ops != nil {
		delete(s.ops.jobs, j.id)
	}
	s.active, s.over = s.elapsed(), s.over+1
}

// forget tells the progress, and lets the state drop the jobs that are over.
func (s *simulation) forget() error {
	if s.config.Progress != nil {
		s.config.Progress(len(s.account.waits))
	}
	if s.over-s.forgotten < forgetEvery {
		return nil
	}
	s.forgotten = s.over
	if err := s.follow(); err != nil {
		return err
	}
	_, err := s.apply(core.Forget{EndedBefore: s.now, HistoryIndex: s.store.View().ConsumedIndex()})
	return err
}

// follow catches up with the records that commands have stopped, suspended, resumed, requeued or ended. Processes that
// are told to stop exit at once.
func (s *simulation) follow() error {
	for view := s.store.View(); view.Index() > s.followed; view = s.store.View() {
		var changed []*job
		for record := range view.JobsModifiedSince(s.followed) {
			if all := s.arrays[record.ID]; all != nil && record.ArrayMaster() && record.State.Terminal() {
				s.elements, s.over, s.stops = s.elements-all.left, s.over+all.left, s.stops+1
				s.account.setElementsFate(all, FateCancelled)
				delete(s.arrays, record.ID)
			}
			if j := s.jobOf(record); j != nil && j.differsFrom(record) {
				changed = append(changed, j)
			}
		}
		s.followed = view.Index()
		for _, j := range changed {
			if err := s.followJob(j); err != nil {
				return err
			}
		}
	}
	return nil
}

func (j *job) differsFrom(record *core.Job) bool {
	switch record.State {
	case core.JobPending:
		return j.running
	case core.JobRunning, core.JobSuspended:
		return j.suspended != (record.State == core.JobSuspended)
	}
	return true
}

func (s *simulation) followJob(j *job) error {
	if s.jobs[j.id] != j {
		return nil // another of its components came first
	}
	if err := s.exit(j); err != nil {
		return err
	}
	if s.ops != nil && s.ops.isHeld(j.id) {
		return s.ops.followHeld(j)
	}
	record := s.store.View().Job(j.id)
	if record.State.Allocated() {
		s.followSuspension(j, record.State == core.JobSuspended)
		return nil
	}
	if j.running {
		s.ends.remove(j.id)
		j.running, j.suspended, s.stops = false, false, s.stops+1
		s.ops.interrupt(j.id)
	}
	if !record.State.Terminal() {
		return s.delayRequeued(j)
	}
	s.stops++
	s.endEarly(j, record)
	return nil
}

func (s *simulation) followSuspension(j *job, suspended bool) {
	switch {
	case suspended == j.suspended:
	case suspended:
		j.left, s.stops = s.ends.move(j.id, hanging)-s.elapsed(), s.stops+1
	case j.left < hanging-s.elapsed():
		s.ends.move(j.id, s.elapsed()+j.left)
	}
	j.suspended = suspended
}

// endEarly accounts for a job that something else than its own exit has ended. The wait of one that was preempted or
// lost its node counts, but not its work.
func (s *simulation) endEarly(j *job, record *core.Job) {
	switch {
	case record.CancelledBy == recordedUser:
		s.account.busyTotal += float64(j.share.cpus) * record.Ran(s.now).Seconds()
	case record.State == core.JobPreempted, record.State == core.JobNodeFail:
		j.share.work = 0
		s.account.end(s, j, FateKilled)
		s.untrack(j)
		return
	case s.ops != nil:
		s.ops.totals.Cancelled++
	}
	if j.attempts > 0 {
		s.drop(j, FateKilled)
	} else {
		s.drop(j, FateCancelled)
	}
}
