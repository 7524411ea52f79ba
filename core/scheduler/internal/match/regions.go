package match

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// region identifies the nodes that a job's partition, the reservations and its constraints allow, whatever their size.
type region struct {
	partition *cluster.Partition
	ground    cluster.Ground
	key       constraintKey
}

// resolvedRegion is a region with its nodes.
type resolvedRegion struct {
	region
	constraint *constraint
	members    inventory.Set // of the partition
	nodes      inventory.Set
}

// regions numbers and resolves regions.
type regions struct {
	nodes       *inventory.Table
	rules       *cluster.Rules
	constraints constraints
	numbers     map[region]uint32
	all         []resolvedRegion
	last        uint32 // consecutive jobs are often alike

	// Partition membership is slow to evaluate, and changes only with the rules or a registration, so it survives reset.
	members       map[*cluster.Partition]inventory.Set
	registrations []registration
}

type registration struct {
	node string
	at   time.Time
}

func (r *regions) reset(nodes *inventory.Table, rules *cluster.Rules) {
	same := r.rules == rules && slices.EqualFunc(r.registrations, nodes.List, func(old registration, n *core.Node) bool {
		return old.at.Equal(n.RegisteredAt) && old.node == n.Name
	})
	r.nodes, r.rules, r.numbers, r.all, r.last = nodes, rules, map[region]uint32{}, nil, 0
	r.constraints = constraints{nodes: nodes, lookup: rules.Features, known: map[constraintKey]*constraint{}}
	if same {
		return
	}
	r.members, r.registrations = map[*cluster.Partition]inventory.Set{}, r.registrations[:0]
	for _, n := range nodes.List {
		r.registrations = append(r.registrations, registration{n.Name, n.RegisteredAt})
	}
}

func (r *regions) find(of region) uint32 {
	if len(r.all) > 0 && r.all[r.last].region == of {
		return r.last
	}
	number, known := r.numbers[of]
	if !known {
		number = uint32(len(r.all))
		r.numbers[of], r.all = number, append(r.all, r.resolve(of))
	}
	r.last = number
	return number
}

func (r *regions) resolve(of region) resolvedRegion {
	members := r.members[of.partition]
	if members == nil {
		members = r.where(func(row int) bool { return r.rules.Has(of.partition, r.nodes.List[row]) })
		r.members[of.partition] = members
	}
	resolved := resolvedRegion{of, r.constraints.parse(of.key), members, members}
	if of.ground != (cluster.Ground{}) || resolved.constraint != nil {
		resolved.nodes = r.where(func(row int) bool { return r.excludedBy(&resolved, row) == noRule })
	}
	return resolved
}

func (r *regions) where(has func(row int) bool) inventory.Set {
	set := r.nodes.NewSet()
	for row := range r.nodes.List {
		if has(row) {
			set.Insert(row)
		}
	}
	return set
}

// excludedBy returns the first rule that keeps a node out of a region.
func (r *regions) excludedBy(in *resolvedRegion, row int) rule {
	switch {
	case !in.members.Has(row):
		return byPartition
	case !r.constraints.allows(in.constraint, row):
		return byConstraint
	case !r.rules.Open(in.ground, r.nodes.List[row].Name):
		return byReservation
	}
	return noRule
}

// leaves reports whether reserved parts leave a job on a ground enough of an idle node.
func (r *regions) leaves(ground cluster.Ground, node *core.Node, need core.Resources) bool {
	return !ground.Partial() || r.rules.Leaves(ground, node, need, nil, time.Time{})
}

// String names the region in a pending reason.
func (r region) String() string {
	if r.partition.Nodes == "" && r.partition.Select == "" {
		return "the cluster" + r.key.String()
	}
	return "partition " + r.partition.Name + r.key.String()
}
