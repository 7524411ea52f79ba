package scontrol

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// topologyLine is a switch, a base block or a group of base blocks.
type topologyLine struct {
	name  string
	nodes []string // sorted
	text  string
}

// topologyQuery is the arguments of "show topology".
type topologyQuery struct {
	word        string // the name of a topology, of a switch or block, or else a host list
	unit, nodes string
}

func parseTopologyQuery(args []string) (q topologyQuery, _ error) {
	for _, arg := range args {
		switch key, value, assigned := strings.Cut(arg, "="); {
		case !assigned:
			q.word = strings.TrimPrefix(q.word+","+arg, ",")
		case slurmcli.Abbreviates(key, "nodes") || slurmcli.Abbreviates(key, "nodename"):
			q.nodes = value
		case slices.ContainsFunc([]string{"switchname", "blockname", "unit"}, func(name string) bool { return slurmcli.Abbreviates(key, name) }):
			q.unit = value
		default:
			return q, usagef("Unknown argument %.80q: give a topology's name, node=LIST, switch=NAME or block=NAME", key)
		}
	}
	return q, nil
}

// showTopology prints the switches or blocks of a topology: all, a named one, or those that hold all named nodes.
func showTopology(s *session, args []string) error {
	q, err := parseTopologyQuery(args)
	if err != nil {
		return err
	}
	return s.connect(func(from *client.Client, _ string) error {
		inUse, err := from.Topologies(s.ctx(), false)
		if err != nil {
			return err
		}
		for _, warning := range inUse.Warnings {
			fmt.Fprintln(s.App.ErrWriter, "scontrol: warning: "+warning)
		}
		chosen := slices.IndexFunc(inUse.All, func(t core.Topology) bool { return t.Name == q.word })
		if chosen >= 0 {
			q.word = ""
		}
		network, err := inUse.All[max(chosen, 0)].Resolve()
		if err != nil {
			return err
		}
		return s.writeTopology(network, q)
	})
}

// writeTopology exits 0 also if nothing matches, as Slurm does.
func (s *session) writeTopology(network *core.Network, q topologyQuery) error {
	lines, kind := switchLines(network), "switch"
	if len(network.Blocks) > 0 {
		lines, kind = blockLines(network), "block"
	}
	if len(lines) == 0 {
		fmt.Fprintln(s.App.ErrWriter, "scontrol: error: No topology information available")
		return nil
	}
	if slices.ContainsFunc(lines, func(l topologyLine) bool { return l.name == q.word }) {
		q.unit = q.word
	} else {
		q.nodes = cmp.Or(q.word, q.nodes)
	}
	named, invalid := core.ExpandHosts(q.nodes)
	lines = slices.DeleteFunc(lines, func(l topologyLine) bool {
		outside := func(node string) bool {
			_, found := slices.BinarySearch(l.nodes, node)
			return !found
		}
		otherUnit := q.unit != "" && l.name != q.unit
		lacksNodes := q.nodes != "" && (invalid != nil || slices.ContainsFunc(named, outside))
		return otherUnit || lacksNodes
	})
	if len(lines) == 0 {
		fmt.Fprintf(s.App.ErrWriter, "scontrol: error: Topology information contains no %s or node named %s\n", kind, cmp.Or(q.unit, q.nodes))
	}
	for _, line := range lines {
		if err := s.printf("%s\n", line.text); err != nil {
			return err
		}
	}
	return nil
}

func switchLines(network *core.Network) (lines []topologyLine) {
	for i, defined := range network.Switches {
		nodes := network.NodesBelow(i)
		r := record{{
			"SwitchName", defined.Name, "Level", network.Units[i].Level, "LinkSpeed", max(defined.LinkSpeed, 1),
			"Nodes", ifSet(core.FoldHosts(nodes)), "Switches", ifSet(defined.Switches),
		}}
		lines = append(lines, topologyLine{name: defined.Name, nodes: nodes, text: r.format(" ")})
	}
	return lines
}

// blockLines returns the base blocks and then the larger ones, by size. Slurm numbers those by their first base block.
func blockLines(network *core.Network) (lines []topologyLine) {
	base, widths := blockWidths(network)
	line := func(key string, index int, units []core.Unit, width int) topologyLine {
		var names, nodes []string
		for _, unit := range units {
			names, nodes = append(names, unit.Name), append(nodes, unit.Nodes...)
		}
		slices.Sort(nodes)
		name := core.FoldHostsInOrder(names)
		r := record{{key, name, "BlockIndex", index, "Nodes", ifSet(core.FoldHosts(nodes)), "BlockSize", base * width}}
		return topologyLine{name: name, nodes: nodes, text: r.format(" ")}
	}
	larger, index := make([][]topologyLine, len(widths)), len(network.Units)
	for first := range network.Units {
		lines = append(lines, line("BlockName", first, network.Units[first:first+1], 1))
		rest := network.Units[first:]
		for level := 1; level < len(widths); level++ {
			if width := widths[level]; first%width == 0 && len(rest) > widths[level-1] {
				larger[level] = append(larger[level], line("AggregatedBlock", index, rest[:min(width, len(rest))], width))
				index++
			}
		}
	}
	return append(lines, slices.Concat(larger...)...)
}

// blockWidths returns the nodes of a base block, and the base blocks in a block of each size.
func blockWidths(network *core.Network) (base int, widths []int) {
	if len(network.BlockSizes) == 0 {
		for width := 1; width < 2*len(network.Units); width *= 2 {
			widths = append(widths, width)
		}
		return len(network.Units[0].Nodes), widths
	}
	for _, size := range network.BlockSizes {
		widths = append(widths, int(size/network.BlockSizes[0]))
	}
	return int(network.BlockSizes[0]), widths
}
