package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// splitter divides one job's request among nodes that have unequal amounts free.
type splitter struct {
	abi.Split
	s    *scheduler
	job  uint32
	even request
}

// division is the nodes of one allocation, with what the job takes on each.
type division struct {
	nodes  []uint32
	shares []abi.Share // nil: equal
	parts  []request   // by position in nodes; nil with equal shares
}

// part returns what the job takes on node i of the division.
func (d *division) part(i int, even request) request {
	if d.parts == nil {
		return even
	}
	return d.parts[i]
}

// offer is the largest share that a node has room for.
type offer struct {
	node uint32
	most abi.Share
	free room // for the ranking
}

// splitterOf returns nil for a job that takes only equal shares.
func (s *scheduler) splitterOf(job uint32, even request) *splitter {
	if !s.c.Splittable(job) {
		return nil
	}
	return &splitter{s.c.SplitOf(job), s, job, even}
}

func (x *splitter) need(share abi.Share) request {
	need := x.s.c.NeedOf(&x.Cost, share)
	return request{x.even.set, 1, roomOf(need.CPUs, need.Memory), need.Demand}
}

func (x *splitter) least() abi.Share { return abi.Share{Tasks: 1, Gres: min(x.Gres, 1)} }

// allowed is scheduler.allowed for the smallest share.
func (x *splitter) allowed() []uint64 { return x.s.allowed(x.job, x.need(x.least())) }

// capacity returns the largest share, up to the whole request, that fits on a node with at most so many CPUs free.
// Tasks and generic resources limit different amounts, so each is searched alone.
func (x *splitter) capacity(cpus uint32, fits func(request) bool) abi.Share {
	least, tasks := x.least(), x.Tasks
	if cpus < x.Cost.MinCPUs || !fits(x.need(least)) {
		return abi.Share{}
	}
	if x.Cost.TaskCPUs > 0 {
		tasks = min(tasks, cpus/x.Cost.TaskCPUs)
	}
	return abi.Share{
		Tasks: largest(tasks, func(n uint32) bool { return fits(x.need(abi.Share{Tasks: n, Gres: least.Gres})) }),
		Gres:  largest(x.Gres, func(n uint32) bool { return fits(x.need(abi.Share{Tasks: 1, Gres: n})) }),
	}
}

// largest returns the largest number up to limit that fits, given that 1 does.
func largest(limit uint32, fits func(uint32) bool) uint32 {
	if limit <= 1 || fits(limit) {
		return limit
	}
	low := uint32(1)
	for low+1 < limit {
		if middle := low + (limit-low)/2; fits(middle) {
			low = middle
		} else {
			limit = middle
		}
	}
	return low
}

// divide chooses among the offers for a start at the given time. The result has no nodes if they do not suffice, or if
// Options.Select refuses them.
func (x *splitter) divide(offers []offer, at int64) division {
	for i := range offers {
		offers[i].most.Tasks = min(offers[i].most.Tasks, x.MaxTasks)
	}
	chosen := x.evenly(offers, x.even.nodes, at)
	if chosen == nil {
		chosen = x.fewest(offers)
		if count := uint32(len(chosen)); count > 1 && x.s.o.Select != nil {
			if selected := x.evenly(offers, count, at); selected != nil {
				chosen = selected
			} else {
				chosen = x.best(chosen, count, at)
			}
		}
	}
	return x.fill(chosen)
}

// evenly returns the best count offers that hold equal shares, or nil.
func (x *splitter) evenly(offers []offer, count uint32, at int64) []offer {
	if count < x.MinNodes || count > x.MaxNodes {
		return nil
	}
	tasks, gres := (x.Tasks+count-1)/count, (x.Gres+count-1)/count
	var large []offer
	for _, o := range offers {
		if o.most.Tasks >= tasks && o.most.Gres >= gres {
			large = append(large, o)
		}
	}
	return x.best(large, count, at)
}

// best returns count offers by the policy's Select, Score or Placement, or nil. The offers are ordered by node.
func (x *splitter) best(offers []offer, count uint32, at int64) (chosen []offer) {
	if len(offers) < int(count) {
		return nil
	}
	of := func(n uint32) offer {
		i, _ := slices.BinarySearchFunc(offers, n, func(o offer, n uint32) int { return int(o.node) - int(n) })
		return offers[i]
	}
	rank := x.s.ranking(x.job, x.need(x.least()))
	from := &Candidates{Set: make([]uint64, x.s.c.SetWords()), At: at}
	from.rank = func(n uint32) pair { return rank(n, of(n).free) }
	for _, o := range offers {
		include(from.Set, o.node)
	}
	var nodes []uint32
	if count > 1 && x.s.o.Select != nil {
		x.s.c.Jobs.Nodes[x.job] = count // where Select reads it
		nodes = x.s.validSelection(x.job, from).Nodes
		x.s.c.Jobs.Nodes[x.job] = x.even.nodes
	} else {
		nodes = from.Best(from.Nodes(), int(count))
	}
	for _, n := range nodes {
		chosen = append(chosen, of(n))
	}
	return chosen
}

