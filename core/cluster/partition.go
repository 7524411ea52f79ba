package cluster

import (
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Partition is a partition with its nodes made out.
type Partition struct {
	*core.Partition
	jobs  core.JobRules // with what it inherits
	hosts map[string]struct{}
	test  core.FeatureTest

	allowedUsers, deniedUsers map[string]struct{}
}

func newPartition(p *core.Partition, sets hostSets) *Partition {
	made := &Partition{Partition: p, hosts: sets.of(p.Nodes), allowedUsers: setOf(p.Allow.Users), deniedUsers: setOf(p.Deny.Users)}
	if constraint, err := core.ParseConstraint(p.Select); err == nil && len(constraint.Options) > 0 { // as Check found it
		made.test = constraint.Options[0]
	}
	return made
}

// hostSets expands each distinct host list once.
type hostSets map[string]map[string]struct{}

// of returns the names in a host list that is valid or empty. The set is shared.
func (sets hostSets) of(list string) map[string]struct{} {
	if sets[list] == nil && list != "" {
		hosts, _ := core.ExpandHosts(list)
		sets[list] = setOf(hosts)
	}
	return sets[list]
}

func setOf(names []string) map[string]struct{} {
	set := make(map[string]struct{}, len(names))
	for _, name := range names {
		set[name] = struct{}{}
	}
	return set
}

// nodeSettings is what a specification says of one node.
type nodeSettings struct {
	features []string
	weight   uint32
	cloud    bool
	declared bool // as a cloud or a static node
}

func standings(list []core.NodeSpec) map[string]*nodeSettings {
	nodes := map[string]*nodeSettings{}
	for i := range list {
		hosts, _ := core.ExpandHosts(list[i].Nodes)
		for _, host := range hosts {
			s := nodes[host]
			if s == nil {
				s = &nodeSettings{}
				nodes[host] = s
			}
			s.features = append(s.features, list[i].Features...)
			s.cloud = s.cloud || list[i].Cloud != (core.CloudNode{})
			s.declared = s.declared || list[i].Size() != (core.CloudNode{})
			if list[i].Weight > 0 {
				s.weight = list[i].Weight
			}
		}
	}
	return nodes
}

// IsCloud reports whether the specification declares a node as a cloud node.
func (r *Rules) IsCloud(name string) bool { return r.nodes[name] != nil && r.nodes[name].cloud }

// IsDeclared reports whether the specification declares a node, as a cloud or a static one.
func (r *Rules) IsDeclared(name string) bool { return r.nodes[name] != nil && r.nodes[name].declared }

// Excludes reports whether the specification allows only other nodes.
func (r *Rules) Excludes(name string) bool { return r.Spec().OnlyDeclaredNodes && !r.IsDeclared(name) }

// Has reports whether a node belongs to a partition.
func (r *Rules) Has(p *Partition, node *core.Node) bool {
	if p.Nodes == "" && p.Select == "" {
		return true
	}
	if _, named := p.hosts[node.Name]; named {
		return true
	}
	return p.Select != "" && p.test.Match(r.Features(node))
}

// Covers reports whether the definitions of two partitions show that the first has all nodes of the second.
func (r *Rules) Covers(outer, inner string) bool {
	p, q := r.partitions[outer], r.partitions[inner]
	return p != nil && q != nil && (p.Nodes == "" && p.Select == "" || p.Nodes == q.Nodes && p.Select == q.Select)
}

// Features returns what jobs can ask for of a node with a constraint: its agent's labels,
// each as NAME=VALUE or, without a value, NAME, and what the specification adds.
func (r *Rules) Features(node *core.Node) []string {
	features := make([]string, 0, len(node.Labels)+4)
	for _, name := range slices.Sorted(maps.Keys(node.Labels)) {
		if value := node.Labels[name]; value != "" {
			name += "=" + value
		}
		features = append(features, name)
	}
	if s := r.nodes[node.Name]; s != nil {
		features = append(features, s.features...)
	}
	return features
}

// Weight returns a node's weight, at least 1: of equally good nodes the lightest is used
// first.
func (r *Rules) Weight(node string) uint32 {
	if s := r.nodes[node]; s != nil && s.weight > 0 {
		return s.weight
	}
	return 1
}

// PartitionsOf returns the names of the partitions that have a node.
func (r *Rules) PartitionsOf(node *core.Node) (names []string) {
	for i := range r.spec.Partitions {
		if name := r.spec.Partitions[i].Name; r.Has(r.partitions[name], node) {
			names = append(names, name)
		}
	}
	return names
}
