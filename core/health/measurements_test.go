package health_test

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestJobIsMeasuredOnceAllItsNodesHaveReported(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.check("gpu", core.Routine{})
	now := time.Now()
	job := &core.Job{ID: 7, Attempt: 2, StartedAt: now.Add(-time.Minute), Placements: []core.Placement{{Node: "a"}, {Node: "b"}, {Node: "c"}}}
	report := func(node string, attempt uint32, value float64) {
		values := map[string]float64{"use": value}
		w.monitor.Heard(node, "agent-1", core.Vitals{
			Measured: &core.Measurements{At: now, Jobs: []core.JobMeasurement{{Job: 7, Attempt: attempt, CPUTime: time.Second, MemoryBytes: 5}}},
			Checks: []core.CheckReport{{
				Check: "gpu", Index: w.store.View().PluginSlot(core.PluginCheck, "gpu").Active.Index, At: now,
				Values: &core.CheckValues{Node: values, Jobs: []core.JobValues{{Job: 7, Attempt: attempt, Values: values}}},
			}},
		})
	}
	unmeasured := func(why string) {
		t.Helper()
		if at, _, _, _ := w.monitor.MeasureJob(job); !at.IsZero() {
			t.Errorf("measured although %s", why)
		}
	}
	report("a", 2, 10)
	report("b", 2, 30)
	w.monitor.Heard("c", "agent-1", core.Vitals{})
	unmeasured("an agent is too old")
	w.monitor.Heard("c", "agent-1", core.Vitals{Measured: &core.Measurements{At: now.Add(-time.Hour)}})
	unmeasured("a sample is older than the job")
	w.monitor.Heard("c", "agent-1", core.Vitals{Measured: &core.Measurements{At: now}}) // no step has run there
	if at, cpu, memory, values := w.monitor.MeasureJob(job); !at.Equal(now) || cpu != 2*time.Second || memory != 10 || values["use"] != 20 {
		t.Errorf("got %v, %v, %d bytes, %v", at, cpu, memory, values)
	}
	report("a", 1, 10)
	unmeasured("the first node has another attempt")

	if got := w.monitor.NodeValues("b"); got["use"] != 30 {
		t.Errorf("node values %v", got)
	}
	w.skip = time.Hour
	if got := w.monitor.NodeValues("b"); got != nil {
		t.Errorf("values %v of a check that has stopped", got)
	}
}

func TestGPUUtilizationIsRelativeToTheShards(t *testing.T) {
	w := newWorld(t, "a")
	held := core.Resources{Gres: "shard:1"}.From(core.Resources{Gres: "gpu:1,shard:4"}.Divided())
	job := &core.Job{ID: 7, Placements: []core.Placement{{Node: "a", Resources: held}}}
	used := core.GPUUsage{Percent: 20, MemoryMiB: 9, HasPercent: true, HasMemory: true}
	w.monitor.Heard("a", "agent-1", core.Vitals{Measured: &core.Measurements{At: time.Now(), Jobs: []core.JobMeasurement{{Job: 7, GPU: used}}}})
	if _, _, _, values := w.monitor.MeasureJob(job); values["gpu_utilization"] != 80 || values["gpu_memory_mib"] != 9 {
		t.Errorf("got %v", values)
	}
}