// fewest takes the largest offers, first among the nodes that the policy prefers. If those would be more nodes than
// the job accepts, it takes the largest of all. The result is ordered by node.
func (x *splitter) fewest(offers []offer) []offer {
	byGres := func(o *offer) uint64 { return ^(uint64(o.most.Gres)<<32 | uint64(o.most.Tasks)) }
	byTasks := func(o *offer) uint64 { return ^(uint64(o.most.Tasks)<<32 | uint64(o.most.Gres)) }
	sorted := sortedOffers(offers, byGres)
	chosen := x.prefix(sortedOffers(sorted, x.preference))
	if chosen == nil {
		chosen = x.prefix(sorted)
	}
	if chosen == nil && x.Gres > 0 {
		chosen = x.prefix(sortedOffers(offers, byTasks))
	}
	return chosen
}

// preference is the policy's rank of an offer's node, least first.
func (x *splitter) preference(o *offer) uint64 {
	if ranks := x.s.c.RanksFor(x.job); ranks != nil {
		return uint64(ranks[o.node])
	}
	if score := x.s.o.Score; score != nil {
		return descending(score(x.s.c, x.job, o.node))
	}
	return uint64(x.s.c.Nodes.Weight[o.node])
}

// sortedOffers returns a copy, by key and otherwise in the same order.
func sortedOffers(offers []offer, key func(*offer) uint64) []offer {
	pairs, sorted := make([]pair, len(offers)), make([]offer, len(offers))
	for i := range offers {
		pairs[i] = pair{key(&offers[i]), uint64(i)}
	}
	pairs, _ = sortPairs(pairs, make([]pair, len(pairs)))
	for i, at := range pairs {
		sorted[i] = offers[at.second]
	}
	return sorted
}

// prefix returns the first offers that hold the request, or nil. For the last it takes the smallest equally preferred
// one that suffices, which keeps larger nodes whole.
func (x *splitter) prefix(offers []offer) []offer {
	tasks, gres := x.Tasks, x.Gres // still missing
	for i := range min(len(offers), int(x.MaxNodes)) {
		o := offers[i]
		if o.most.Tasks < tasks || o.most.Gres < gres || i+1 < int(x.MinNodes) {
			tasks, gres = tasks-min(tasks, o.most.Tasks), gres-min(gres, o.most.Gres)
			continue
		}
		rank := x.preference(&o)
		for _, other := range offers[i+1:] {
			if other.most.Tasks >= tasks && other.most.Gres >= gres && other.free < o.free && x.preference(&other) == rank {
				o = other
			}
		}
		return sortedOffers(append(offers[:i:i], o), func(o *offer) uint64 { return uint64(o.node) })
	}
	return nil
}

// fill divides the request among offers that hold it, as evenly as they allow.
func (x *splitter) fill(offers []offer) (d division) {
	if len(offers) == 0 {
		return d
	}
	offers = sortedOffers(offers, func(o *offer) uint64 { return uint64(o.node) })
	tasks := level(max(x.Tasks, uint32(len(offers))), offers, func(o *offer) uint32 { return o.most.Tasks })
	gres := level(x.Gres, offers, func(o *offer) uint32 { return o.most.Gres })
	for i, o := range offers {
		d.nodes, d.shares = append(d.nodes, o.node), append(d.shares, abi.Share{Tasks: tasks[i], Gres: gres[i]})
	}
	return x.withParts(d)
}

func (x *splitter) withParts(d division) division {
	d.parts = make([]request, len(d.shares))
	for i, share := range d.shares {
		d.parts[i] = x.need(share)
	}
	return d
}

// level spreads a total over offers up to their limits. The first ones get the remainder.
func level(total uint32, offers []offer, limit func(*offer) uint32) []uint32 {
	counts := make([]uint32, len(offers))
	if total == 0 {
		return counts
	}
	height := largest(total+1, func(height uint32) bool {
		var sum uint64
		for i := range offers {
			sum += uint64(min(height, limit(&offers[i])))
		}
		return sum <= uint64(total)
	})
	for i := range offers {
		counts[i] = min(height, limit(&offers[i]))
		total -= counts[i]
	}
	for i := 0; total > 0; i++ {
		if counts[i] < limit(&offers[i]) {
			counts[i]++
			total--
		}
	}
	return counts
}

// exactly returns equal shares on nodes that each hold the largest of them, so that a remainder is not rounded up.
func (x *splitter) exactly(nodes []uint32) division {
	count := uint32(len(nodes))
	if count < x.MinNodes || count > x.MaxNodes || (x.Tasks <= count || x.Tasks%count == 0) && x.Gres%count == 0 {
		return division{nodes: nodes}
	}
	offers := make([]offer, count)
	for i, n := range nodes {
		offers[i] = offer{node: n, most: abi.Share{Tasks: x.MaxTasks, Gres: x.Gres}}
	}
	return x.fill(offers)
}

func needOf(r request) cycle.Need {
	return cycle.Need{CPUs: r.need.cpus(), Memory: r.need.memory(), Demand: r.more}
}
