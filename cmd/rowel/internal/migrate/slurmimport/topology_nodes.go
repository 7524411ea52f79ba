package slurmimport

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// placement collects the places that NodeName lines give their nodes in one topology. A generated file has a line for
// each node, so the host lists are written once, at the end.
type placement struct {
	core.Topology
	units  map[string]int // the index of each switch or block
	leaves map[string]bool
	leafOf map[string]string // by node
	keys   []*setting
}

// placeNodes adds the nodes that have the key Topology to their switches or blocks. It does so once.
func (im *importer) placeNodes() {
	if im.topologyKeys.arePlaced {
		return
	}
	im.topologyKeys.arePlaced = true
	placements := map[*core.Topology]*placement{}
	for _, key := range im.topologyKeys.nodes {
		for _, item := range split(key.at.Value) {
			names := strings.Split(item, ":")
			t := im.topologyNamed(names[0])
			if t == nil || len(names) < 2 {
				im.note(Unsupported, key.at, "%s is left out: expected TOPOLOGY:UNIT, with a topology that has switches or blocks", item)
				continue
			}
			if placements[t] == nil {
				placements[t] = newPlacement(*t)
			}
			if err := placements[t].add(names[1:], key); err != nil {
				im.note(Unsupported, key.at, "%s is left out: %v", item, err)
			}
		}
	}
	for t, p := range placements {
		p.moveNodes()
		if _, err := p.Resolve(); err != nil {
			im.noteAll(Unsupported, p.keys, "the places in the topology %s are left out: %v", t.Name, err)
			continue
		}
		*t = p.Topology
	}
}

func newPlacement(t core.Topology) *placement {
	t.Switches, t.Blocks = slices.Clone(t.Switches), slices.Clone(t.Blocks)
	p := &placement{Topology: t, units: map[string]int{}, leaves: map[string]bool{}, leafOf: map[string]string{}}
	for i, s := range t.Switches {
		p.units[s.Name], p.leaves[s.Name] = i, s.Nodes != ""
	}
	for i, b := range t.Blocks {
		p.units[b.Name] = i
	}
	return p
}

// add places the nodes of a key in the last unit of a path, and adds the missing units. After an error, nothing has changed.
func (p *placement) add(path []string, key topologyKey) error {
	leaf := path[len(path)-1]
	if len(p.Blocks) > 0 {
		path = []string{leaf}
	}
	if err := p.check(path); err != nil {
		return err
	}
	for i, name := range path {
		if _, exists := p.units[name]; exists {
			continue
		}
		if len(p.Blocks) > 0 {
			p.units[name] = len(p.Blocks)
			p.Blocks = append(p.Blocks, core.Block{Name: name})
			continue
		}
		p.units[name] = len(p.Switches)
		p.Switches = append(p.Switches, core.Switch{Name: name})
		if i > 0 {
			parent := &p.Switches[p.units[path[i-1]]]
			parent.Switches = strings.TrimPrefix(parent.Switches+","+name, ",")
		}
	}
	for _, node := range key.names {
		p.leafOf[node] = leaf
	}
	p.leaves[leaf] = true
	p.keys = append(p.keys, key.at)
	return nil
}

// check refuses a path with an invalid name, or one that would give a switch both nodes and switches.
func (p *placement) check(path []string) error {
	for i, name := range path {
		if err := core.ValidateUnitName(name); err != nil {
			return err
		}
		at, exists := p.units[name]
		addsChildToLeaf := !exists && i > 0 && p.leaves[path[i-1]]
		addsNodesToParent := exists && i == len(path)-1 && len(p.Blocks) == 0 && p.Switches[at].Switches != ""
		if addsChildToLeaf || addsNodesToParent {
			return core.Refuse(core.Invalid, "topology_switch_mixed")
		}
	}
	return nil
}

// moveNodes writes the host lists, with each placed node only in its own unit.
func (p *placement) moveNodes() {
	added := map[string][]string{}
	for node, leaf := range p.leafOf {
		added[leaf] = append(added[leaf], node)
	}
	changed := func(unit, list string) string {
		names, _ := core.ExpandHosts(list) // none if it is empty
		staying := slices.DeleteFunc(names, func(name string) bool { return p.leafOf[name] != "" })
		return core.FoldHosts(append(staying, added[unit]...))
	}
	for i, s := range p.Switches {
		p.Switches[i].Nodes = changed(s.Name, s.Nodes)
	}
	for i, b := range p.Blocks {
		p.Blocks[i].Nodes = changed(b.Name, b.Nodes)
	}
}
