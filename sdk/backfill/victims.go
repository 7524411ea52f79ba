package backfill

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/rowelhq/rowel/sdk/cycle"
)

// Victims chooses nodes for a pending job and the running jobs to preempt there: as few as possible, and
// among equally small sets, those of lowest priority. If a rule has ranked the jobs, it first makes the highest
// cost among them as low as possible. Each victim is one of that job's running rows. It
// returns no nodes if preempting every candidate would not free enough. It returns nodes without victims if
// jobs that are already ending will free enough.
//
// For a multi-node job, each node is evaluated separately, so other nodes might need fewer victims.
func Victims(c *cycle.Cycle, job uint32) (nodes, victims []uint32) {
	return victimsIn(c, job, c.Set(c.Jobs.Set[job]))
}

func victimsIn(c *cycle.Cycle, job uint32, set []uint64) (nodes, victims []uint32) {
	wanted := int(c.Jobs.Nodes[job])
	h := hunt{c: c, job: job, alone: c.Whole(c.Jobs.Demand[job])}
	var best []bag // the first wanted, cheapest first
	for n := range uint32(c.Nodes.Len()) {
		most := anyNumber
		if len(best) == wanted && (len(c.Running.Cost) == 0 || len(best[wanted-1].rows) == 0) {
			most = len(best[wanted-1].rows) - 1
		}
		if !has(set, n) || most < 0 {
			continue
		}
		rows, found := h.on(n, most)
		if !found {
			continue
		}
		price := priceOf(c, rows)
		at := sort.Search(len(best), func(i int) bool { return priceOf(c, best[i].rows) > price })
		best = slices.Insert(best, at, bag{n, rows})
		best = best[:min(len(best), wanted)]
	}
	if len(best) < wanted || wanted == 0 {
		return nil, nil
	}
	return distinctVictims(c, best)
}

// priceOf orders sets of victims by their highest cost, and then by their number.
func priceOf(c *cycle.Cycle, rows []uint32) uint64 {
	highest := uint32(0)
	for i := 0; i < len(rows) && len(c.Running.Cost) > 0; i++ {
		highest = max(highest, c.Running.Cost[rows[i]])
	}
	return uint64(highest)<<32 | uint64(len(rows))
}

// distinctVictims returns the nodes, and one row of each job that is preempted on them.
func distinctVictims(c *cycle.Cycle, best []bag) (nodes, victims []uint32) {
	seen := map[uint64]bool{}
	for _, b := range best {
		nodes = append(nodes, b.node)
		for _, row := range b.rows {
			if id := c.Running.Job[row]; !seen[id] {
				seen[id] = true
				victims = append(victims, row)
			}
		}
	}
	return nodes, victims
}

// bag is a node and who makes way there.
type bag struct {
	node uint32
	rows []uint32
}

const (
	anyNumber = int(^uint(0) >> 1)

	// exactly is up to how many victims on a node all choices are tried. Beyond it, those that help most are taken.
	exactly = 3
)

// hunt looks for victims of one job on one node after another.
type hunt struct {
	c     *cycle.Cycle
	job   uint32
	alone bool
	peers []bool // by row: the possible victims; nil: those of a lower tier or QOS

	lack  []uint64 // of each amount, what is missing
	soon  []uint64
	rows  []uint32 // that may make way, lowest priority first
	given []uint64 // by row and amount
}

// on returns the cheapest rows to preempt on a node, at most so many, and false if they would not be enough.
func (h *hunt) on(n uint32, most int) (victims []uint32, enough bool) {
	victims, enough = h.upTo(n, most, math.MaxUint32)
	if len(victims) == 0 || !enough || len(h.c.Running.Cost) == 0 {
		return victims, enough
	}
	var costs []uint32
	for _, row := range h.c.On(n) {
		costs = append(costs, h.c.Running.Cost[row])
	}
	slices.Sort(costs)
	lowest := sort.Search(len(costs)-1, func(i int) bool {
		_, suffice := h.upTo(n, most, costs[i])
		return suffice
	})
	return h.upTo(n, most, costs[lowest])
}

