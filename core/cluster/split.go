package cluster

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"github.com/rowelhq/rowel/core"
)

// Split is the choice that a request leaves to placement: the node count, and each node's part of two totals.
//
// Its Tasks count groups. A group is one task or, with --ntasks-per-gpu, one GPU with its tasks.
type Split struct {
	Spec               *core.JobSpec
	MinNodes, MaxNodes uint32
	Tasks, MaxTasks    uint32 // in all, and on one node
	Gres               uint32 // the count of Spec.SharedGres, unless it goes with the tasks
}

// SplitOf returns a request's choice, and false if it takes only even shares.
func SplitOf(job *core.JobSpec) (Split, bool) {
	on := job.On()
	if job.MostNodes() == 1 || on.EvenShares {
		return Split{}, false
	}
	s := Split{Spec: job, MinNodes: job.Nodes, Tasks: job.Tasks, Gres: job.SharedGres().Count}
	if on.GresPerJob != "" && (s.Gres == 0 || on.GresPerTask != "") {
		return Split{}, false
	}
	if (on.GresPerJob != "" || on.GresPerTask != "") && job.Gres.Count("gpu") > 0 {
		return Split{}, false
	}
	s.MaxNodes = min(job.MostNodes(), cmp.Or(s.Gres, s.Tasks))
	if job.TasksPerGres() > 0 {
		s.Tasks, s.Gres = s.Gres, 0
	}
	if s.MaxTasks = s.Tasks; on.TasksPerNode > 0 {
		s.MaxTasks = (s.Tasks + s.MinNodes - 1) / s.MinNodes
	}
	if on.TasksPerNode > 1 {
		s.MaxNodes = min(s.MaxNodes, s.MinNodes)
	}
	fixed := func(total uint32) bool { return total <= s.MinNodes }
	even := s.MinNodes == s.MaxNodes && (fixed(s.Tasks) || s.Tasks == s.MaxTasks*s.MinNodes) && fixed(s.Gres)
	return s, s.MaxNodes >= max(s.MinNodes, 2) && !even
}

// Share converts a part of the split's totals to the job's share.
func (s *Split) Share(tasks, gres uint32) core.Share {
	if each := s.Spec.TasksPerGres(); each > 0 {
		return core.Share{Tasks: tasks * each, Gres: tasks}
	}
	return core.Share{Tasks: tasks, Gres: gres}
}

// Part is the inverse of Share.
func (s *Split) Part(share core.Share) (tasks, gres uint32) {
	if s.Spec.TasksPerGres() > 0 {
		return share.Gres, 0
	}
	return share.Tasks, share.Gres
}

// Least returns the resources of the smallest share.
func (s *Split) Least() core.Resources { return s.Spec.Need(s.Share(1, min(s.Gres, 1))) }

// Allows reports whether shares, one for each node, are exactly the request.
func (s *Split) Allows(shares []core.Share) bool {
	var allTasks, allGres uint64
	for _, share := range shares {
		tasks, gres := s.Part(share)
		if tasks == 0 || tasks > s.MaxTasks || gres == 0 && s.Gres > 0 || s.Share(tasks, gres) != share {
			return false
		}
		allTasks, allGres = allTasks+uint64(tasks), allGres+uint64(gres)
	}
	nodes := uint64(len(shares))
	return nodes >= uint64(s.MinNodes) && nodes <= uint64(s.MaxNodes) &&
		allTasks == max(uint64(s.Tasks), nodes) && allGres == uint64(s.Gres)
}

// Room is what a node offers to a split: its free resources, and the threads per core by which it is charged.
type Room struct {
	Free    core.Resources
	Threads uint32
}

// FewestNodes returns how many of the rooms hold the request, taking the largest first, or 0 if they cannot.
func (s *Split) FewestNodes(rooms iter.Seq[Room]) uint32 {
	type offer struct{ tasks, gres, nodes uint32 }
	var offers []offer
	known := map[Room]int{}
	for room := range rooms {
		at, seen := known[room]
		if !seen {
			at, known[room] = len(offers), len(offers)
			tasks, gres := s.Capacity(room)
			offers = append(offers, offer{tasks: tasks, gres: gres})
		}
		offers[at].nodes++
	}
	for _, order := range []func(a, b offer) int{
		func(a, b offer) int { return cmp.Or(cmp.Compare(b.gres, a.gres), cmp.Compare(b.tasks, a.tasks)) },
		func(a, b offer) int { return cmp.Or(cmp.Compare(b.tasks, a.tasks), cmp.Compare(b.gres, a.gres)) },
	} {
		slices.SortFunc(offers, order)
		tasks, gres, nodes := s.Tasks, s.Gres, uint32(0)
		for _, o := range offers {
			for ; o.nodes > 0 && o.tasks > 0 && nodes < s.MaxNodes; o.nodes-- {
				tasks, gres, nodes = tasks-min(tasks, o.tasks), gres-min(gres, o.gres), nodes+1
				if tasks+gres == 0 && nodes >= s.MinNodes {
					return nodes
				}
			}
		}
	}
	return 0
}

// Capacity returns the most of each total that fits in a room.
func (s *Split) Capacity(room Room) (tasks, gres uint32) {
	exceeds := func(tasks, gres uint32) bool {
		return !s.Spec.Charged(s.Spec.Need(s.Share(tasks, gres)), room.Threads).FitsIn(room.Free)
	}
	tasks = uint32(sort.Search(int(s.MaxTasks), func(i int) bool { return exceeds(uint32(i)+1, min(s.Gres, 1)) }))
	gres = uint32(sort.Search(int(s.Gres), func(i int) bool { return exceeds(1, uint32(i)+1) }))
	return tasks, gres
}
