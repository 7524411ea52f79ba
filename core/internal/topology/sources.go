package topology

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	part "github.com/rowelhq/rowel/sdk/parts/topology"
)

// source says where a topology comes from.
type source struct {
	definition *core.Topology // without the nodes' own places
	feed       string         // the data feed that has its switches or blocks; empty: none

	// fixedBy names the labels from which a policy reads it itself, so that no node can be moved in it.
	fixedBy string

	moved bool // the nodes' own places have changed it
}

// resolver builds a Set.
type resolver struct {
	view   View
	set    *Set
	stored map[string]*core.Feed
	places []placedNode
	read   map[string]source // the sources outside the specification, by their description
}

func newResolver(view View) *resolver {
	r := &resolver{
		view: view, set: &Set{partitions: map[string]use{}}, stored: map[string]*core.Feed{}, read: map[string]source{},
	}
	for feed := range view.Feeds() {
		r.stored[feed.Name] = feed
	}
	for node := range view.Nodes() {
		if places, err := parsePlaces(node.Notes.Topology); err == nil && node.Notes.Topology != "" {
			r.places = append(r.places, placedNode{name: node.Name, places: places})
		}
	}
	return r
}

func (r *resolver) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(r.set.Warnings, text) {
		r.set.Warnings = append(r.set.Warnings, text)
	}
}

// sourceOf returns the topology by which a policy places the jobs of a partition, or with nil those of a partition that
// names none. The order is that in which the policy looks for it.
func (r *resolver) sourceOf(policy policySettings, partition *core.Partition) source {
	spec := r.view.Rules().Spec()
	defined := spec.TopologyOf("")
	switch {
	case partition != nil && partition.Topology != "" && partition.Topology != defined.Name:
		return source{definition: spec.TopologyOf(partition.Name)}
	case defined != nil && !defined.IsFlat():
		return source{definition: defined}
	}
	if s, valid := r.fromFeed(defined); valid {
		return s
	}
	return r.fromLabels(policy, defined)
}

// once returns the source of a description. It builds it at the first call.
func (r *resolver) once(description string, build func() source) source {
	s, known := r.read[description]
	if !known {
		s = build()
		r.read[description] = s
	}
	return s
}

// fromFeed reads the feed of the default topology. It fills in the specification's, if that is given.
func (r *resolver) fromFeed(defined *core.Topology) (_ source, valid bool) {
	const name = part.Feed
	s := r.once("feed "+name, func() source {
		if r.stored[name] == nil {
			return source{}
		}
		t, err := Parse(string(inputfile.Decode(r.stored[name].Content)))
		if err != nil {
			r.warn("the data feed %s is not in use: %v", name, err)
			return source{}
		}
		t.Name = name
		if defined != nil {
			t.Name, t.RankNodes = defined.Name, defined.RankNodes
		}
		return source{definition: &t, feed: name}
	})
	return s, s.definition != nil
}

// fromLabels is the last resort. It is flat unless the policy reads labels and nodes have them.
func (r *resolver) fromLabels(policy policySettings, defined *core.Topology) source {
	flat := r.once("flat", func() source { return source{definition: cmp.Or(defined, &core.Topology{})} })
	if !policy.reads {
		return flat
	}
	where := fmt.Sprintf("the node labels %q", policy.labels())
	return r.once(where, func() source {
		var paths []part.Path
		for node := range r.view.Nodes() {
			path := part.Path{Nodes: []string{node.Name}}
			for _, key := range policy.labels() {
				path.Names = append(path.Names, node.Labels[key])
			}
			if path.Names[len(path.Names)-1] != "" {
				paths = append(paths, path)
			}
		}
		if len(paths) == 0 {
			return flat
		}
		t := core.Topology{Name: cmp.Or(policy.partition, flat.definition.Name), RankNodes: flat.definition.RankNodes}
		t.Switches = switchesOfPaths(paths)
		return source{definition: &t, fixedBy: where}
	})
}

// add returns the topology of a source. The first that it adds is the default.
func (r *resolver) add(s source) *InUse {
	if at := slices.IndexFunc(r.set.all, func(t *InUse) bool { return t.definition == s.definition }); at >= 0 {
		return r.set.all[at]
	}
	t := *s.definition
	t.Default = len(r.set.all) == 0
	if t.Default && !r.isDefined(t.Name) {
		t.Name = core.DefaultTopology
	}
	for t.Name = cmp.Or(t.Name, "cluster"); r.set.named(t.Name) != nil; {
		t.Name += "_"
	}
	network, err := t.Resolve()
	if err == nil && s.fixedBy == "" && len(r.places) > 0 && !t.IsFlat() {
		network, s.moved = r.withPlaces(network), true
	}
	if err != nil { // the specification's are valid, but a policy accepts some texts that those could not be
		r.warn("commands and jobs do not see topology %s: %v", t.Name, err)
		network, _ = (&core.Topology{Name: t.Name, Default: t.Default}).Resolve()
	}
	added := &InUse{Network: network, source: s}
	r.set.all = append(r.set.all, added)
	return added
}

func (r *resolver) isDefined(name string) bool {
	return slices.ContainsFunc(r.view.Rules().Spec().Topologies, func(t core.Topology) bool { return t.Name == name })
}

// warnOfIgnoredTopologies names the topologies of partitions that no policy places jobs by.
func (r *resolver) warnOfIgnoredTopologies() {
	spec := r.view.Rules().Spec()
	for _, p := range spec.Partitions {
		defined := spec.TopologyOf(p.Name)
		if defined != nil && !defined.IsFlat() && r.set.partitions[p.Name].policy.name == "" {
			r.warn(`the default policy does not place jobs by topology %s: run "rowel plugin activate topology"`, defined.Name)
		}
	}
}
