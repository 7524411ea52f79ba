package simulation

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// removedNode is a node on which jobs ran, and which the cluster no longer has.
type removedNode struct {
	name       string
	capacity   core.Resources
	partitions []string // that its jobs ran in
}

// nodeUse is what the record shows of a removed node.
type nodeUse struct {
	changes    []nodeChange
	partitions map[string]bool
}

type nodeChange struct {
	at     time.Time
	share  core.Resources
	starts bool
}

// RestoreNodes gives all later replays the nodes that the record has and the cluster lacks, and returns them. It does
// nothing if the record has none of the cluster's names.
//
// A node gets the size of the smallest present one that holds what its jobs held. It is drained after its last job, unless
// present nodes could not take its jobs.
func (w *Workload) RestoreNodes(nodes []Nodes, present []Identity) (restored []Nodes) {
	uses, shared := w.useOfUnknownNodes(present)
	if len(shared) == 0 {
		return nil
	}
	for _, name := range slices.SortedFunc(maps.Keys(uses), core.CompareHosts) {
		peak, last := uses[name].peak()
		node := removedNode{name: name, partitions: slices.Sorted(maps.Keys(uses[name].partitions))}
		capacity, replaceable := smallestHolding(nodes, peak)
		node.capacity = capacity
		if replaceable && !slices.ContainsFunc(node.partitions, func(p string) bool { return !shared[p] }) {
			w.Outages = append(slices.Clip(w.Outages), core.Outage{Node: name, Start: last})
		}
		w.removed = append(w.removed, node)
		restored = append(restored, Nodes{Count: 1, Capacity: capacity})
	}
	return restored
}

// useOfUnknownNodes also returns the partitions whose jobs have run on present nodes.
func (w *Workload) useOfUnknownNodes(present []Identity) (uses map[string]*nodeUse, shared map[string]bool) {
	known := map[string]bool{}
	for _, node := range present {
		known[node.Name] = true
	}
	uses, shared = map[string]*nodeUse{}, map[string]bool{}
	for part, run := range w.executions() {
		names, _ := core.ExpandHosts(run.Nodes) // an invalid list names no node
		for _, name := range names {
			if known[name] {
				shared[run.Partition] = true
				continue
			}
			if run.Started.IsZero() || core.ValidateNodeName(name) != nil {
				continue
			}
			if uses[name] == nil {
				uses[name] = &nodeUse{partitions: map[string]bool{}}
			}
			share := part.Spec.PerNode(uint32(len(names)))
			share.CPUs = max(share.CPUs, uint32(run.CPUs)/uint32(len(names)))
			uses[name].add(run, share)
		}
	}
	return uses, shared
}

func (u *nodeUse) add(run *Execution, share core.Resources) {
	u.partitions[run.Partition] = true
	u.changes = append(u.changes,
		nodeChange{at: run.Started, share: share, starts: true},
		nodeChange{at: run.Started.Add(max(run.Time, time.Millisecond)), share: share})
}

// peak returns the most of each resource that jobs held at once, and when the last one ended.
func (u *nodeUse) peak() (most core.Resources, last time.Time) {
	slices.SortStableFunc(u.changes, func(a, b nodeChange) int { return a.at.Compare(b.at) })
	var held core.Resources
	for i, change := range u.changes {
		if change.starts {
			held = held.Plus(change.share)
		} else {
			held = held.Minus(change.share)
		}
		if i+1 == len(u.changes) || u.changes[i+1].at.After(change.at) {
			most = most.Plus(held.Minus(most))
		}
	}
	return most, u.changes[len(u.changes)-1].at
}

// smallestHolding returns the smallest capacity that holds some resources. If there is none, it returns the resources, with
// at least the memory of the largest node: jobs with the default memory have requested none.
func smallestHolding(nodes []Nodes, need core.Resources) (capacity core.Resources, found bool) {
	var holding []core.Resources
	capacity = need
	for _, group := range nodes {
		capacity.MemoryMiB = max(capacity.MemoryMiB, group.Capacity.MemoryMiB)
		if need.FitsIn(group.Capacity) {
			holding = append(holding, group.Capacity)
		}
	}
	if len(holding) == 0 {
		return capacity, false
	}
	return slices.MinFunc(holding, func(a, b core.Resources) int {
		return cmp.Or(
			cmp.Compare(a.Gres.Count(core.GresGPU), b.Gres.Count(core.GresGPU)),
			cmp.Compare(a.CPUs, b.CPUs), cmp.Compare(a.MemoryMiB, b.MemoryMiB),
		)
	}), true
}

// addRemovedNodes adds to the simulation's nodes the removed ones that they lack.
func (s *simulation) addRemovedNodes() {
	c := &s.config
	for _, node := range s.workload.removed {
		if !slices.ContainsFunc(c.Identities, func(known Identity) bool { return known.Name == node.name }) {
			c.Nodes = append(slices.Clip(c.Nodes), Nodes{Count: 1, Capacity: node.capacity})
			c.Identities = append(slices.Clip(c.Identities), Identity{Name: node.name})
		}
	}
}

// listRemovedNodes adds the removed nodes to those of their partitions that do not have all nodes.
func (w *Workload) listRemovedNodes(spec *core.ClusterSpec) {
	for i := range spec.Partitions {
		p := &spec.Partitions[i]
		var added []string
		for _, node := range w.removed {
			if slices.Contains(node.partitions, p.Name) || (p.Default && slices.Contains(node.partitions, "")) {
				added = append(added, node.name)
			}
		}
		if len(added) > 0 && p.Nodes+p.Select != "" {
			listed, _ := core.ExpandHosts(p.Nodes) // the specification is valid
			all := slices.SortedFunc(slices.Values(append(listed, added...)), core.CompareHosts)
			p.Nodes = core.FoldHosts(slices.Compact(all))
		}
	}
}
