package eligible

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core/cluster"
)

// onSharedNodes serves a request that has reached a limit on nodes. It is offered the nodes that already count, and as
// many others as the limit leaves: those with room first. The result is the same request if these are too few.
func (a *Assessor) onSharedNodes(r Request) Request {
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
	for _, take := range r.Takes {
		if inUse := a.Limits.nodesInUse()[take.Count]; take.Measure == cluster.Nodes {
			left, others := take.Most-min(take.Most, uint64(len(inUse))), uint64(0)
			if left < take.Amount {
				rows = slices.DeleteFunc(rows, func(row int) bool {
					if inUse[a.Nodes.List[row].Name] {
						return false
					}
					others++
					return others > left
				})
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
	r.Set, r.Size, r.Takes, r.atNodeLimit = a.Match.Sets.AddRows(rows), uint32(len(rows)), takes, true
	r.Count, r.reached = a.Limits.room(takes)
	return r
}

// atNodeLimit reports whether a limit on nodes is the first that leaves a request no room.
func (a *Assessor) atNodeLimit(r *Request) bool {
	return r.reached != nil && r.reached.Measure == cluster.Nodes && !a.RoundUp
}
