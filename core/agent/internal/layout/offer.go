package layout

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/rowelhq/rowel/core"
)

// maxOvercommit is the most tasks on a node that has fewer CPUs. It is the default of Slurm's MaxTasksPerNode.
const maxOvercommit = 512

// offer is what one node has available for a demand.
type offer struct {
	*node
	position int // among the job's nodes
	demand   *Demand
	respect  bool // resources that other steps hold are not available
	freeCPUs []uint32
	capacity uint32 // the most tasks that fit
	limit    error  // why one more does not fit

	tasks uint32 // assigned to it
}

func (p *Pool) offer(position int, d *Demand, respect bool) *offer {
	n := p.nodes[position]
	o := &offer{node: n, position: position, demand: d, respect: respect}
	if n.lost != "" {
		o.limit = lostError{n.lost}
		return o
	}
	if n.taken {
		o.limit = errNodesTaken
		return o
	}
	o.freeCPUs = n.usableCPUs(d.cpuUnit(n), respect)
	most := uint32(len(o.freeCPUs))
	if d.request.GetOvercommit() && !d.fill {
		most = max(most, maxOvercommit)
	}
	most = min(most, cmp.Or(d.tasks, most), cmp.Or(d.shape.GetTasksPerNode(), most))
	gpus := min(1, d.perStep.Count)
	o.capacity = uint32(sort.Search(int(most), func(i int) bool {
		_, err := o.measure(uint32(i)+1, gpus)
		return err != nil
	}))
	if !respect || o.capacity == 0 {
		_, o.limit = o.measure(o.capacity+1, gpus)
	}
	return o
}

// measure returns the part for a number of tasks and of the step's --gpus, or why the node cannot give it.
func (o *offer) measure(tasks, stepGPUs uint32) (part Part, err error) {
	d := o.demand
	part = Part{Node: o.Name, node: o.node, other: d.other, held: d.holds, GPUsPerTask: count(d.perTask)}
	if perNode := d.shape.GetTasksPerNode(); perNode > 0 && tasks > perNode {
		return part, fmt.Errorf("%s: --ntasks-per-node allows %d tasks on node %s", noCPUs, perNode, o.Name)
	}
	if err := o.takeGres(&part, tasks, stepGPUs); err != nil {
		return part, err
	}
	if err := o.takeCPUs(&part, tasks); err != nil {
		return part, err
	}
	err = o.takeMemory(&part, tasks)
	if part.Shards > 0 { // last, because amounts per GPU do not apply
		part.GPUs, part.ownGPUs = []uint32{0}, false
		for _, item := range o.ShardsOfGPUs.Items() {
			part.GPUs[0] = uint32(max(0, slices.IndexFunc(o.gpus, func(s slot) bool { return s.kind == item.Type })))
		}
	}
	return part, err
}

func (o *offer) takeGres(part *Part, tasks, stepGPUs uint32) error {
	d := o.demand
	free := o.other
	if o.respect {
		free = free.Minus(o.heldOther)
	}
	other := d.other
	allShards := o.Shards != "" && d.allGPUs && other.Count(core.GresShard) == 0
	if allShards {
		other = other.Plus(shardsOf(o.other))
	}
	var fits bool
	if part.other, fits = other.From(free); !fits {
		return o.lacksGres(other)
	}
	if allShards {
		part.Shards = o.other.Count(core.GresShard)
	} else if o.Shards != "" || o.ShardsOfGPUs != "" {
		part.Shards = other.Count(core.GresShard)
	}
	wanted := slices.Clone(d.perNode)
	switch perGPU := d.shape.GetTasksPerGpu(); {
	case len(wanted) > 0:
		if uint64(tasks)*uint64(part.GPUsPerTask) > uint64(count(wanted)) {
			return fmt.Errorf("%s: %d tasks with %d GPUs each exceed %d GPUs per node",
				noGres, tasks, part.GPUsPerTask, count(wanted))
		}
	case len(d.perTask) > 0:
		for _, item := range d.perTask {
			item.Count = uint32(min(uint64(item.Count)*uint64(tasks), 1<<31))
			wanted = append(wanted, item)
		}
	case stepGPUs > 0:
		wanted = []core.GresItem{{Name: gpu, Type: d.perStep.Type, Count: stepGPUs}}
	case d.allGPUs && perGPU > 0:
		wanted = []core.GresItem{{Name: gpu, Count: uint32(ceilDiv(uint64(tasks), uint64(perGPU)))}}
	case d.allGPUs && o.Requested.Count(gpu) > 0:
		wanted, _ = splitGres(o.Requested)
		slices.Reverse(wanted) // named types first
	case d.allGPUs:
		wanted = []core.GresItem{{Name: gpu, Count: uint32(len(o.gpus))}}
	}
	for _, item := range wanted {
		free := slices.DeleteFunc(usable(o.gpus, item.Type, o.respect), func(i uint32) bool {
			return slices.Contains(part.GPUs, i)
		})
		if uint64(len(free)) < uint64(item.Count) {
			return o.lacksGres(gresOf(item))
		}
		part.GPUs, part.ownGPUs = append(part.GPUs, free[:item.Count]...), true
	}
	return nil
}

func (o *offer) lacksGres(wanted core.Gres) error {
	return fmt.Errorf("%s: the step needs %s on node %s, where the job has %s",
		noGres, wanted, o.Name, cmp.Or(o.Gres, "none"))
}

func (o *offer) takeCPUs(part *Part, tasks uint32) error {
	d, free := o.demand, uint64(len(o.freeCPUs))
	need := d.cpusFor(o.node, tasks)
	if d.request.GetOvercommit() && !d.fill && tasks <= maxOvercommit {
		need = min(need, max(free, 1))
	}
	if forGPUs := uint64(d.shape.GetCpusPerGpu()) * uint64(len(part.GPUs)); part.ownGPUs {
		need = max(need, min(d.withIdleThreads(o.node, forGPUs), uint64(len(o.cpus))), forGPUs)
	}
	part.load = need
	if !d.exact {
		need = max(need, uint64(len(o.cpus)-len(o.cpus)%d.cpuUnit(o.node)))
	}
	if need > free {
		return fmt.Errorf("%s: %d tasks need %d CPUs on node %s, where the job has %d",
			noCPUs, tasks, need, o.Name, len(o.cpus))
	}
	part.CPUs = o.freeCPUs[:need]
	return nil
}

func (o *offer) takeMemory(part *Part, tasks uint32) error {
	shape, layout, held := o.demand.shape, o.Layout, uint32(len(part.CPUs))
	layout.ThreadsPerCore = cmp.Or(o.demand.request.GetThreadsPerCore(), layout.ThreadsPerCore)
	used := min(uint64(tasks)*uint64(max(1, shape.GetCpusPerTask())), uint64(held))
	need := max(shape.GetMemoryMib(), shape.GetMemoryPerCpuMib()*max(uint64(layout.MemoryCPUs(held, o.ThreadsPerCore)), used),
		shape.GetMemoryPerGpuMib()*uint64(len(part.GPUs)))
	part.MemoryMiB, part.OwnMemory = cmp.Or(need, o.MemoryMiB), need > 0
	if o.MemoryMiB == 0 { // the job's memory is not limited
		return nil
	}
	if need > o.MemoryMiB || o.respect && need > o.MemoryMiB-o.heldMemory {
		return fmt.Errorf("%s: the step needs %d MiB on node %s, where the job has %d MiB",
			noMemory, need, o.Name, o.MemoryMiB)
	}
	return nil
}
