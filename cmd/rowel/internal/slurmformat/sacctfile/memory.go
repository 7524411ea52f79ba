package sacctfile

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/simulation"
)

// readMemory reads ReqMem. Before 21.08 it ends in c or n; a question mark stands for an unknown unit.
func readMemory(r *row, cell string) error {
	if strings.HasSuffix(cell, "?") {
		return nil
	}
	if perCPU, flagged := flaggedMemory(cell); flagged {
		r.memory, r.memoryPer = perCPU, 'c'
		return nil
	}
	if lower := strings.ToLower(cell); !isUnset(cell) && (strings.HasSuffix(lower, "c") || strings.HasSuffix(lower, "n")) {
		cell, r.memoryPer = cell[:len(cell)-1], lower[len(lower)-1]
	}
	return readAmount(&r.memory, cell, "mem")
}

// flaggedMemory reads an amount in which sacct has printed Slurm's flag for memory per CPU. That is the top bit of 32 or,
// from 17.02 on, of 64.
func flaggedMemory(cell string) (perCPU uint64, flagged bool) {
	n, err := strconv.ParseUint(strings.TrimSuffix(strings.TrimSuffix(cell, "n"), "M"), 10, 64)
	for _, flag := range []uint64{1 << 31, 1 << 63} {
		if err == nil && n > flag && n-flag < 1<<31 {
			return n - flag, true
		}
	}
	return 0, false
}

// isAbout reports whether two amounts of memory differ only by sacct's rounding, as in 62.50G.
func isAbout(a, b uint64) bool { return max(a, b)-min(a, b) <= max(a, b)/100 }

// addMemory gives a request of its final size the recorded memory, unless its command line or its partition's default
// explains that. A default does not become a request, which an admission rule might refuse.
func (r *requests) addMemory(made *request, row *row) {
	spec, recorded := &made.Spec, row.requested.memory
	asked := cluster.Asked(spec, spec.Nodes)
	switch {
	case made.gives(memoryOptions...):
		if recorded == 0 || asked.MemoryMiB == 0 || isAbout(asked.MemoryMiB, recorded) {
			return
		}
		made.forget(memoryOptions...)
		spec.MemoryMiB, spec.MemPerCPU, spec.Terms.MemPerGPU = 0, 0, 0
	case made.complete && recorded == 0:
		return
	}
	if !r.isDefaultMemory(spec.Partition, &asked, cmp.Or(recorded, row.allocated.memory)) {
		made.requestMemory(row, asked.CPUs)
	}
}

var memoryOptions = []string{"mem", "mem-per-cpu", "mem-per-gpu"}

// isDefaultMemory reports whether a job of a size gets a total from its partition.
func (r *requests) isDefaultMemory(partition string, size *cluster.Demand, total uint64) bool {
	rules, known := r.jobRules(partition)
	if !known || total == 0 {
		return false
	}
	standard, gpus := rules.DefaultMemory, uint64(size.Gres.Count(core.GresGPU))
	switch {
	case standard.PerGPU > 0 && gpus > 0:
		return isAbout(total, standard.PerGPU*gpus)
	case standard.PerCPU > 0 || standard.PerNode > 0:
		return isAbout(total, standard.PerCPU*size.CPUs+standard.PerNode*size.Nodes)
	case standard.All || !rules.CountsMemory() || rules.GivesWholeNodes():
		return slices.ContainsFunc(r.nodeKinds, func(kind simulation.Nodes) bool { return isAbout(total/size.Nodes, kind.Capacity.MemoryMiB) })
	}
	return false
}

// requestMemory turns Slurm's total into an amount for each CPU if the record shows that, and otherwise for each node.
func (r *request) requestMemory(row *row, cpus uint64) {
	spec, asked, got := &r.Spec, row.requested.memory, row.allocated.memory
	total := cmp.Or(asked, got, row.memory)
	grewWithCPUs := got > asked && asked > 0 && got*row.requested.cpus == asked*row.allocatedCPUs()
	grewWithNodes := got > asked && asked > 0 && got*row.requested.nodes == asked*row.allocatedNodes()
	explains := func(units ...uint64) bool {
		return asked == 0 || slices.ContainsFunc(units, func(n uint64) bool { return isAbout(row.memory*n, asked) })
	}
	switch {
	case row.memoryPer == 'c' && explains(cpus, row.requested.cpus):
		spec.MemPerCPU = row.memory
	case row.memoryPer == 'n' && explains(uint64(spec.Nodes), row.requested.nodes):
		spec.MemoryMiB = row.memory
	case grewWithCPUs && !grewWithNodes:
		spec.MemPerCPU = share(asked, row.requested.cpus)
	case spec.MaxNodes > 0 && !grewWithNodes:
		spec.MemPerCPU = share(total, cpus)
	default:
		spec.MemoryMiB = share(total, uint64(spec.Nodes))
	}
}
