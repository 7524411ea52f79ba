package backfill

import "github.com/rowelhq/rowel/sdk/abi"

// The searches for unequal shares in one cycle share a budget, counted in visits to a node. A job that finds it used
// up keeps its place in the queue, and starts in a later cycle.
const (
	scatterBudget = 1_000_000
	offerCost     = 16 // of measuring a node that has room
)

// ceiling remembers that a node set has room for only so much at some cost. Like a failure, it holds for the rest of
// the cycle.
type ceiling struct {
	cost    abi.ShareCost
	hasGres bool
	seconds uint32 // as scheduler.counted gives it
	most    abi.Share
}

// covers reports whether a request is known not to fit.
func (k *ceiling) covers(x *abi.Split, seconds uint32) bool {
	a, b := &k.cost, &x.Cost
	return (x.Tasks > k.most.Tasks || x.Gres > k.most.Gres) && seconds >= k.seconds && k.hasGres == (x.Gres > 0) &&
		b.MinCPUs >= a.MinCPUs && b.TaskCPUs >= a.TaskCPUs && b.UnitCPUs >= a.UnitCPUs &&
		b.Memory >= a.Memory && b.MemoryPerCPU >= a.MemoryPerCPU && b.UnitMemory >= a.UnitMemory &&
		b.CoreUse == a.CoreUse && b.CoreCPUs == a.CoreCPUs && b.UnitDemand == a.UnitDemand &&
		(a.Demand == 0 || b.Demand == a.Demand)
}

// scattering is the state of a cycle's searches for unequal shares.
type scattering struct {
	budget   int
	freeCPUs uint64      // on all nodes
	ceilings [][]ceiling // by node set
	offers   []offer     // reused
}

func newScattering(cpus []uint32, sets int) scattering {
	k := scattering{budget: scatterBudget, ceilings: make([][]ceiling, sets)}
	for _, free := range cpus {
		k.freeCPUs += uint64(free)
	}
	return k
}

// hasCPUsFor reports whether all nodes together have the CPUs of a row of the splits free.
func (s *scheduler) hasCPUsFor(row uint32) bool {
	return uint64(s.c.Splits.Tasks[row])*uint64(s.c.Splits.TaskCPUs[row]) <= s.scattering.freeCPUs
}

// mayScatter reports whether a search for unequal shares could find room for a job now.
func (s *scheduler) mayScatter(job, set uint32, passed int) bool {
	c, k := s.c, &s.scattering
	if k.budget <= 0 || !c.Splittable(job) || !s.hasCPUsFor(c.Jobs.Split[job]-1) {
		return false
	}
	split, seconds, known := c.SplitOf(job), s.counted(job, passed), k.ceilings[set]
	for i := range known {
		if known[i].covers(&split, seconds) {
			return false
		}
	}
	return true
}

// place finds nodes for a job now, beside the reservations that it outlasts. It scatters a job only if the equal
// shares on the fewest nodes do not fit.
func (s *scheduler) place(job uint32, r request, passed int) division {
	switch found := s.find(job, r, passed); {
	case found && r.nodes > 1 && s.c.Splittable(job):
		return s.splitterOf(job, r).exactly(s.picked)
	case found:
		return division{nodes: s.picked}
	case s.mayScatter(job, r.set, passed):
		return s.splitterOf(job, r).scatter(passed)
	}
	return division{}
}

func (x *splitter) scatter(passed int) division {
	s, c, k := x.s, x.s.c, &x.s.scattering
	var n uint32
	duration := lasting(c.Jobs.Limit[x.job])
	fits := func(r request) bool {
		return roomOf(c.Free.CPUs[n], c.Free.Memory[n]).holds(r.need) && c.Suits(n, r.more) && s.beside(n, r, passed) &&
			(s.booked == nil || s.booked.holds(n, r, c.Now, duration))
	}
	var tasks, gres uint64
	roomy := 0
	set, offers := c.Set(x.even.set), k.offers[:0]
	for row, cpus := range c.Free.CPUs {
		if n = uint32(row); cpus < x.Cost.MinCPUs || !has(set, n) {
			continue
		}
		most := x.capacity(cpus, fits)
		tasks, gres = tasks+uint64(most.Tasks), gres+uint64(most.Gres)
		roomy += int(min(most.Tasks, 1))
		if most.Tasks > 0 && (s.o.Filter == nil || s.o.Filter(c, x.job, n)) {
			offers = append(offers, offer{n, most, roomOf(cpus, c.Free.Memory[n])})
		}
	}
	k.offers, k.budget = offers, k.budget-len(c.Free.CPUs)-offerCost*len(offers)
	known := ceiling{x.Cost, x.Gres > 0, s.counted(x.job, passed), abi.Share{Tasks: abi.NoLimit, Gres: abi.NoLimit}}
	switch {
	case tasks < uint64(x.Tasks):
		known.most.Tasks = uint32(tasks)
	case gres < uint64(x.Gres):
		known.most.Gres = uint32(gres)
	default:
		if len(offers) < roomy {
			s.filtered = x.job + 1
		}
		return x.divide(offers, c.Now)
	}
	if list := &k.ceilings[x.even.set]; len(*list) < mostFailures {
		*list = append(*list, known)
	}
	return division{}
}
