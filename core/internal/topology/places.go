package topology

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// place is a node's unit in one topology.
type place struct {
	topology string
	path     []string // the last is the leaf switch or the block
}

// placedNode is a node with places of its own. It is in no other topology.
type placedNode struct {
	name   string
	places []place
}

// parsePlaces reads core.NodeNotes.Topology.
func parsePlaces(text string) (places []place, _ error) {
	if text == "" || text == core.NoTopology {
		return nil, nil
	}
	for item := range strings.SplitSeq(text, ",") {
		names := strings.Split(item, ":")
		invalid := func(name string) bool { return core.ValidateUnitName(name) != nil }
		repeated := slices.ContainsFunc(places, func(p place) bool { return p.topology == names[0] })
		if len(names) < 2 || slices.ContainsFunc(names, invalid) || repeated {
			return nil, core.Refuse(core.Invalid, "node_topology_invalid", text)
		}
		places = append(places, place{topology: names[0], path: names[1:]})
	}
	return places, nil
}

// draft is a topology that is being changed.
type draft struct {
	name   string
	blocks bool
	units  []*draftUnit
	named  map[string]*draftUnit
}

type draftUnit struct {
	name            string
	nodes, children []string
}

// newDraft copies a network, without some nodes.
func newDraft(n *core.Network, leaves func(node string) bool) *draft {
	d := &draft{name: n.Name, blocks: len(n.Blocks) > 0, named: map[string]*draftUnit{}}
	for _, unit := range n.Units {
		added := d.add(unit.Name)
		added.nodes = slices.DeleteFunc(slices.Clone(unit.Nodes), leaves)
		for _, child := range unit.Children {
			added.children = append(added.children, n.Units[child].Name)
		}
	}
	return d
}

func (d *draft) add(name string) *draftUnit {
	unit := &draftUnit{name: name}
	d.units, d.named[name] = append(d.units, unit), unit
	return unit
}

// leaf returns the last unit of a path, and adds the switches that are missing. After an error it has added none.
func (d *draft) leaf(path []string) (*draftUnit, error) {
	last := len(path) - 1 // of the units that exist
	for last >= 0 && d.named[path[last]] == nil {
		last--
	}
	if d.named[path[0]] == nil || (d.blocks && len(path) > 1) {
		return nil, core.Refuse(core.Invalid, "topology_unit_not_found", d.name, strings.Join(path, ":"), d.name)
	}
	unit, missing := d.named[path[last]], path[last+1:]
	switch {
	case len(missing) == 0 && len(unit.children) > 0:
		return nil, core.Refuse(core.Invalid, "topology_unit_not_leaf", unit.name, d.name)
	case len(missing) > 0 && len(unit.nodes) > 0:
		return nil, core.Refuse(core.Invalid, "topology_unit_has_nodes", unit.name, d.name)
	case len(slices.Compact(slices.Sorted(slices.Values(missing)))) < len(missing):
		return nil, core.Refuse(core.Invalid, "node_topology_invalid", strings.Join(path, ":"))
	}
	for _, name := range missing {
		unit.children = append(unit.children, name)
		unit = d.add(name)
	}
	return unit, nil
}

// resolve returns the draft with the other keys of the topology from which it was made.
func (d *draft) resolve(from *core.Network) (*core.Network, error) {
	t := *from.Topology
	t.Switches, t.Blocks = nil, nil
	for i, unit := range d.units {
		if d.blocks {
			t.Blocks = append(t.Blocks, core.Block{Name: unit.name, Nodes: core.FoldHosts(unit.nodes)})
			continue
		}
		s := core.Switch{Name: unit.name, Nodes: core.FoldHosts(unit.nodes), Switches: core.FoldHosts(unit.children)}
		if i < len(from.Switches) {
			s.LinkSpeed = from.Switches[i].LinkSpeed
		}
		t.Switches = append(t.Switches, s)
	}
	return t.Resolve()
}

// withPlaces moves the nodes that have places of their own. One whose unit the topology has lost stays outside it.
func (r *resolver) withPlaces(n *core.Network) *core.Network {
	placed := map[string]bool{}
	for _, node := range r.places {
		placed[node.name] = true
	}
	d := newDraft(n, func(node string) bool { return placed[node] })
	var lost []string
	for _, node := range r.places {
		at := slices.IndexFunc(node.places, func(p place) bool { return p.topology == n.Name })
		if at < 0 {
			continue
		}
		if leaf, err := d.leaf(node.places[at].path); err == nil {
			leaf.nodes = append(leaf.nodes, node.name)
		} else {
			lost = append(lost, node.name)
		}
	}
	if len(lost) > 0 {
		r.warn(`topology %s no longer has the switch or block of %.200s: set it again with "scontrol update NodeName=NAME Topology=..."`,
			n.Name, core.FoldHosts(lost))
	}
	moved, err := d.resolve(n)
	if err != nil {
		r.warn("topology %s ignores the places of nodes: %v", n.Name, err)
		return n
	}
	return moved
}

// CheckPlaces validates a value of core.NodeNotes.Topology for some nodes, and returns the text to store. That names a switch
// which only other nodes have added with all above it, so that it lasts when they leave.
func (s *Set) CheckPlaces(text string, nodes []string) (string, error) {
	places, err := parsePlaces(text)
	if err != nil || len(places) == 0 {
		return text, err
	}
	items := make([]string, len(places))
	for i, p := range places {
		t := s.named(p.topology)
		if t == nil {
			return "", core.Refuse(core.NotFound, "topology_not_found", p.topology, s.names())
		}
		path, err := t.checkPath(p.path, nodes)
		if err != nil {
			return "", err
		}
		items[i] = p.topology + ":" + strings.Join(path, ":")
	}
	return strings.Join(items, ","), nil
}

func (t *InUse) checkPath(path, nodes []string) ([]string, error) {
	if t.fixedBy != "" {
		return nil, core.Refuse(core.Conflict, "topology_fixed", t.Name, t.fixedBy)
	}
	moving := map[string]bool{}
	for _, node := range nodes {
		moving[node] = true
	}
	d := newDraft(t.Network, func(node string) bool { return moving[node] })
	if _, err := d.leaf(path); err != nil {
		return nil, err
	}
	if _, err := d.resolve(t.Network); err != nil {
		return nil, err
	}
	defined := len(t.definition.Switches) + len(t.definition.Blocks)
	for last := len(path) - 1; ; last-- {
		switch unit := t.Unit(path[last]); {
		case unit >= defined:
			return slices.Concat(t.Path(unit), path[last+1:]), nil
		case unit >= 0:
			return path, nil
		}
	}
}

func (s *Set) names() string {
	var names []string
	for _, t := range s.all {
		names = append(names, t.Name)
	}
	return strings.Join(names, ", ")
}
