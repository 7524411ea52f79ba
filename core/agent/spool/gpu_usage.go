package spool

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/core"
)

// GPUUsage is what the agent has measured of an attempt's GPUs. The attempt's steps read it, and the next agent process.
type GPUUsage struct {
	Latest, Peak        core.GPUUsage
	PercentSum, Samples uint64

	Processes map[int]core.GPUUsage // the latest sample, by PID
	Unlisted  map[int]core.GPUUsage // that of GPUs whose processes are unknown, by position among the job's GPUs

	Joules   float64 // of its GPUs and CPUs
	CPUShare float64 // its part of the energy of the node's CPUs and memory
}

// Add counts a sample.
func (u *GPUUsage) Add(sample core.GPUUsage) {
	if u.Latest = sample; sample.HasPercent {
		u.PercentSum, u.Samples = u.PercentSum+uint64(sample.Percent), u.Samples+1
		u.Peak.HasPercent, u.Peak.Percent = true, max(u.Peak.Percent, sample.Percent)
		u.Peak.MeanPercent = uint32((u.PercentSum + u.Samples/2) / u.Samples)
	}
	if u.Latest.MeanPercent = u.Peak.MeanPercent; sample.HasMemory {
		u.Peak.HasMemory, u.Peak.MemoryMiB = true, max(u.Peak.MemoryMiB, sample.MemoryMiB)
	}
}

// gpuUsagePath is beside the script, where the job's user can reach it.
func gpuUsagePath(recordPath string) string {
	return filepath.Join(recordPath, "..", "..", "scripts", filepath.Base(recordPath)+".gpu")
}

// WriteGPUUsage replaces an attempt's GPU usage atomically. Like the vendors' tools, it is open to the node's users.
func (s *Spool) WriteGPUUsage(a Attempt, u GPUUsage) error {
	text, _ := json.Marshal(u) // it has only numbers
	return Replace(gpuUsagePath(s.RecordPath(a)), text, 0o644)
}

// ReadGPUUsage returns the GPU usage of the attempt with this RecordPath, or the zero value if there is none.
func ReadGPUUsage(recordPath string) (u GPUUsage) {
	if text, err := os.ReadFile(gpuUsagePath(recordPath)); err != nil || json.Unmarshal(text, &u) != nil {
		return GPUUsage{}
	}
	return u
}
