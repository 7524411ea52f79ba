package core

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Labels with which agents describe their CPUs, besides LabelThreads.
const (
	LabelSockets   = "sockets"
	LabelCores     = "cores_per_socket"
	LabelNUMANodes = "numa_nodes"
)

// MaxThreadsPerCore bounds the hardware threads of a core.
const MaxThreadsPerCore = 64

// CPULayout says how a job's CPUs are arranged on each node. The zero value accepts any CPUs.
type CPULayout struct {
	ThreadsPerCore uint32 `json:"threads_per_core,omitempty"` // threads used per core; the job then holds, and is charged for, whole cores
	Sockets        uint32 `json:"sockets,omitempty"`          // minimum sockets per node; the job is spread over them
	CoresPerSocket uint32 `json:"cores_per_socket,omitempty"` // minimum cores per socket
	TasksPerSocket uint32 `json:"tasks_per_socket,omitempty"` // maximum tasks per socket, as far as the free CPUs allow
	IgnoreGPUs     bool   `json:"ignore_gpus,omitempty"`      // CPUs are chosen without regard to the job's GPUs
	WholeCores     bool   `json:"whole_cores,omitempty"`      // set by JobRules.WholeCores, from feature level 5

	IdleThreadMemory bool `json:"idle_thread_memory,omitempty"` // with whole cores, memory per CPU also counts for idle threads; feature level 7

	// In a request this replaces a ThreadsPerCore of 1.
	SiblingThreads bool `json:"sibling_threads,omitempty"` // whole cores, of which the tasks use all threads; feature level 8
}

// GiveCorePerTask makes a request's layout that of --ntasks-per-core=1.
func (l *CPULayout) GiveCorePerTask(cpusPerTask uint32) {
	l.ThreadsPerCore = 1
	l.IdleThreadMemory = cpusPerTask == 1
	l.SiblingThreads = cpusPerTask > 1
}

// HoldsCores reports whether the job's CPUs are rounded up to whole cores.
func (l CPULayout) HoldsCores() bool { return l.WholeCores || l.SiblingThreads || l.ThreadsPerCore > 0 }

// UsedThreads returns how many threads the job uses of a whole core that has so many.
func (l CPULayout) UsedThreads(threads uint32) uint32 {
	return min(cmp.Or(l.ThreadsPerCore, threads), threads)
}

func (l CPULayout) validate() error {
	if l.ThreadsPerCore > MaxThreadsPerCore || max(l.Sockets, l.CoresPerSocket) > MaxCPUsPerTask ||
		l.TasksPerSocket > MaxTasksPerJob {
		return Refuse(Invalid, "cpu_layout_too_large")
	}
	return nil
}

// Charge returns what a request takes on a node with this many threads per core.
func (l CPULayout) Charge(need Resources, threads uint32) Resources {
	if l.HoldsCores() && threads > 1 {
		used := uint64(l.UsedThreads(threads))
		need.CPUs = uint32(min((uint64(need.CPUs)+used-1)/used*uint64(threads), 1<<31))
	}
	return need
}

// Usable returns how many of the CPUs that a job holds on a node with this many threads per core it uses.
func (l CPULayout) Usable(cpus, threads uint32) uint32 {
	if l.ThreadsPerCore == 0 || threads <= l.ThreadsPerCore {
		return cpus
	}
	return max(1, cpus/threads) * l.ThreadsPerCore
}

// MemoryCPUs returns for how many of the CPUs that a job or step holds on a node its memory per CPU counts.
func (l CPULayout) MemoryCPUs(cpus, threads uint32) uint32 {
	if l.IdleThreadMemory {
		return cpus
	}
	return l.Usable(cpus, threads)
}

// Selective reports whether the layout rules out some nodes.
func (l CPULayout) Selective() bool { return max(l.ThreadsPerCore, l.Sockets, l.CoresPerSocket) > 1 }

// Minimum describes the nodes that a selective layout needs, such as "at least 2 sockets".
func (l CPULayout) Minimum() string {
	var parts []string
	for _, least := range l.minimums() {
		if least.count > 1 {
			parts = append(parts, fmt.Sprintf("%d %s", least.count, strings.ReplaceAll(least.label, "_", " ")))
		}
	}
	return "at least " + strings.Join(parts, ", ")
}

type labelMinimum struct {
	label string
	count uint32
}

func (l CPULayout) minimums() [3]labelMinimum {
	return [3]labelMinimum{{LabelSockets, l.Sockets}, {LabelCores, l.CoresPerSocket}, {LabelThreads, l.ThreadsPerCore}}
}

// fits reports whether a node with these features has enough sockets, cores and threads.
func (l CPULayout) fits(features []string) bool {
	if !l.Selective() {
		return true
	}
	for _, least := range l.minimums() {
		has := uint32(1)
		for _, feature := range features {
			if value, found := strings.CutPrefix(feature, least.label+"="); found {
				has = labelCount(value)
			}
		}
		if has < least.count {
			return false
		}
	}
	return true
}

// ThreadsPerCore returns how many of the node's CPUs make up a core.
func (n *Node) ThreadsPerCore() uint32 {
	return min(labelCount(n.Labels[LabelThreads]), MaxThreadsPerCore)
}

// Sockets returns the number of the node's sockets, 1 if its agent does not report it.
func (n *Node) Sockets() uint32 { return labelCount(n.Labels[LabelSockets]) }

// CoresPerSocket returns the node's cores per socket, derived from its CPUs if its agent does not report it.
func (n *Node) CoresPerSocket() uint32 {
	if value, reported := n.Labels[LabelCores]; reported {
		return labelCount(value)
	}
	return max(1, n.Capacity.CPUs/n.ThreadsPerCore()/n.Sockets())
}

// labelCount reads a label that holds a count. A missing or invalid one is 1.
func labelCount(value string) uint32 {
	if value == "" {
		return 1
	}
	count, err := strconv.ParseUint(value, 10, 32)
	if err != nil {
		return 1
	}
	return max(1, uint32(count))
}

// On returns what a job with this request on each node takes on one of them.
func (l CPULayout) On(node *Node, need Resources) Resources {
	if !l.HoldsCores() {
		return need
	}
	return l.Charge(need, node.ThreadsPerCore())
}
