package controller

import (
	"runtime/pprof"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rowelhq/rowel/core/wire"
)

// statistics returns the counters that sdiag shows.
func (c *Controller) statistics() *wire.ControllerStatistics {
	scheduling, index := c.scheduler.Stats(), c.store.View().Index()
	statistics := &wire.ControllerStatistics{
		Threads:                uint32(pprof.Lookup("threadcreate").Count()),
		HistoryLag:             index - min(index, c.history.Index()),
		JobsSubmitted:          c.timings.submitted.Load(),
		JobsStarted:            scheduling.Started,
		JobsEnded:              map[string]uint64{},
		Cycles:                 scheduling.Cycles,
		LastCycleMicroseconds:  uint64(scheduling.Last.Durations.Sum().Microseconds()),
		MaxCycleMicroseconds:   uint64(scheduling.MaxCycleTime.Microseconds()),
		TotalCycleMicroseconds: uint64(scheduling.CycleTime.Microseconds()),
		LastCycleJobs:          uint64(scheduling.Last.Jobs),
		TotalCycleJobs:         scheduling.CycleJobs,
		Calls:                  c.timings.calls(),
	}
	for state, count := range c.history.EndCounts() {
		statistics.JobsEnded[state.String()] = count
	}
	return statistics
}

// calls returns the totals of the request histogram, sorted by method.
func (t *timings) calls() (calls []*wire.CallStatistics) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(t.request)
	families, _ := registry.Gather() // a single histogram cannot be inconsistent
	for _, family := range families {
		for _, metric := range family.GetMetric() {
			calls = append(calls, &wire.CallStatistics{
				Method:            metric.GetLabel()[0].GetValue(),
				Count:             metric.GetHistogram().GetSampleCount(),
				TotalMicroseconds: uint64(metric.GetHistogram().GetSampleSum() * 1e6),
			})
		}
	}
	return calls
}
