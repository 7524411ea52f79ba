package memory

import (
	"math"
	"runtime/metrics"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/prometheus/procfs"
)

// heap is what Go's runtime reports, in bytes.
type heap struct {
	live      int64 // at the last collection, with goroutine stacks
	allocated int64 // since the process started
	resident  int64 // at most: all that the runtime has not returned
}

func readHeap() heap {
	samples := [...]metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples[:])
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	return heap{live: value(0) + value(1), allocated: value(2), resident: value(3) - value(4)}
}

// unknown stands for a limit that does not exist or cannot be read.
const unknown = math.MaxInt64

// system is what the kernel reports, in bytes.
type system struct {
	cgroup    int64 // the lowest memory limit of the process's cgroup and its ancestors
	machine   int64 // all memory
	available int64 // the machine's available memory, and what the process has of it already
	foreign   int64 // anonymous memory outside Go's runtime: the code and memory of plugins
}

func readSystem() system {
	s := system{cgroup: unknown, machine: unknown, available: unknown}
	if limit, err := memlimit.FromCgroup(); err == nil && limit > 0 && limit < unknown {
		s.cgroup = int64(limit)
	}
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return s
	}
	var anonymous int64
	if self, err := proc.Self(); err == nil {
		if status, err := self.NewStatus(); err == nil {
			anonymous = int64(status.RssAnon)
		}
	}
	s.foreign = max(0, anonymous-readHeap().resident)
	// systemd's ProcSubset=pid hides this file.
	if info, err := proc.Meminfo(); err == nil && info.MemTotalBytes != nil && info.MemAvailableBytes != nil {
		s.machine, s.available = int64(*info.MemTotalBytes), int64(*info.MemAvailableBytes)+anonymous
	} else if total, err := memlimit.FromSystem(); err == nil {
		s.machine, s.available = int64(total), int64(total)
	}
	return s
}

func (s system) usage(h heap) Usage {
	return Usage{Used: h.live + s.foreign, Limit: min(s.cgroup, s.available), Cgroup: s.cgroup < s.available}
}

// softLimit returns the GOMEMLIMIT that leaves room for plugins, the kernel and the page cache.
func (s system) softLimit() int64 {
	limit := min(s.cgroup, s.machine)
	return max(limit/4*3-s.foreign, limit/4)
}