// upTo returns the fewest rows to preempt on a node, among those up to a cost.
func (h *hunt) upTo(n uint32, most int, cost uint32) (victims []uint32, enough bool) {
	h.lack, h.soon = h.c.Asked(h.job, n, h.lack[:0]), h.c.Soon(n, h.soon[:0])
	gpus, demand := h.c.GPUs(n), h.c.Jobs.Demand[h.job]
	lacking := h.alone || gpus.Concerns(demand)
	for i, free := range h.soon {
		h.lack[i] -= min(h.lack[i], free)
		lacking = lacking || h.lack[i] > 0
	}
	if !lacking {
		return nil, true
	}
	h.rows = h.rows[:0]
	for _, row := range h.c.On(n) {
		if h.c.PreemptionCost(row) > cost {
			continue
		}
		if h.peers == nil && h.c.MayPreempt(h.job, row) || h.peers != nil && h.peers[row] && h.c.MayPreemptPeer(h.job, row) {
			h.rows = append(h.rows, row)
		}
	}
	if h.alone {
		return h.all(n, most)
	}
	slices.SortFunc(h.rows, func(a, b uint32) int {
		running := &h.c.Running
		if byCost := cmp.Compare(h.c.PreemptionCost(a), h.c.PreemptionCost(b)); byCost != 0 {
			return byCost
		}
		if running.Priority[a] != running.Priority[b] {
			return int(int64(running.Priority[a]) - int64(running.Priority[b]))
		}
		return int(int64(running.Job[b]) - int64(running.Job[a])) // the youngest first
	})
	if !gpus.Concerns(demand) {
		return h.fewest(most)
	}
	if victims, enough = gpuVictims(gpus, demand, h.rows); !enough || len(victims) > most {
		return nil, false
	}
	for _, row := range victims {
		h.given = h.c.Given(row, h.given[:0])
		h.lack, _ = h.without(0, h.lack)
	}
	if slices.Max(h.lack) == 0 {
		return victims, true
	}
	h.rows = slices.DeleteFunc(h.rows, func(row uint32) bool { return slices.Contains(victims, row) })
	more, enough := h.fewest(most - len(victims))
	return append(victims, more...), enough
}

// fewest returns at most so many of the rows that give what is lacking.
func (h *hunt) fewest(most int) (victims []uint32, enough bool) {
	h.given = h.given[:0]
	for _, row := range h.rows {
		h.given = h.c.Given(row, h.given)
	}
	for count := 1; count <= min(exactly, most, len(h.rows)); count++ {
		if chosen := h.choose(0, count, h.lack); chosen != nil {
			return chosen, true
		}
	}
	return h.largest(most)
}

// all returns everything on a node that is not ending, for a job that wants it for itself.
func (h *hunt) all(n uint32, most int) ([]uint32, bool) {
	for _, row := range h.c.On(n) {
		if h.c.Running.Ending[row] == 0 && !slices.Contains(h.rows, row) {
			return nil, false
		}
	}
	for _, row := range h.rows {
		h.given = h.c.Given(row, h.given[:0])
		h.lack, _ = h.without(0, h.lack)
	}
	// The set of a job that takes unequal shares also has nodes that are too small for an even one.
	return slices.Clone(h.rows), len(h.rows) <= most && slices.Max(h.lack) == 0
}

// choose returns the first count rows from one on that give what is lacking, or nil.
func (h *hunt) choose(from, count int, lack []uint64) []uint32 {
	for i := from; i+count <= len(h.rows); i++ {
		left, done := h.without(i, lack)
		if done {
			return []uint32{h.rows[i]}
		}
		if count > 1 {
			if more := h.choose(i+1, count-1, left); more != nil {
				return append(more, h.rows[i])
			}
		}
	}
	return nil
}

// without returns what is still lacking when a row has made way, and whether that is nothing.
func (h *hunt) without(i int, lack []uint64) (left []uint64, done bool) {
	left, done = make([]uint64, len(lack)), true
	for k, amount := range lack {
		left[k] = amount - min(amount, h.given[i*len(lack)+k])
		done = done && left[k] == 0
	}
	return left, done
}

// largest takes the row that gives most of what is lacking, again and again.
func (h *hunt) largest(most int) (victims []uint32, enough bool) {
	taken, lack := make([]bool, len(h.rows)), slices.Clone(h.lack)
	for len(victims) < most {
		best, share := -1, 0.0
		for i := range h.rows {
			helps := 0.0
			for k, amount := range lack {
				if amount > 0 && !taken[i] {
					helps += float64(min(amount, h.given[i*len(lack)+k])) / float64(amount)
				}
			}
			if helps > share {
				best, share = i, helps
			}
		}
		if best < 0 {
			return nil, false
		}
		taken[best] = true
		victims = append(victims, h.rows[best])
		left, done := h.without(best, lack)
		if done {
			return victims, true
		}
		lack = left
	}
	return nil, false
}
