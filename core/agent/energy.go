package agent

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/agent/spool"
)

// raplZone is the kernel's energy counter of one CPU package or of its memory.
type raplZone struct {
	dir  string
	last uint64 // microjoules
}

// findRAPL returns the zones that the agent may read. Others, such as "core" and "psys", overlap them. AMD's have the same names.
func findRAPL(root string) (zones []raplZone) {
	dirs, _ := filepath.Glob(filepath.Join(root, "sys/class/powercap/intel-rapl:*"))
	for _, dir := range dirs {
		name, _ := os.ReadFile(dir + "/name")
		now, err := readCounter(dir + "/energy_uj")
		if err == nil && (strings.HasPrefix(string(name), "package") || strings.HasPrefix(string(name), "dram")) {
			zones = append(zones, raplZone{dir, now})
		}
	}
	return zones
}

func readCounter(path string) (uint64, error) {
	text, _ := os.ReadFile(path) // an empty text is no number
	return strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
}

// take returns the joules since its last call. The counter wraps, at full power within minutes.
func (z *raplZone) take() float64 {
	now, err := readCounter(z.dir + "/energy_uj")
	if err != nil {
		return 0
	}
	used := now - z.last
	if now < z.last {
		limit, _ := readCounter(z.dir + "/max_energy_range_uj")
		used += max(limit, z.last)
	}
	z.last = now
	return float64(used) / 1e6
}

// shareEnergy divides the CPUs' energy since its last call among the jobs; the caller holds mu.
func (m *gpuMeter) shareEnergy() {
	var joules float64
	for i := range m.rapl {
		joules += m.rapl[i].take()
	}
	for attempt, usage := range m.jobs {
		usage.Joules += joules * usage.CPUShare
		m.jobs[attempt] = usage
	}
}

// startEnergy begins to count for an attempt that has some of the node's CPUs.
func (a *Agent) startEnergy(attempt spool.Attempt, cpus uint32) {
	m := &a.gpuMeter
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.rapl) > 0 {
		m.shareEnergy()
		m.jobs[attempt] = spool.GPUUsage{CPUShare: min(1, float64(cpus)/float64(a.shares.capacity.CPUs))}
	}
}
