package comparison

import (
	"time"

	"github.com/rowelhq/rowel/core/simulation"
)

// Series has means over equal steps from the start of the replay. Those of a simulation are from its first run.
type Series struct {
	StepSeconds float64 `json:"step_seconds"` // length of a step
	CPUs        uint64  `json:"cpus"`         // of the baseline's nodes

	Recorded  *Course `json:"recorded"`          // null: the workload has no start times
	Simulated Course  `json:"simulated"`         // under the baseline
	Changed   *Course `json:"changed,omitempty"` // under the change
}

// Course is one schedule over time.
type Course struct {
	BusyCPUs    []float64 `json:"busy_cpus"`    // CPUs in use
	PendingJobs []float64 `json:"pending_jobs"` // jobs that wait
	WaitSeconds []float64 `json:"wait_seconds"` // mean wait of the jobs submitted in the step; 0: there are none
}

// seriesSteps is enough for a plot across a page.
const seriesSteps = 120

// bins averages values over the steps of a series.
type bins struct {
	step   time.Duration
	values []float64
}

// add counts a value that holds for a period.
func (b bins) add(from, until time.Duration, value float64) {
	for i := max(from/b.step, 0); i < time.Duration(len(b.values)) && i*b.step < until; i++ {
		b.values[i] += value * float64(max(min(until, (i+1)*b.step)-max(from, i*b.step), 0)) / float64(b.step)
	}
}

func seriesOf(in *Input, end time.Time) Series {
	span := end.Sub(in.Workload.Start)
	if makespan := in.Simulated.Runs[0].Makespan; span < makespan/2 { // as when all jobs come at once
		span = makespan
	}
	step := max(span/seriesSteps, time.Millisecond)
	s := Series{StepSeconds: step.Seconds(), CPUs: in.Simulated.Runs[0].CPUs, Simulated: simulatedCourse(in, in.Simulated.Runs[0], step)}
	if in.Changed != nil {
		s.Changed = new(simulatedCourse(in, in.Changed.Runs[0], step))
	}
	s.Recorded = recordedCourse(in, step)
	return s
}

func newBins(step time.Duration) bins { return bins{step: step, values: make([]float64, seriesSteps)} }

func simulatedCourse(in *Input, run *simulation.Replayed, step time.Duration) Course {
	busy, pending, curve := newBins(step), newBins(step), &run.Curve
	for i := range curve.Busy {
		from := time.Duration(i) * curve.Step
		busy.add(from, from+curve.Step, curve.Busy[i])
		pending.add(from, from+curve.Step, curve.Queued[i])
	}
	waits, _ := waitsBySubmission(in, step, func(j job) (time.Duration, bool) { return run.Waits[j.number], run.Waits[j.number] >= 0 })
	return Course{BusyCPUs: busy.values, PendingJobs: pending.values, WaitSeconds: waits}
}

// recordedCourse counts a job that was preempted as pending until its last start.
func recordedCourse(in *Input, step time.Duration) *Course {
	waits, known := waitsBySubmission(in, step, job.recordedWait)
	if !known {
		return nil
	}
	busy, pending, start := newBins(step), newBins(step), in.Workload.Start
	for request, run := range in.Workload.Jobs() {
		waited := seriesSteps * step
		switch {
		case !run.Started.IsZero():
			waited = run.Started.Sub(start)
			cpus, _ := job{request: request, run: run}.size()
			busy.add(waited, waited+run.Time, float64(cpus))
		case !run.Cancel.IsZero():
			waited = run.Cancel.Sub(start)
		case !run.Background:
			continue
		}
		pending.add(request.Submit.Sub(start), waited, 1)
	}
	return &Course{BusyCPUs: busy.values, PendingJobs: pending.values, WaitSeconds: waits}
}

func waitsBySubmission(in *Input, step time.Duration, waitOf func(job) (time.Duration, bool)) (means []float64, found bool) {
	means, counts := make([]float64, seriesSteps), make([]float64, seriesSteps)
	for j := range in.jobs() {
		if wait, known := waitOf(j); known {
			at := min(max(j.request.Submit.Sub(in.Workload.Start)/step, 0), seriesSteps-1)
			counts[at]++
			means[at] += (wait.Seconds() - means[at]) / counts[at]
			found = true
		}
	}
	return means, found
}
