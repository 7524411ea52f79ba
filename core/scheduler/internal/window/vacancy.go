package window

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// vacancy tells which requests fit into the resources that are free or preemptible now.
// It searches the nodes once for each footprint, however many jobs have it.
type vacancy struct {
	queue  *eligible.Queue
	peers  bool
	memory []int64 // by footprint: 1 + the most MiB per node that fit; -1: none; 0: not searched yet
	pools  map[cluster.Level]*pool

	present filter // the kinds that have jobs
	fits    filter // those of them whose jobs could start now if they were alone
}

// pool is the resources available to the jobs of one preemption level.
type pool struct {
	free []core.Resources // by node row
	rows []int            // nodes with a free CPU, most free memory first
	mask inventory.Set    // the same nodes
	sets map[uint32]poolSet
}

// poolSet is the part of a pool in one node set.
type poolSet struct {
	rows     []int
	mostCPUs uint32
}

// findFitting sets the filters, and returns how many jobs fit.
func (v *vacancy) findFitting(q *eligible.Queue, peers bool) (fitting int) {
	g := &q.Groups
	*v = vacancy{
		q, peers, buffer.Zeroed(v.memory, len(g.Footprints)),
		map[cluster.Level]*pool{},
		buffer.Zeroed(v.present, len(g.Kinds)), buffer.Zeroed(v.fits, len(g.Kinds)),
	}
	for i, jobs := range g.Jobs {
		if jobs == 0 {
			continue
		}
		kind := &g.Kinds[i]
		most := &v.memory[kind.Footprint]
		if *most == 0 {
			*most = v.search(&g.Footprints[kind.Footprint])
		}
		if v.present[i] = 1; int64(kind.Memory) < *most {
			v.fits[i], fitting = 1, fitting+int(jobs)
		}
	}
	return fitting
}

// search computes an element of vacancy.memory.
func (v *vacancy) search(f *eligible.Footprint) int64 {
	from := v.poolOf(f.Level)
	in := from.within(f.Set, v.queue.Match.Sets.Nodes(f.Set))
	if f.CPUs > in.mostCPUs || int(f.Nodes) > len(in.rows) {
		return -1
	}
	need, missing := core.Resources{CPUs: f.CPUs, Gres: f.Gres}, f.Nodes
	cpus, gres := f.AllCPUs, uint64(0) // still missing
	var scarce string                  // one generic resource stands for all
	for _, item := range f.AllGres.Items() {
		scarce, gres = item.Name, uint64(item.Count)
	}
	for _, row := range in.rows {
		free := from.free[row]
		if !need.FitsIn(free) || f.Whole && free.CPUs < v.queue.Nodes.List[row].Capacity.CPUs {
			continue
		}
		missing, cpus = missing-min(missing, 1), cpus-min(cpus, uint64(free.CPUs))
		if gres > 0 {
			gres -= min(gres, uint64(free.Gres.Count(scarce)))
		}
		if missing == 0 && cpus == 0 && gres == 0 {
			return 1 + int64(eligible.MiB(free.MemoryMiB))
		}
	}
	return -1
}

func (v *vacancy) poolOf(level cluster.Level) *pool {
	if known := v.pools[level]; known != nil {
		return known
	}
	p := &pool{free: v.queue.Nodes.Free, mask: v.queue.Nodes.NewSet(), sets: map[uint32]poolSet{}}
	if v.queue.Limits.HasLevels || v.peers {
		p.free = v.freeAfterPreemption(level)
	}
	for row := range p.free {
		if p.free[row].CPUs > 0 {
			p.rows = append(p.rows, row)
			p.mask.Insert(row)
		}
	}
	slices.SortFunc(p.rows, func(a, b int) int { return cmp.Compare(p.free[b].MemoryMiB, p.free[a].MemoryMiB) })
	v.pools[level] = p
	return p
}

func (v *vacancy) freeAfterPreemption(by cluster.Level) []core.Resources {
	nodes, limits := &v.queue.Nodes, &v.queue.Limits
	free := slices.Clone(nodes.Free)
	for job := range v.queue.Source.Allocated() {
		level, _ := limits.RunningLevel(job)
		if !limits.Rules.Preempts(by, level) && (!v.peers || limits.VictimGroup(job) == 0) {
			continue
		}
		for _, placement := range job.Placements {
			if row, known := nodes.Rows[placement.Node]; known {
				free[row] = free[row].Plus(nodes.Held(job, placement))
			}
		}
	}
	return free
}

func (p *pool) within(set uint32, nodes inventory.Set) poolSet {
	in, known := p.sets[set]
	if known || !nodes.Overlaps(p.mask) {
		return in
	}
	for _, row := range p.rows {
		if nodes.Has(row) {
			in.rows, in.mostCPUs = append(in.rows, row), max(in.mostCPUs, p.free[row].CPUs)
		}
	}
	p.sets[set] = in
	return in
}
