// Package topology reads a node's sockets, NUMA nodes, cores and threads from sysfs, and chooses CPUs for jobs.
package topology

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
)

// CPU is one hardware thread.
type CPU struct {
	ID     uint32
	Core   uint32 // unique on the node: the lowest ID among the core's threads
	Socket uint32
	NUMA   uint32
}

// CPUs is a list of CPUs in which those of a socket, of a NUMA node and of a core are adjacent.
type CPUs []CPU

// Online returns the IDs of the online CPUs. root is the directory that contains sys.
func Online(root string) ([]uint32, error) {
	path := filepath.Join(root, "sys/devices/system/cpu/online")
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	ids, err := core.ParseCPUList(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return ids, nil
}

// Allowed returns the IDs of the CPUs that this process may use, which excludes offline CPUs and respects a cpuset.
func Allowed() (ids []uint32) {
	var set unix.CPUSet
	if unix.SchedGetaffinity(0, &set) != nil {
		return nil
	}
	for id := 0; len(ids) < set.Count(); id++ {
		if set.IsSet(id) {
			ids = append(ids, uint32(id))
		}
	}
	return ids
}

// Read describes CPUs. A CPU that sysfs does not describe is a core of its own on socket 0 and NUMA node 0.
func Read(root string, ids []uint32) CPUs {
	system := filepath.Join(root, "sys/devices/system")
	numa := map[uint32]uint32{}
	nodes, _ := os.ReadDir(filepath.Join(system, "node"))
	for _, node := range nodes {
		if number, err := strconv.ParseUint(strings.TrimPrefix(node.Name(), "node"), 10, 32); err == nil {
			for _, id := range readList(system, "node", node.Name(), "cpulist") {
				numa[id] = uint32(number)
			}
		}
	}
	cpus := make(CPUs, len(ids))
	for i, id := range ids {
		dir := filepath.Join(system, fmt.Sprintf("cpu/cpu%d/topology", id))
		cpus[i] = CPU{ID: id, Core: id, NUMA: numa[id]}
		if siblings := readList(dir, "thread_siblings_list"); len(siblings) > 0 {
			cpus[i].Core = siblings[0]
		}
		text, _ := os.ReadFile(filepath.Join(dir, "physical_package_id"))
		if socket, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 32); err == nil { // -1: unknown
			cpus[i].Socket = uint32(socket)
		}
	}
	slices.SortFunc(cpus, func(a, b CPU) int {
		return cmp.Or(cmp.Compare(a.Socket, b.Socket), cmp.Compare(a.NUMA, b.NUMA),
			cmp.Compare(a.Core, b.Core), cmp.Compare(a.ID, b.ID))
	})
	return cpus
}

func readList(path ...string) []uint32 {
	text, _ := os.ReadFile(filepath.Join(path...))
	ids, _ := core.ParseCPUList(string(text))
	return ids
}

func socketOf(c CPU) uint64 { return uint64(c.Socket) }
func numaOf(c CPU) uint64   { return uint64(c.Socket)<<32 | uint64(c.NUMA) }
func coreOf(c CPU) uint64   { return uint64(c.Core) }

// groups splits the list where the key changes.
func (cpus CPUs) groups(key func(CPU) uint64) (groups []CPUs) {
	start := 0
	for i := range cpus {
		if i+1 == len(cpus) || key(cpus[i+1]) != key(cpus[i]) {
			groups, start = append(groups, cpus[start:i+1:i+1]), i+1
		}
	}
	return groups
}

// Filter returns the CPUs that satisfy keep.
func (cpus CPUs) Filter(keep func(CPU) bool) CPUs {
	return slices.DeleteFunc(slices.Clone(cpus), func(c CPU) bool { return !keep(c) })
}

// Sockets returns the number of sockets.
func (cpus CPUs) Sockets() int { return len(cpus.groups(socketOf)) }

// NUMANodes returns the number of NUMA nodes.
func (cpus CPUs) NUMANodes() int {
	nodes := map[uint32]bool{}
	for _, c := range cpus {
		nodes[c.NUMA] = true
	}
	return len(nodes)
}

// ThreadsPerCore returns the threads of the widest core: on a hybrid CPU they differ.
func (cpus CPUs) ThreadsPerCore() int {
	most := 1
	for _, threads := range cpus.groups(coreOf) {
		most = max(most, len(threads))
	}
	return most
}

// FirstThreads returns one CPU of each core.
func (cpus CPUs) FirstThreads() (first CPUs) {
	for _, threads := range cpus.groups(coreOf) {
		first = append(first, threads[0])
	}
	return first
}

// Regroup returns the CPUs with neighbours joined into cores of this many threads, for a virtual machine that hides
// its host's threads.
func (cpus CPUs) Regroup(threads int) (joined CPUs) {
	for _, node := range cpus.groups(numaOf) {
		for i, c := range node {
			c.Core = node[i-i%threads].ID
			joined = append(joined, c)
		}
	}
	return joined
}
