package topology

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	part "github.com/rowelhq/rowel/sdk/parts/topology"
)

// Parse converts a topology.conf or a JSON node map to a topology without a name. It leaves out the names that no node
// can have.
func Parse(text string) (t core.Topology, _ error) {
	d, err := part.Describe(text)
	if err != nil {
		return t, core.Refuse(core.Invalid, "topology_feed_invalid", err.Error())
	}
	t.Switches = switchesOfPaths(d.Paths)
	for _, unit := range d.Units {
		if d.Blocks {
			t.Blocks = append(t.Blocks, core.Block{Name: unitName(unit.Name), Nodes: nodeList(unit.Nodes)})
			continue
		}
		speed, _ := strconv.ParseUint(unit.LinkSpeed, 10, 32) // it is only shown
		t.Switches = append(t.Switches, core.Switch{
			Name: unitName(unit.Name), Nodes: nodeList(unit.Nodes), Switches: unitList(unit.Switches), LinkSpeed: uint32(speed),
		})
	}
	for _, size := range d.BlockSizes {
		t.BlockSizes = append(t.BlockSizes, uint32(min(size, 1<<31)))
	}
	return t, nil
}

func nodeList(names []string) string {
	return core.FoldHosts(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return core.ValidateNodeName(name) != nil }))
}

func unitName(name string) string {
	return strings.Map(func(r rune) rune {
		if core.IsInvalidInUnitName(r) {
			return '_'
		}
		return r
	}, name)
}

func unitList(names []string) string {
	valid := make([]string, len(names))
	for i, name := range names {
		valid[i] = unitName(name)
	}
	return core.FoldHosts(valid)
}

// rootSwitch joins the outermost switches of paths, which a policy takes as connected.
const rootSwitch = "/"

// switchesOfPaths returns a switch for each path and each beginning of one, named as in "row1/rack1".
func switchesOfPaths(paths []part.Path) (switches []core.Switch) {
	var order []string
	nodes, children := map[string][]string{}, map[string][]string{}
	known := map[string]bool{}
	for _, path := range paths {
		parent := rootSwitch
		for i := range path.Names {
			name := unitName(strings.Join(path.Names[:i+1], "/"))
			if name == "" { // nodes may lack their outer labels
				name = "_"
			}
			if !known[name] {
				known[name], order = true, append(order, name)
				children[parent] = append(children[parent], name)
			}
			parent = name
		}
		nodes[parent] = append(nodes[parent], path.Nodes...)
	}
	if len(children[rootSwitch]) > 1 {
		order = append(order, rootSwitch)
	}
	for _, name := range order {
		switches = append(switches, core.Switch{Name: name, Nodes: nodeList(nodes[name]), Switches: unitList(children[name])})
	}
	return switches
}

// Conf writes a topology as a topology.conf. It leaves out the switches without any node, which older policies refuse.
func Conf(n *core.Network) []byte {
	var text []byte
	for _, block := range n.Blocks {
		text = fmt.Appendf(text, "BlockName=%s", block.Name)
		if block.Nodes != "" {
			text = fmt.Appendf(text, " Nodes=%s", block.Nodes)
		}
		text = append(text, '\n')
	}
	if len(n.Blocks) > 0 && len(n.BlockSizes) > 0 {
		sizes := strings.Fields(strings.Trim(fmt.Sprint(n.BlockSizes), "[]"))
		text = fmt.Appendf(text, "BlockSizes=%s\n", strings.Join(sizes, ","))
	}
	populated := populatedSwitches(n)
	for i, s := range n.Switches {
		var children []string
		for _, child := range n.Units[i].Children {
			if populated[child] {
				children = append(children, n.Units[child].Name)
			}
		}
		if s.Nodes != "" {
			text = fmt.Appendf(text, "SwitchName=%s Nodes=%s\n", s.Name, s.Nodes)
		} else if len(children) > 0 {
			text = fmt.Appendf(text, "SwitchName=%s Switches=%s\n", s.Name, core.FoldHostsInOrder(children))
		}
	}
	return text
}

// populatedSwitches reports for each unit whether a node is connected to it or below it.
func populatedSwitches(n *core.Network) []bool {
	populated := make([]bool, len(n.Units))
	var mark func(unit int)
	mark = func(unit int) {
		if !populated[unit] {
			populated[unit] = true
			for _, parent := range n.Units[unit].Parents {
				mark(parent)
			}
		}
	}
	for i := range n.Units {
		if len(n.Units[i].Nodes) > 0 {
			mark(i)
		}
	}
	return populated
}
