package layout

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// plan tries the least loaded nodes, then the largest. With respect, it leaves out what other steps hold.
func (p *Pool) plan(d *Demand, respect bool) ([]Part, error) {
	var required, optional []*offer
	for _, i := range d.required {
		o := p.offer(i, d, respect)
		if o.capacity == 0 {
			return nil, o.limit
		}
		required = append(required, o)
	}
	var lack error
	for _, i := range d.optional {
		if len(required) == d.maxNodes {
			break
		}
		if o := p.offer(i, d, respect); o.capacity > 0 {
			optional = append(optional, o)
		} else {
			lack = cmp.Or(lack, o.limit)
		}
	}
	if len(required)+len(optional) < max(1, d.minNodes) {
		return nil, cmp.Or(lack, fmt.Errorf("%s: too few nodes have room", noNodes))
	}
	var err error
	orders := []func(a, b *offer) int{byLoad, byPosition, bySize}
	if d.competes { // what is left for the others must not depend on the load, or an admitted step might never start
		orders = orders[1:]
	}
	for _, order := range orders {
		slices.SortStableFunc(optional, order)
		var parts []Part
		if parts, err = d.assign(d.choose(required, optional)); err == nil {
			return parts, nil
		}
	}
	return nil, err
}

func byLoad(a, b *offer) int {
	return cmp.Compare(a.load*uint64(len(b.cpus)), b.load*uint64(len(a.cpus)))
}

func byPosition(a, b *offer) int { return cmp.Compare(a.position, b.position) }

func bySize(a, b *offer) int {
	kind := a.demand.perStep.Type
	return cmp.Or(cmp.Compare(b.capacity, a.capacity),
		cmp.Compare(len(usable(b.gpus, kind, b.respect)), len(usable(a.gpus, kind, a.respect))))
}

// choose takes as many nodes as the step allows or, to pack it, as few as hold it.
func (d *Demand) choose(required, optional []*offer) []*offer {
	chosen := slices.Concat(required, optional)
	n := min(len(chosen), d.maxNodes)
	if d.request.GetDistribution() == wire.Distribution_DISTRIBUTION_PACK && d.tasks > 0 {
		var room uint64
		for i, o := range chosen[:n] {
			if room += uint64(o.capacity); room >= uint64(d.tasks) && i+1 >= max(d.minNodes, len(required)) {
				n = i + 1
				break
			}
		}
	}
	return slices.SortedFunc(slices.Values(chosen[:n]), byPosition)
}

// assign spreads the tasks and the step's --gpus over the chosen nodes.
func (d *Demand) assign(chosen []*offer) ([]Part, error) {
	if err := d.countTasks(chosen); err != nil {
		return nil, err
	}
	left := d.perStep.Count
	if len(d.perTask) > 0 || len(d.perNode) > 0 {
		left = 0 // they say more
	}
	room := func(o *offer) uint32 { return uint32(len(usable(o.gpus, d.perStep.Type, o.respect))) }
	gpus, left := deal(chosen, left, room)
	if left > 0 {
		return nil, fmt.Errorf("%s: the step needs %s, and its nodes have %d",
			noGres, gresOf(d.perStep), d.perStep.Count-left)
	}
	parts := make([]Part, len(chosen))
	for i, o := range chosen {
		var err error
		if parts[i], err = o.measure(o.tasks, gpus[i]); err != nil {
			return nil, err
		}
		parts[i].CPUs = slices.Sorted(slices.Values(o.spreadOverSockets(&parts[i])))
		parts[i].GPUs = slices.Sorted(slices.Values(parts[i].GPUs))
	}
	d.assignRanks(chosen, parts)
	return parts, nil
}

