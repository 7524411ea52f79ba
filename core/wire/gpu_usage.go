package wire

import "github.com/rowelhq/rowel/core"

func fromGPUUsage(u core.GPUUsage) *GpuUsage {
	if u == (core.GPUUsage{}) {
		return nil
	}
	return &GpuUsage{
		Percent: u.Percent, MeanPercent: u.MeanPercent, MemoryMib: u.MemoryMiB, HasPercent: u.HasPercent, HasMemory: u.HasMemory,
	}
}

func toGPUUsage(m *GpuUsage) core.GPUUsage {
	return core.GPUUsage{
		Percent: m.GetPercent(), MeanPercent: m.GetMeanPercent(), MemoryMiB: m.GetMemoryMib(),
		HasPercent: m.GetHasPercent(), HasMemory: m.GetHasMemory(),
	}
}

// FromTaskUsage returns the message of u, or nil for the zero value.
func FromTaskUsage(u core.TaskUsage) *TaskUsage {
	if u == (core.TaskUsage{}) {
		return nil
	}
	return &TaskUsage{Max: u.Max, MaxTask: u.MaxTask, MaxNode: u.MaxNode, Total: u.Total}
}

// ToTaskUsage is the inverse of FromTaskUsage.
func ToTaskUsage(m *TaskUsage) core.TaskUsage {
	return core.TaskUsage{Max: m.GetMax(), MaxTask: m.GetMaxTask(), MaxNode: m.GetMaxNode(), Total: m.GetTotal()}
}
