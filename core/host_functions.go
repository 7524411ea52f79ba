package core

import (
	"slices"
	"strings"
)

// HostFunctions expands the items of a host list that name nodes by their place or feature, as in Slurm: switch{NAME} and
// block{NAME} are the nodes below a unit, switchwith{NODE} and blockwith{NODE} those of a node's leaf switches or block,
// and feature{NAME} those with a feature. Commands expand them when they read a list, so no stored list has any.
type HostFunctions struct {
	Topology    func() (*Topology, error)           // returns the default one, or nil
	WithFeature func(name string) ([]string, error) // returns node names
}

// HasHostFunctions reports whether a host list needs HostFunctions.Expand.
func HasHostFunctions(list string) bool { return strings.Contains(list, "{") }

// Expand returns the list with node names in place of each function. Its other items stay as they are. A sign before a
// function, as in -switch{s1}, applies to all its nodes, and text after it follows the last. The result may be empty.
func (f HostFunctions) Expand(list string) (string, error) {
	var items []string
	var network *Network
	for _, item := range splitHosts(list) {
		if !HasHostFunctions(item) {
			items = append(items, item)
			continue
		}
		call := strings.TrimLeft(item, "+-")
		sign := item[:len(item)-len(call)]
		function, rest, _ := strings.Cut(call, "{")
		argument, suffix, isClosed := strings.Cut(rest, "}")
		if !isClosed || (suffix != "" && suffix[0] != ':') || HasHostFunctions(rest) {
			return "", Refuse(Invalid, "host_function_invalid", item)
		}
		nodes, err := f.call(function, argument, &network)
		if err != nil {
			return "", err
		}
		if len(nodes) > 0 {
			items = append(items, sign+strings.Join(splitHosts(FoldHosts(nodes)), ","+sign)+suffix)
		}
	}
	return strings.Join(items, ","), nil
}

// call returns the nodes of one function, whose argument may have ranges. It sets network when it first needs that.
func (f HostFunctions) call(function, argument string, network **Network) (nodes []string, err error) {
	if !slices.Contains([]string{"switch", "switchwith", "block", "blockwith", "feature"}, function) || argument == "" {
		return nil, Refuse(Invalid, "host_function_invalid", function+"{"+argument+"}")
	}
	if function != "feature" && *network == nil {
		if *network, err = f.network(); err != nil {
			return nil, err
		}
	}
	names, err := expandList(argument, func(string) error { return nil })
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		var found []string
		if function == "feature" {
			found, err = f.WithFeature(name)
		} else {
			found, err = (*network).nodesOf(name, strings.HasSuffix(function, "with"))
		}
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, found...)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes), nil
}

func (f HostFunctions) network() (*Network, error) {
	topology, err := f.Topology()
	if err != nil {
		return nil, err
	}
	if topology == nil || topology.IsFlat() {
		return nil, Refuse(Invalid, "host_function_without_topology")
	}
	return topology.Resolve()
}

// nodesOf returns the nodes below a unit, or those that share a leaf with a node.
func (n *Network) nodesOf(name string, isNode bool) (nodes []string, _ error) {
	units := n.leavesOf[name]
	if !isNode {
		units = nil
		if unit := n.Unit(name); unit >= 0 {
			units = []int{unit}
		}
	}
	if len(units) == 0 {
		return nil, Refuse(Invalid, "host_function_argument_unknown", name)
	}
	for _, unit := range units {
		nodes = append(nodes, n.NodesBelow(unit)...)
	}
	return nodes, nil
}
