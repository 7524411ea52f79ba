package comparison

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/simulation"
)

func TestSeriesSpanWeeks(t *testing.T) {
	w := weekly("ann ann ann", 2*day, -1, 0)
	w.Requests[2].Submit = monday.Add(120 * day)
	w.Requests[2].Runs[0].Started = w.Requests[2].Submit
	in := &Input{Workload: w, Simulated: *sideOf("old", "12 36 r")}
	in.Simulated.Runs[0].Curve = simulation.Curve{Step: 36 * hour, Busy: []float64{8, 2}, Queued: []float64{0, 4}}
	s := New(in).Series
	expect(t, "the step", s.StepSeconds, day.Seconds())
	expect(t, "the recorded CPUs", s.Recorded.BusyCPUs[:4], []float64{0, 0, 4, 0})
	expect(t, "the recorded queue", s.Recorded.PendingJobs[:8], []float64{1, 1, 0, 0, 0, 0, 0, 0})
	expect(t, "the simulated CPUs", s.Simulated.BusyCPUs[:4], []float64{8, 5, 2, 0})
	expect(t, "the simulated queue", s.Simulated.PendingJobs[:4], []float64{0, 2, 4, 0})
	expect(t, "the simulated waits", s.Simulated.WaitSeconds[:8], []float64{hours(12), 0, 0, 0, 0, 0, 0, hours(36)})
}

func TestSeriesEndAtTheLastSubmissionUnlessTheJobsRunMuchLonger(t *testing.T) {
	for _, c := range []struct{ lastSubmission, makespan, step time.Duration }{
		{lastSubmission: 60 * day, makespan: 120 * day, step: 12 * hour},
		{lastSubmission: 59 * day, makespan: 120 * day, step: day},
		{step: time.Millisecond},
	} {
		in := &Input{Workload: weekly("ann"), Simulated: *sideOf("old", "5")}
		in.Simulated.Runs[0].Makespan = c.makespan
		expect(t, fmt.Sprint(c), seriesOf(in, monday.Add(c.lastSubmission)).StepSeconds, c.step.Seconds())
	}
}

func TestPeriodCountsInEachStepByItsOverlap(t *testing.T) {
	for name, c := range map[string]struct {
		from, until time.Duration
		want        []float64
	}{
		"within a step":        {from: 8 * day, until: 10 * day, want: []float64{0, 2, 0}},
		"across steps":         {from: 6 * day, until: 17 * day, want: []float64{1, 7, 3}},
		"beyond both ends":     {from: -2 * week, until: 9 * week, want: []float64{7, 7, 7}},
		"end before its start": {from: 10 * day, until: 8 * day, want: []float64{0, 0, 0}},
	} {
		b := bins{step: week, values: make([]float64, 3)}
		b.add(c.from, c.until, 7)
		expect(t, name, b.values, c.want)
	}
}

func TestRecordedJobWithoutAStartIsPendingUntilItsCancellation(t *testing.T) {
	for name, c := range map[string]struct {
		run   simulation.Execution
		weeks int
	}{
		"cancelled":        {run: simulation.Execution{Background: true, Cancel: monday.Add(3 * week)}, weeks: 2},
		"never cancelled":  {run: simulation.Execution{Background: true}, weeks: seriesSteps - 1},
		"start is unknown": {},
	} {
		w := weekly("ann ann", 0)
		w.Requests[1].Runs[0] = c.run
		want := make([]float64, seriesSteps)
		copy(want[1:], slices.Repeat([]float64{1}, c.weeks))
		expect(t, name, recordedCourse(&Input{Workload: w}, week).PendingJobs, want)
	}
}

func TestWaitsAreAveragedInTheNearestStepToTheSubmission(t *testing.T) {
	w := weekly("a b c d e")
	w.Requests[0].Submit = monday.Add(-5 * week)
	w.Requests[4].Submit = monday.Add(1000 * week)
	run := replayOf("0 600 r 100 7")
	want := make([]float64, seriesSteps)
	want[0] = hours(300)
	want[1] = hours(100)
	want[seriesSteps-1] = hours(7)
	expect(t, "the waits", simulatedCourse(&Input{Workload: w}, run, 3*week).WaitSeconds, want)
}

func TestWorkloadWithoutStartsHasNoRecordedCourse(t *testing.T) {
	expect(t, "the course", compare(weekly("ann"), "5", "5").Series.Recorded, nil)
}

func TestRecordedElementsUseTheirOwnCPUs(t *testing.T) {
	w := weekly("ann")
	w.Requests[0].Array = true
	w.Requests[0].Runs = []simulation.Execution{
		{Started: monday, Time: 2 * week, CPUs: 1},
		{Started: monday.Add(week), Time: 2 * week, CPUs: 8},
	}
	expect(t, "the CPUs", recordedCourse(&Input{Workload: w}, week).BusyCPUs[:4], []float64{1, 9, 8, 0})
}
