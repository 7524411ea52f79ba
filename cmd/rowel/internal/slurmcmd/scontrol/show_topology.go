package scontrol

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// topologyFeed is the data feed that the topology policy reads by default.
const topologyFeed = "topology"

// group is a switch or a block.
type group struct {
	name     string
	block    bool
	nodes    []string
	children []string
	level    int
}

// showTopology prints the switches or blocks of the feed: all, a named one, or those that hold all named nodes.
func showTopology(s *session, args []string) error {
	return s.connect(func(from *client.Client, _ string) error {
		feed, err := from.Feed(s.ctx(), topologyFeed, false)
		if core.KindOf(err) == core.NotFound {
			fmt.Fprintln(s.App.ErrWriter, "scontrol: error: No topology information available")
			return nil
		}
		if err != nil {
			return err
		}
		groups, err := parseTopology(feed.Content)
		if err != nil {
			return core.Errorf(core.Invalid, "data feed %s: %w", topologyFeed, err)
		}
		list := identifiers(args)
		named, _ := core.ExpandHosts(list) // a switch's name need not be a valid host list
		for i, g := range groups {
			outside := func(node string) bool { return !slices.Contains(g.nodes, node) }
			if list != "" && list != g.name && (named == nil || slices.ContainsFunc(named, outside)) {
				continue
			}
			r := record{{
				"SwitchName", g.name, "Level", g.level, "LinkSpeed", 1, "Nodes", core.FoldHosts(g.nodes),
				"Switches", ifSet(core.FoldHosts(g.children)),
			}}
			if g.block {
				r = record{{"BlockName", g.name, "BlockIndex", i, "Nodes", core.FoldHosts(g.nodes)}}
			}
			if err := s.printf("%s\n", r.format(" ")); err != nil {
				return err
			}
		}
		return nil
	})
}

// parseTopology reads a topology.conf, or JSON that maps host lists to paths such as "row1/rack1".
func parseTopology(content []byte) ([]*group, error) {
	var groups []*group
	byName := map[string]*group{}
	named := func(name string) *group {
		if byName[name] == nil {
			byName[name] = &group{name: name}
			groups = append(groups, byName[name])
		}
		return byName[name]
	}
	var paths map[string]string
	if json.Unmarshal(content, &paths) == nil {
		content = nil
	}
	for _, list := range slices.Sorted(maps.Keys(paths)) {
		nodes, err := core.ExpandHosts(list)
		if err != nil {
			return nil, err
		}
		g := named(paths[list])
		g.nodes = append(g.nodes, nodes...)
		for at := strings.LastIndex(g.name, "/"); at > 0; at = strings.LastIndex(g.name, "/") {
			child := g.name
			g = named(child[:at])
			g.children = append(g.children, child)
		}
	}
	for line := range strings.Lines(strings.NewReplacer("\\\r\n", "", "\\\n", "").Replace(string(content))) {
		line, _, _ = strings.Cut(line, "#")
		g := &group{}
		for pair := range strings.FieldsSeq(line) {
			key, value, _ := strings.Cut(strings.ReplaceAll(pair, `"`, ""), "=")
			var err error
			switch key = strings.ToLower(key); key {
			case "switchname", "blockname":
				g = named(value)
				g.block = key == "blockname"
			case "nodes":
				g.nodes, err = core.ExpandHosts(value)
			case "switches":
				g.children, err = core.ExpandHosts(value)
			}
			if err != nil {
				return nil, fmt.Errorf("%.80q: %w", pair, err)
			}
		}
	}
	done := map[*group]bool{}
	for _, g := range groups {
		g.inherit(byName, done)
	}
	return groups, nil
}

// inherit gives a switch its level and the nodes below it. done also ends cycles.
func (g *group) inherit(byName map[string]*group, done map[*group]bool) {
	if done[g] {
		return
	}
	done[g] = true
	for _, name := range g.children {
		if child := byName[name]; child != nil {
			child.inherit(byName, done)
			g.level, g.nodes = max(g.level, child.level+1), append(g.nodes, child.nodes...)
		}
	}
	slices.Sort(g.nodes)
	g.nodes = slices.Compact(g.nodes)
}
