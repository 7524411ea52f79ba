package sinfo

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/rowelhq/rowel/core"
)

// The sizes of a node.
func cpus(n *node) uint64    { return uint64(n.Capacity.CPUs) }
func memory(n *node) uint64  { return n.Capacity.MemoryMiB }
func sockets(n *node) uint64 { return uint64(n.Sockets()) }
func cores(n *node) uint64   { return uint64(n.CoresPerSocket()) }
func threads(n *node) uint64 { return uint64(n.ThreadsPerCore()) }
func weight(n *node) uint64  { return uint64(n.weight) }

func disk(n *node) uint64 {
	mib, _ := strconv.ParseUint(n.Labels[core.LabelTmp], 10, 64) // 0 without the label
	return mib
}

// load100 returns the CPU load in hundredths, as Slurm stores it.
func load100(n *node) uint64    { return uint64(math.Round(n.load.GetLoadAverage() * 100)) }
func freeMemory(n *node) uint64 { return n.load.GetFreeMemoryMib() }

// extremes returns the least and the greatest value of the nodes, or zeros if there are none.
func extremes(nodes []*node, value func(*node) uint64) (least, most uint64) {
	for i, n := range nodes {
		v := value(n)
		if most = max(most, v); i == 0 || v < least {
			least = v
		}
	}
	return least, most
}

// withLoad returns the nodes whose load is known.
func (l *Line) withLoad() []*node {
	return slices.DeleteFunc(slices.Clone(l.nodes), func(n *node) bool { return n.load == nil })
}

// withFreeMemory returns the nodes whose free memory is known.
func (l *Line) withFreeMemory() []*node {
	return slices.DeleteFunc(slices.Clone(l.nodes), func(n *node) bool { return freeMemory(n) == 0 })
}

// sizeFields returns the numeric fields in which the nodes of a line may differ.
func sizeFields() []definition {
	minimum := func(value func(*node) uint64) func(*Line) string {
		return func(l *Line) string {
			least, most := extremes(l.nodes, value)
			if least < most {
				return fmt.Sprint(least, "+")
			}
			return fmt.Sprint(least)
		}
	}
	span := func(nodes []*node, value func(*node) uint64, format func(uint64) string) string {
		least, most := extremes(nodes, value)
		switch {
		case len(nodes) == 0:
			return "N/A"
		case least < most:
			return format(least) + "-" + format(most)
		}
		return format(least)
	}
	return []definition{
		{"c", "CPUs", "CPUS", sized, minimum(cpus)},
		{"m", "Memory", "MEMORY", sized, minimum(memory)},
		{"X", "Sockets", "SOCKETS", sized, minimum(sockets)},
		{"Y", "Cores", "CORES", sized, minimum(cores)},
		{"Z", "Threads", "THREADS", sized, minimum(threads)},
		{"z", "SocketCoreThread", "S:C:T", sized, func(l *Line) string {
			return minimum(sockets)(l) + ":" + minimum(cores)(l) + ":" + minimum(threads)(l)
		}},
		{"d", "Disk", "TMP_DISK", sized, minimum(disk)},
		{"w", "Weight", "WEIGHT", sized, minimum(weight)},
		{"O", "CPUsLoad", "CPU_LOAD", sampled, func(l *Line) string {
			return span(l.withLoad(), load100, func(n uint64) string { return fmt.Sprintf("%d.%02d", n/100, n%100) })
		}},
		{"e", "FreeMem", "FREE_MEM", sampled, func(l *Line) string {
			return span(l.withFreeMemory(), freeMemory, func(n uint64) string { return strconv.FormatUint(n, 10) })
		}},
	}
}

// counts divides nodes or CPUs by their use.
type counts struct{ allocated, idle, other, total uint64 }

func (c counts) String() string {
	return fmt.Sprintf("%d/%d/%d/%d", c.allocated, c.idle, c.other, c.total)
}

func (l *Line) nodeCounts() counts {
	c := counts{total: uint64(len(l.nodes))}
	for _, n := range l.nodes {
		switch {
		case n.state.has(allocated | mixed):
			c.allocated++
		case n.Schedulable():
			c.idle++
		default:
			c.other++
		}
	}
	return c
}

func (l *Line) cpuCounts() (c counts) {
	for _, n := range l.nodes {
		used := min(uint64(n.Allocated.CPUs), cpus(n))
		c.allocated += used
		c.total += cpus(n)
		if n.Schedulable() {
			c.idle += cpus(n) - used
		}
	}
	c.other = c.total - c.allocated - c.idle
	return c
}

// totalFields returns the fields that combine all nodes of a line.
func totalFields() []definition {
	return []definition{
		{"N", "NodeList", "NODELIST", combined, func(l *Line) string { return core.FoldHosts(names(l.nodes)) }},
		{"D", "Nodes", "NODES", combined, func(l *Line) string { return strconv.Itoa(len(l.nodes)) }},
		{"A", "NodeAI", "NODES(A/I)", combined, func(l *Line) string {
			c := l.nodeCounts()
			return fmt.Sprintf("%d/%d", c.allocated, c.idle)
		}},
		{"F", "NodeAIOT", "NODES(A/I/O/T)", combined, func(l *Line) string { return l.nodeCounts().String() }},
		{"C", "CPUsState", "CPUS(A/I/O/T)", combined, func(l *Line) string { return l.cpuCounts().String() }},
	}
}
