package core

import (
	"cmp"
	"slices"
	"strings"
)

// The bounds of a topology, which are those that the policy topology can read.
const (
	maxTopologyNames = 1 << 18
	maxTopologyDepth = 16
)

// Network is a Topology with its lists expanded. It must not be changed.
type Network struct {
	*Topology
	Units []Unit // its switches or base blocks, in the order of their definition

	unitNamed map[string]int
	leavesOf  map[string][]int // by node, ascending
	height    int              // the highest Level
}

// Unit is a switch or a base block. Units refer to each other by their index in Network.Units.
type Unit struct {
	Name     string
	Level    int      // 0 for a leaf switch or a base block, and otherwise one more than its highest child's
	Nodes    []string // that it connects itself
	Children []int
	Parents  []int
}

// topologyProblem is an error with the path of its block in the topology.
type topologyProblem struct {
	at  string
	err error
}

// Resolve expands a topology, or returns an Invalid error for its first problem.
func (t *Topology) Resolve() (*Network, error) {
	n, problem := t.resolve()
	if problem != nil {
		return nil, Refuse(Invalid, "in_specification", cmp.Or(problem.at, "topology"), problem.err)
	}
	return n, nil
}

func (t *Topology) resolve() (*Network, *topologyProblem) {
	if len(t.Switches) > 0 && len(t.Blocks)+len(t.BlockSizes) > 0 {
		return nil, &topologyProblem{err: Refuse(Invalid, "topology_kinds_mixed")}
	}
	if err := validateBlockSizes(t.BlockSizes); err != nil {
		return nil, &topologyProblem{at: "block_sizes", err: err}
	}
	n := &Network{Topology: t, unitNamed: map[string]int{}, leavesOf: map[string][]int{}}
	budget := maxTopologyNames
	for _, block := range t.Blocks {
		if err := n.addUnit(block.Name, block.Nodes, &budget); err != nil {
			return nil, &topologyProblem{at: "block." + block.Name, err: err}
		}
	}
	for _, s := range t.Switches {
		if err := n.addUnit(s.Name, s.Nodes, &budget); err != nil {
			return nil, &topologyProblem{at: "switch." + s.Name, err: err}
		}
	}
	for i, s := range t.Switches {
		if err := n.link(i, s.Switches, &budget); err != nil {
			return nil, &topologyProblem{at: "switch." + s.Name, err: err}
		}
	}
	for i, s := range t.Switches {
		if !n.findLevel(i, 0) || n.Units[i].Level > maxTopologyDepth {
			return nil, &topologyProblem{at: "switch." + s.Name, err: Refuse(Invalid, "topology_cycle", maxTopologyDepth)}
		}
		n.height = max(n.height, n.Units[i].Level)
	}
	return n, nil
}

// expandUnitList expands a list that may be empty, and takes its length from the names that a topology may still have.
func expandUnitList(list string, validate func(string) error, budget *int) ([]string, error) {
	if list == "" {
		return nil, nil
	}
	names, err := expandList(list, validate)
	if *budget -= len(names); err == nil && *budget < 0 {
		err = Refuse(Invalid, "topology_too_large", maxTopologyNames)
	}
	return names, err
}

func (n *Network) addUnit(name, list string, budget *int) error {
	if err := ValidateUnitName(name); err != nil {
		return err
	}
	if _, repeated := n.unitNamed[name]; repeated {
		return Refuse(Invalid, "spec_block_duplicate")
	}
	nodes, err := expandUnitList(list, ValidateNodeName, budget)
	if err != nil {
		return err
	}
	for _, node := range nodes {
		if others := n.leavesOf[node]; len(others) > 0 && len(n.Blocks) > 0 {
			return Refuse(Invalid, "topology_node_in_two_blocks", node, n.Units[others[0]].Name)
		}
		n.leavesOf[node] = append(n.leavesOf[node], len(n.Units))
	}
	n.unitNamed[name] = len(n.Units)
	n.Units = append(n.Units, Unit{Name: name, Nodes: nodes})
	return nil
}

func (n *Network) link(parent int, list string, budget *int) error {
	children, err := expandUnitList(list, ValidateUnitName, budget)
	if err != nil {
		return err
	}
	if len(children) > 0 && len(n.Units[parent].Nodes) > 0 {
		return Refuse(Invalid, "topology_switch_mixed")
	}
	for _, name := range children {
		child, known := n.unitNamed[name]
		if !known {
			return Refuse(Invalid, "spec_reference_unknown", "switch", name)
		}
		n.Units[parent].Children = append(n.Units[parent].Children, child)
		n.Units[child].Parents = append(n.Units[child].Parents, parent)
	}
	return nil
}

// findLevel sets the levels of a switch and of those below it. It returns false if they are too deep, as in a cycle.
func (n *Network) findLevel(unit, depth int) bool {
	if n.Units[unit].Level > 0 {
		return true
	}
	level := 0
	for _, child := range n.Units[unit].Children {
		if depth == maxTopologyDepth || !n.findLevel(child, depth+1) {
			return false
		}
		level = max(level, n.Units[child].Level+1)
	}
	n.Units[unit].Level = level
	return true
}

// Unit returns the index of the switch or block of a name, or -1.
func (n *Network) Unit(name string) int {
	if unit, known := n.unitNamed[name]; known {
		return unit
	}
	return -1
}

// Leaf returns the index of a node's first leaf switch or its base block, or -1.
func (n *Network) Leaf(node string) int {
	if leaves := n.leavesOf[node]; len(leaves) > 0 {
		return leaves[0]
	}
	return -1
}

// reach returns the units from which a walk starts and all that it reaches, ascending.
func (n *Network) reach(from []int, next func(*Unit) []int) []int {
	found, seen := slices.Clone(from), map[int]bool{}
	for i := 0; i < len(found); i++ {
		for _, unit := range next(&n.Units[found[i]]) {
			if !seen[unit] {
				seen[unit] = true
				found = append(found, unit)
			}
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// NodesBelow returns the nodes of a unit and of all below it, each once.
func (n *Network) NodesBelow(unit int) (nodes []string) {
	for _, below := range n.reach([]int{unit}, func(u *Unit) []int { return u.Children }) {
		nodes = append(nodes, n.Units[below].Nodes...)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// Path returns the names from a top switch down to a unit, along the first parent of each.
func (n *Network) Path(unit int) []string {
	path := []string{n.Units[unit].Name}
	for len(n.Units[unit].Parents) > 0 {
		unit = n.Units[unit].Parents[0]
		path = append(path, n.Units[unit].Name)
	}
	slices.Reverse(path)
	return path
}

// Address returns a node's SLURM_TOPOLOGY_ADDR, such as top.s1.n1, and its SLURM_TOPOLOGY_ADDR_PATTERN. As in Slurm, a
// tree gives a part for every level, which lists the node's switches there and may be empty.
func (n *Network) Address(node string) (address, pattern string) {
	switch leaf := n.Leaf(node); {
	case len(n.Blocks) > 0 && leaf >= 0:
		return n.Units[leaf].Name + "." + node, "block.node"
	case len(n.Switches) == 0:
		return node, "node"
	}
	levels := make([][]string, n.height+1)
	for _, unit := range n.reach(n.leavesOf[node], func(u *Unit) []int { return u.Parents }) {
		level := n.Units[unit].Level
		levels[level] = append(levels[level], n.Units[unit].Name)
	}
	for _, names := range slices.Backward(levels) {
		address += FoldHostsInOrder(names) + "."
	}
	return address + node, strings.Repeat("switch.", len(levels)) + "node"
}
