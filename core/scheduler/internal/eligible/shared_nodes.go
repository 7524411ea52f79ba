package eligible

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// onSharedNodes serves a request that has reached a limit on nodes. It is offered the nodes that already count, and as
// many others as the limit leaves: those with room first. The result is the same request if these are too few.
// For a component, spent is not nil, and has the new nodes of the job's earlier components.
func (a *Assessor) onSharedNodes(r Request, spent map[cluster.Count]uint64) Request {
	a.volatile = true
	least, need := r.Allocation(), r.Need
	if r.Split != nil {
		least, need = r.Split.Least, r.Split.Least
	}
	rows := slices.DeleteFunc(slices.Collect(a.Match.Sets.Nodes(r.Set).All()), func(row int) bool {
		return !least.FitsIn(a.Nodes.List[row].Capacity)
	})
	slices.SortStableFunc(rows, func(x, y int) int {
		return cmp.Or(cmp.Compare(a.Nodes.AvailableAt(x, need, r.Whole), a.Nodes.AvailableAt(y, need, r.Whole)),
			cmp.Compare(a.Nodes.Free[y].CPUs, a.Nodes.Free[x].CPUs))
	})
	var takes []cluster.Take
	narrowed := r.Narrowed
	for _, take := range r.Takes {
		if inUse := a.Limits.nodesInUse()[take.Count]; take.Measure == cluster.Nodes {
			left := take.Most - min(take.Most, uint64(len(inUse))+spent[take.Count])
			others := uint64(0)
			if left < take.Amount || spent != nil {
				left = min(left, take.Amount)
				rows = slices.DeleteFunc(rows, func(row int) bool {
					if inUse[a.Nodes.List[row].Name] {
						return false
					}
					others++
					return others > left
				})
				if others > left && left < take.Amount {
					narrowed = new(take.Verdict())
				}
				take.Amount = min(left, others)
			}
		}
		if take.Amount > 0 {
			takes = append(takes, take)
		}
	}
	if len(rows) < int(r.Nodes) {
		return r
	}
	shape := r.Shape
	shape.Set = a.Match.Sets.AddRows(rows)
	shape.Size = uint32(len(rows))
	if r.Split != nil && !a.Match.SplitFitsAt(shape, inventory.Never) { // they hold some shares, but not all
		return r
	}
	r.Shape, r.Takes, r.atNodeLimit = shape, takes, true
	r.Allowed, r.reached = a.Limits.room(takes)
	r.Narrowed = narrowed
	return r
}

// shareNodes applies onSharedNodes to the components of a job that together exceed a limit on nodes. New nodes go first to
// those that have least room on the nodes that already count.
func (q *Queue) shareNodes(components []*Candidate) {
	var inUse map[string]bool
	sum := map[cluster.Count]uint64{}
	for _, c := range components {
		for _, take := range c.Takes {
			sum[take.Count] += take.Amount
			if take.Measure == cluster.Nodes && sum[take.Count] > q.Limits.Usage.Left(take.Limit) {
				inUse = q.Limits.nodesInUse()[take.Count]
			}
		}
	}
	if len(inUse) == 0 {
		return
	}
	room, spent := map[*Candidate]int{}, map[cluster.Count]uint64{}
	for _, c := range components {
		room[c] = -int(c.Nodes)
		for row := range q.Match.Sets.Nodes(c.Set).All() {
			if inUse[q.Nodes.List[row].Name] && q.Nodes.AvailableAt(row, c.Need, c.Whole) == 0 {
				room[c]++
			}
		}
	}
	for _, c := range slices.SortedStableFunc(slices.Values(components), func(a, b *Candidate) int { return room[a] - room[b] }) {
		c.Request = new(q.onSharedNodes(*c.Request, spent))
		c.Count = 1 // CheckComponents gives the reason if it is still at the limit
		for _, take := range c.Takes {
			spent[take.Count] += take.Amount
		}
	}
}

// atNodeLimit reports whether a limit on nodes is the first that leaves a request no room.
func (a *Assessor) atNodeLimit(r *Request) bool {
	return r.reached != nil && r.reached.Measure == cluster.Nodes
}
