package shim

import (
	"os"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
)

// memoryMeter follows the peak memory of a job on this node.
type memoryMeter struct {
	mu      sync.Mutex    // guards all below
	job     cgroupfs.Peak // without a cgroup that counts memory: of its largest process
	script  cgroupfs.Peak // outside its steps
	counted cgroupfs.Dir  // empty: no cgroup has counted
}

// watch takes samples until over is closed. Those of /proc get rarer, because the kernel reports the peak of any process
// that is larger than the shim.
func (m *memoryMeter) watch(of members, isLaterNode bool, over <-chan struct{}) {
	counts := of.hasGroup() && of.group.HasMemory()
	interval := 10 * time.Millisecond // short jobs get a sample too
	if counts {
		m.mu.Lock()
		m.counted = of.group.Dir
		m.mu.Unlock()
	} else if isLaterNode {
		interval = time.Second // the first node's suffices, and reading /proc would slow down a wide launch
	}
	for {
		var next <-chan time.Time
		if counts && interval >= cgroupfs.SampleInterval {
			next = cgroupfs.NextSample()
		} else {
			next = time.After(interval)
			interval *= 3
		}
		select {
		case <-over:
			return
		case <-next:
		}
		if counts {
			m.add(of.group.Memory(), of.group.Main().DirectMemory())
			continue
		}
		for _, pid := range procfs.Trees([]int{os.Getpid()})[0][1:] {
			m.add(cgroupfs.Memory{Held: procfs.Measure([]int{pid}).RSS}, cgroupfs.Memory{})
		}
	}
}

func (m *memoryMeter) add(job, script cgroupfs.Memory) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.job.Add(job)
	m.script.Add(script)
}

// scriptPeak returns the highest sample outside the job's steps, or 0 if no cgroup counts.
func (m *memoryMeter) scriptPeak() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.script.Held()
}

// final returns the peak of a job whose processes are gone, given that of the largest one.
func (m *memoryMeter) final(largestProcess uint64) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.counted.Path == "" {
		return max(m.job.Held(), largestProcess)
	}
	return m.job.Final(m.counted, largestProcess)
}
