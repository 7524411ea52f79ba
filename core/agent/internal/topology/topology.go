// Package topology reads a node's sockets, NUMA nodes, cores and threads from sysfs, and chooses CPUs for jobs.
package topology

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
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

const (
	system      = "sys/devices/system"
	allowedFile = "rowel-allowed-cpus" // of a capture: the affinity of the process that made it
)

// Online returns the IDs of the online CPUs.
func Online(root *sysfs.Root) ([]uint32, error) {
	ids := readList(root, system, "cpu/online")
	if len(ids) == 0 {
		return nil, fmt.Errorf("%s is missing or is not a list of CPUs", filepath.Join(root.Dir, system, "cpu/online"))
	}
	return ids, nil
}

// Usable returns the IDs of the CPUs that an agent can offer.
func Usable(root *sysfs.Root) ([]uint32, error) {
	if root.Dir == "/" {
		ids := Allowed()
		root.Record(allowedFile, strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ","))
		return ids, nil
	}
	if ids := readList(root, allowedFile); len(ids) > 0 {
		return ids, nil
	}
	return Online(root)
}

// Hybrid reports whether the machine has cores with and without SMT. A few offline threads do not make it so.
func Hybrid(root *sysfs.Root) bool {
	ids, _ := Online(root)
	cores, narrow := Read(root, ids).groups(coreOf), 0
	for _, threads := range cores {
		if len(threads) == 1 {
			narrow++
		}
	}
	return narrow < len(cores) && 4*narrow >= len(cores)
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
func Read(root *sysfs.Root, ids []uint32) CPUs {
	numa := map[uint32]uint32{}
	for _, node := range root.List(system, "node") {
		if number, err := strconv.ParseUint(strings.TrimPrefix(node, "node"), 10, 32); err == nil {
			for _, id := range readList(root, system, "node", node, "cpulist") {
				numa[id] = uint32(number)
			}
		}
	}
	cpus := make(CPUs, len(ids))
	for i, id := range ids {
		dir := filepath.Join(system, fmt.Sprintf("cpu/cpu%d/topology", id))
		cpus[i] = CPU{ID: id, Core: id, NUMA: numa[id]}
		if siblings := readList(root, dir, "thread_siblings_list"); len(siblings) > 0 {
			cpus[i].Core = siblings[0]
		}
		if socket, err := strconv.ParseUint(root.Read(dir, "physical_package_id"), 10, 32); err == nil { // -1: unknown
			cpus[i].Socket = uint32(socket)
		}
	}
	slices.SortFunc(cpus, func(a, b CPU) int {
		return cmp.Or(cmp.Compare(a.Socket, b.Socket), cmp.Compare(a.NUMA, b.NUMA),
			cmp.Compare(a.Core, b.Core), cmp.Compare(a.ID, b.ID))
	})
	return cpus
}

func readList(root *sysfs.Root, path ...string) []uint32 {
	ids, _ := core.ParseCPUList(root.Read(path...))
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
