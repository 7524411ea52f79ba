package simulation

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// A long replay moves its events to the multiples of Config.TimeStep, so that one cycle serves many. Delaying the cycles
// instead would lengthen every wait and leave nodes idle. Here a submission moves to the nearest multiple, and its wait
// counts from there. A job's end moves up or down, so that run times are unchanged on average.

// nearestStep returns the multiple of the time step that is nearest to a time.
func (s *simulation) nearestStep(at time.Duration) time.Duration { return at.Round(s.config.TimeStep) }

// nextStep returns the first multiple of the time step at or after a time, which may be none.
func (s *simulation) nextStep(at time.Duration) time.Duration {
	if at == none || s.config.TimeStep == 0 {
		return at
	}
	return (at + s.config.TimeStep - 1).Truncate(s.config.TimeStep)
}

// steppedRun returns the run time with which a job that starts now ends at a multiple of the time step. The offsets of
// successive jobs cover the step evenly. They differ between shifted runs, whose spread then includes this error.
func (s *simulation) steppedRun(j *job, run time.Duration) time.Duration {
	step := s.config.TimeStep
	if step == 0 {
		return run
	}
	_, part := math.Modf(float64(j.number+1)*math.Phi + float64(s.config.ShiftSeed%1000)*math.Sqrt2)
	end := (s.elapsed() + run + time.Duration(part*float64(step))).Truncate(step)
	return max(end-s.elapsed(), 0)
}

// Effort estimates the work of a replay from the record.
type Effort struct {
	Jobs   int           // each is submitted and ends
	Events int           // submissions and ends
	Span   time.Duration // in which they happen
	Rows   int           // of a cycle's input on average: nodes, running jobs and pending jobs

	medianRun time.Duration // of the measured jobs
	turnover  time.Duration // the mean run time of all jobs, weighted by their CPUs
}

// maxPendingRows is the size of the scheduler's window.
const maxPendingRows = 10_000

// Effort estimates the work of replaying the workload on some nodes.
func (w *Workload) Effort(nodes []Nodes) Effort {
	e, cpus := Effort{Span: time.Second}, 0.0
	for _, group := range nodes {
		e.Rows += group.Count
		cpus += float64(group.Count) * float64(group.Capacity.CPUs)
	}
	var runs []time.Duration
	var work, allWork, allCPUs float64
	for r, run := range w.Jobs() {
		e.Jobs++
		e.Span = max(e.Span, r.Submit.Sub(w.Start))
		allWork += float64(run.CPUs) * run.Time.Seconds()
		allCPUs += float64(run.CPUs)
		if !run.Background {
			runs = append(runs, run.Time)
			work += float64(run.CPUs) * run.Time.Seconds()
		}
	}
	e.turnover = time.Duration(allWork / max(allCPUs, 1) * float64(time.Second))
	slices.Sort(runs)
	if len(runs) > 0 {
		e.medianRun = runs[len(runs)/2]
	}
	fullLoad := min(work/max(cpus, 1), hanging.Seconds()/2) // as when all jobs come at once
	e.Span = max(e.Span, time.Duration(fullLoad)*time.Second)
	e.Events = len(runs)
	pending, running := 0.0, 0.0
	for i := range w.Requests {
		r := &w.Requests[i]
		if !r.Submit.Before(w.Start) {
			e.Events++
		}
		waited, ran := w.presence(r, e.Span)
		pending += waited / e.Span.Seconds()
		running += ran / e.Span.Seconds()
	}
	e.Rows += int(min(pending, maxPendingRows) + min(running, cpus))
	return e
}

// presence returns for how many seconds of the span the record has a request pending, and its jobs running.
func (w *Workload) presence(r *Request, span time.Duration) (pending, running float64) {
	end := w.Start.Add(span)
	within := func(from, until time.Time) float64 {
		return max(min(until.Sub(w.Start), span)-max(from.Sub(w.Start), 0), 0).Seconds()
	}
	for _, run := range r.Jobs() {
		if run.Background && run.Started.IsZero() {
			pending = max(pending, within(r.Submit, cmp.Or(run.Cancel, end)))
			continue
		}
		started := cmp.Or(run.Started, r.Submit)
		pending = max(pending, within(r.Submit, started))
		running += within(started, started.Add(run.Time))
	}
	return pending, running
}

// Cycles estimates their number under a time step, which may be 0.
func (e Effort) Cycles(step time.Duration) int {
	if step == 0 {
		return e.Events
	}
	return min(e.Events, int(e.Span/step)+1)
}

// longReplay is the product of cycles and rows from which a replay takes several seconds.
const longReplay = 10_000_000

// TimeStep returns the Config.TimeStep that suits the replay. It is 0 if the replay is short, or if no step would save
// half of its cycles. Otherwise it is at most half of the median run time, and frees at most a hundredth of the busy CPUs
// at once: more would leave fewer gaps to backfill, which lengthens the mean wait.
func (e Effort) TimeStep() time.Duration {
	if e.Events*e.Rows < longReplay {
		return 0
	}
	for _, seconds := range []time.Duration{60, 30, 15, 10, 5} {
		if step := seconds * time.Second; step <= min(e.medianRun/2, e.turnover/100) && e.Cycles(step) <= e.Events/2 {
			return step
		}
	}
	return 0
}
