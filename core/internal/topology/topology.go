// Package topology decides which topology each partition has. Policies, rules, commands and agents all read that one.
//
// The specification defines topologies, and a node's own place overrides its lists. Without any, the default one comes from
// the data feed "topology" or from node labels. Nothing here is replicated, and Apply reads none of it.
package topology

import (
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// View is the part of state.View that a topology can come from.
type View interface {
	Rules() *cluster.Rules
	Nodes() iter.Seq[*core.Node]
	Feeds() iter.Seq[*core.Feed]
	ActiveSlots(core.PluginKind) []*core.PluginSlot
	Plugin(core.PluginRef) *core.Plugin
	TopologyMemo(derive func() any) any
}

// Set is the topologies in use. It never changes. A nil Set has only a flat one.
type Set struct {
	Warnings []string // about sources that are invalid or have no effect

	all        []*InUse // the default is first
	partitions map[string]use
	feeds      []*core.Feed // see PluginFeeds
}

// InUse is one topology, with the nodes' own places.
type InUse struct {
	*core.Network
	source
}

// use is the topology of one partition.
type use struct {
	*InUse
	policy policySettings
}

// Of returns the topologies of a state. It is cheap unless they may have changed.
func Of(view View) *Set {
	return view.TopologyMemo(func() any { return resolve(view) }).(*Set)
}

// Default returns the topology of the partitions that have no other.
func (s *Set) Default() *core.Network {
	if s == nil {
		return &core.Network{Topology: &core.Topology{}}
	}
	return s.all[0].Network
}

// Partition returns the topology of a partition.
func (s *Set) Partition(name string) *core.Network {
	if s == nil || s.partitions[name].InUse == nil {
		return s.Default()
	}
	return s.partitions[name].Network
}

// Spec returns a specification that has only the topologies, and the names and topologies of the partitions.
func (s *Set) Spec(rules *cluster.Rules) *core.ClusterSpec {
	spec := &core.ClusterSpec{}
	for _, t := range s.all {
		spec.Topologies = append(spec.Topologies, *t.Topology)
	}
	for _, p := range rules.Spec().Partitions {
		spec.Partitions = append(spec.Partitions, core.Partition{Name: p.Name, Topology: s.Partition(p.Name).Name})
	}
	return spec
}

// named returns the topology of a name, or nil.
func (s *Set) named(name string) *InUse {
	if at := slices.IndexFunc(s.all, func(t *InUse) bool { return t.Name == name }); at >= 0 {
		return s.all[at]
	}
	return nil
}

// resolve derives the set from a state.
func resolve(view View) *Set {
	r := newResolver(view)
	spec, policies := view.Rules().Spec(), readPolicies(view)
	r.add(r.sourceOf(policies[""], nil))
	for i := range spec.Partitions {
		p := &spec.Partitions[i]
		policy, own := policies[p.Name]
		if !own {
			policy = policies[""]
		}
		r.set.partitions[p.Name] = use{InUse: r.add(r.sourceOf(policy, p)), policy: policy}
	}
	for i := range spec.Topologies {
		if t := &spec.Topologies[i]; !t.Default {
			r.add(source{definition: t})
		}
	}
	r.warnOfIgnoredTopologies()
	r.set.feeds = r.set.pluginFeeds(r.stored, spec)
	return r.set
}
