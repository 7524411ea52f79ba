package controller

import (
	"runtime/pprof"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core/wire"
)

// statistics returns the counters that sdiag shows.
func (c *Controller) statistics() *wire.ControllerStatistics {
	before := c.timings.baseline.Load() // first, so that it does not exceed the totals
	s := c.totals()
	s.ResetAt = before.GetResetAt()
	s.JobsSubmitted -= before.GetJobsSubmitted()
	s.JobsStarted -= before.GetJobsStarted()
	s.Cycles -= before.GetCycles()
	s.TotalCycleMicroseconds -= before.GetTotalCycleMicroseconds()
	s.TotalCycleJobs -= before.GetTotalCycleJobs()
	for state, count := range before.GetJobsEnded() {
		s.JobsEnded[state] -= min(count, s.JobsEnded[state])
	}
	for _, call := range s.Calls {
		for _, earlier := range before.GetCalls() {
			if earlier.GetMethod() == call.GetMethod() {
				call.Count -= earlier.GetCount()
				call.TotalMicroseconds -= min(earlier.GetTotalMicroseconds(), call.TotalMicroseconds)
			}
		}
	}
	s.Calls = slices.DeleteFunc(s.Calls, func(call *wire.CallStatistics) bool { return call.GetCount() == 0 })
	return s
}

// resetStatistics leaves the counters themselves alone, because they are also Prometheus metrics.
func (c *Controller) resetStatistics() {
	c.scheduler.ResetMaxCycleTime()
	totals := c.totals()
	totals.ResetAt = timestamppb.Now()
	c.timings.baseline.Store(totals)
}

// totals returns the counters since the process started.
func (c *Controller) totals() *wire.ControllerStatistics {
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
