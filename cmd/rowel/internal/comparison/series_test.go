package comparison

import (
	"testing"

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
