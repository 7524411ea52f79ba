package health

import "github.com/rowelhq/rowel/core"

// gpuValues returns a job's GPU usage under the names that automations know. Utilization is relative to what it holds.
func gpuValues(u core.GPUUsage, held core.Resources) map[string]float64 {
	if u == (core.GPUUsage{}) {
		return nil
	}
	values := map[string]float64{}
	if u.HasPercent {
		values["gpu_utilization"] = min(100, 1000*float64(u.Percent)/float64(max(1, held.MilliGPUs())))
	}
	if u.HasMemory {
		values["gpu_memory_mib"] = float64(u.MemoryMiB)
	}
	return values
}

// GPUUsage returns the latest GPU usage of the running jobs that have one, summed over their nodes that are up.
func (m *Monitor) GPUUsage() map[*core.Job]core.GPUUsage {
	view, usage := m.view(), map[*core.Job]core.GPUUsage{}
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, b := range m.beats {
		if node := view.Node(name); b.vitals.Measured == nil || node == nil || node.Down {
			continue
		}
		for _, measured := range b.vitals.Measured.Jobs {
			if measured.GPU == (core.GPUUsage{}) {
				continue
			}
			if job := view.Job(measured.Job); job != nil && job.Attempt == measured.Attempt && job.State == core.JobRunning {
				usage[job] = usage[job].Plus(measured.GPU)
			}
		}
	}
	return usage
}