// countTasks sets how many tasks each node gets.
func (d *Demand) countTasks(chosen []*offer) error {
	if d.arbitrary != nil {
		counts := map[int]uint32{}
		for _, position := range d.arbitrary {
			counts[position]++
		}
		for _, o := range chosen {
			o.tasks = counts[o.position]
		}
		return nil
	}
	if d.tasks == 0 {
		var total uint64
		for _, o := range chosen {
			o.tasks = d.defaultTasks(o)
			total += uint64(o.tasks)
		}
		if total > core.MaxTasksPerJob {
			return errTooManyTasks
		}
		return nil
	}
	counts, left := deal(chosen, d.tasks, func(o *offer) uint32 { return o.capacity })
	if left > 0 {
		return fmt.Errorf("%w; %d of the step's %d tasks fit", cmp.Or(chosen[0].limit, fmt.Errorf("%s: the nodes are full", noCPUs)), d.tasks-left, d.tasks)
	}
	left = d.tasks
	for i, o := range chosen {
		if o.tasks = counts[i]; d.request.GetDistribution() == wire.Distribution_DISTRIBUTION_PACK {
			o.tasks = min(o.capacity, left-uint32(len(chosen)-1-i))
			left -= o.tasks
		}
	}
	return nil
}

// defaultTasks returns a node's tasks in a step that does not give their total.
func (d *Demand) defaultTasks(o *offer) uint32 {
	perGPU := uint64(d.shape.GetTasksPerGpu())
	switch {
	case d.shape.GetTasksPerNode() > 0:
		return d.shape.GetTasksPerNode()
	case perGPU > 0:
		gpus := cmp.Or(count(d.perNode), uint32(len(o.gpus)), 1)
		return uint32(min(perGPU*uint64(gpus), core.MaxTasksPerJob+1))
	case d.fill:
		return o.capacity
	}
	return 1
}

// deal hands out n items to the nodes in turn, each up to its room, and returns how many are left.
func deal(chosen []*offer, n uint32, room func(*offer) uint32) (counts []uint32, left uint32) {
	counts = make([]uint32, len(chosen))
	if n == 0 {
		return counts, 0
	}
	rooms := make([]uint32, len(chosen))
	for i, o := range chosen {
		rooms[i] = room(o)
	}
	for dealt := true; dealt && n > 0; {
		dealt = false
		for i := range chosen {
			if n > 0 && counts[i] < rooms[i] {
				counts[i], n, dealt = counts[i]+1, n-1, true
			}
		}
	}
	return counts, n
}

// assignRanks numbers the tasks: each node in turn gets a run of consecutive ranks, until all have their count.
func (d *Demand) assignRanks(chosen []*offer, parts []Part) {
	if d.arbitrary != nil {
		for rank, position := range d.arbitrary {
			i, _ := slices.BinarySearchFunc(chosen, position, func(o *offer, p int) int { return cmp.Compare(o.position, p) })
			parts[i].Ranks = append(parts[i].Ranks, uint32(rank))
		}
		return
	}
	run := uint32(core.MaxTasksPerJob)
	switch d.request.GetDistribution() {
	case wire.Distribution_DISTRIBUTION_CYCLIC:
		run = 1
	case wire.Distribution_DISTRIBUTION_PLANE:
		run = max(1, d.request.GetPlaneSize())
	}
	for rank, dealt := uint32(0), true; dealt; {
		dealt = false
		for i, o := range chosen {
			for range min(run, o.tasks-uint32(len(parts[i].Ranks))) {
				parts[i].Ranks, rank, dealt = append(parts[i].Ranks, rank), rank+1, true
			}
		}
	}
}

// Nodes returns the parts as a step's caller gets them. Memory is a limit only with limitMemory, and where it is less
// than the job's.
func Nodes(parts []Part, limitMemory bool) []*wire.StepNode {
	nodes := make([]*wire.StepNode, len(parts))
	for i, part := range parts {
		share := &wire.StepShare{Cpus: part.CPUs, Gpus: part.GPUs, Shards: part.Shards}
		if limitMemory && part.MemoryMiB != part.node.MemoryMiB {
			share.MemoryMib = part.MemoryMiB
		}
		nodes[i] = &wire.StepNode{Name: part.Node, Ranks: part.Ranks, Share: share, GpusPerTask: part.GPUsPerTask, Part: part.Demand}
	}
	return nodes
}
