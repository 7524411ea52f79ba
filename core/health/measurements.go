package health

import (
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// MeasureJob returns the last measurement of a running job: its CPU time and peak memory summed over its nodes, and
// the values of health checks, each averaged over the nodes that have it. at is the time of the oldest part. It is zero,
// like the rest, unless every node has reported this attempt.
//
// A job has processes on a node other than its first only from its first step there. Until then, that node reports no
// usage. The CPU time can fall when an agent restarts.
func (m *Monitor) MeasureJob(job *core.Job) (at time.Time, cpu time.Duration, memoryBytes uint64, _ map[string]float64) {
	view, now := m.view(), m.clock()
	checks := view.PluginSlots(core.PluginCheck)
	var values meanValues
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, placement := range job.Placements {
		b := m.beats[placement.Node]
		if b == nil || b.vitals.Measured == nil {
			return time.Time{}, 0, 0, nil
		}
		measured := b.vitals.Measured
		found := slices.IndexFunc(measured.Jobs, func(j core.JobMeasurement) bool { return j.Job == job.ID && j.Attempt == job.Attempt })
		if found >= 0 {
			cpu, memoryBytes = cpu+measured.Jobs[found].CPUTime, memoryBytes+measured.Jobs[found].MemoryBytes
		} else if i == 0 || measured.At.Before(job.StartedAt) {
			return time.Time{}, 0, 0, nil
		}
		if at.IsZero() || measured.At.Before(at) {
			at = measured.At
		}
		here := m.jobValues(view, checks, job, placement.Node, now)
		if found >= 0 {
			here = merged(here, gpuValues(measured.Jobs[found].GPU, placement.Resources))
		}
		values.add(here)
	}
	return at, cpu, memoryBytes, values.means
}

// JobValues returns the means of the values that have been published for a running job on its nodes, or nil.
func (m *Monitor) JobValues(job *core.Job) map[string]float64 {
	view, now := m.view(), m.clock()
	checks := view.PluginSlots(core.PluginCheck)
	m.mu.Lock()
	defer m.mu.Unlock()
	var values meanValues
	for _, placement := range job.Placements {
		values.add(m.jobValues(view, checks, job, placement.Node, now))
	}
	return values.means
}

// meanValues averages each value over the nodes that have it.
type meanValues struct{ means, counts map[string]float64 }

func (v *meanValues) add(ofNode map[string]float64) {
	for name, value := range ofNode {
		if v.means == nil {
			v.means, v.counts = map[string]float64{}, map[string]float64{}
		}
		v.counts[name]++
		v.means[name] += value/v.counts[name] - v.means[name]/v.counts[name] // a sum could overflow
	}
}

// jobValues returns the values of a job on one node. The caller holds mu.
func (m *Monitor) jobValues(view *state.View, checks []*core.PluginSlot, job *core.Job, node string, now time.Time) map[string]float64 {
	var values map[string]float64
	for _, published := range m.published(view, checks, node, now) {
		for _, j := range published.Jobs {
			if j.Job == job.ID && j.Attempt == job.Attempt {
				values = merged(values, j.Values)
			}
		}
	}
	return values
}

// NodeValues returns the values that the active health checks have published for a node, or nil. If two checks use one
// name, the later position wins.
func (m *Monitor) NodeValues(node string) (values map[string]float64) {
	view, now := m.view(), m.clock()
	checks := view.PluginSlots(core.PluginCheck)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, published := range m.published(view, checks, node, now) {
		values = merged(values, published.Node)
	}
	return values
}

// published returns the current values of each check on a node. Those of a check that has missed several runs are not
// current, and those of a shadow check have no effect. The caller holds mu.
func (m *Monitor) published(view *state.View, checks []*core.PluginSlot, name string, now time.Time) (all []*core.CheckValues) {
	if len(checks) == 0 {
		return nil
	}
	node := view.Node(name)
	for _, slot := range checks {
		if slot.Active == nil || node == nil || slot.Name == core.ShadowSlot {
			continue
		}
		life := time.Minute + missedBeats*time.Duration(slot.Active.Routine.WithDefaults().Interval)
		if report, known := m.word(node, slot.Active); known && report.Values != nil && now.Sub(report.At) <= life {
			all = append(all, report.Values)
		}
	}
	return all
}

func merged(into, from map[string]float64) map[string]float64 {
	if into == nil {
		return maps.Clone(from)
	}
	maps.Copy(into, from)
	return into
}
