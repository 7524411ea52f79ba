package cluster

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Scope returns a function that reports whether a health check with a valid routine applies to a node. A nil node
// matches only a check without a scope.
func (r *Rules) Scope(routine core.Routine) func(*core.Node) bool {
	if routine.Partitions == "" && routine.Select == "" {
		return func(*core.Node) bool { return true }
	}
	selected := newPartition(&core.Partition{Select: routine.Select}, hostSets{})
	partitions, _ := r.scopePartitions(routine) // see ValidateScope
	return func(node *core.Node) bool {
		has := func(p *Partition) bool { return r.Has(p, node) }
		return node != nil && has(selected) && (routine.Partitions == "" || slices.ContainsFunc(partitions, has))
	}
}

// ValidateScope returns an Invalid error if a health check's routine names an unknown partition.
func (r *Rules) ValidateScope(check string, routine core.Routine) error {
	if _, err := r.scopePartitions(routine); err != nil {
		return core.Refuse(core.Invalid, "check_scope_invalid", check, err)
	}
	return nil
}

func (r *Rules) scopePartitions(routine core.Routine) (partitions []*Partition, _ error) {
	if routine.Partitions == "" {
		return nil, nil
	}
	for name := range strings.SplitSeq(routine.Partitions, ",") {
		p, err := r.Partition(strings.TrimSpace(name))
		if err != nil {
			return nil, err
		}
		partitions = append(partitions, p)
	}
	return partitions, nil
}
