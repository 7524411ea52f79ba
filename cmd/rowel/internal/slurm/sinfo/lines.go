package sinfo

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

// Line is a group of nodes that are equal in the displayed fields.
type Line struct {
	partition *core.Partition // the first, if the format does not tell partitions apart
	nodes     []*node         // empty: no node of the partition was selected
}

// first returns the node that stands for the line.
func (l *Line) first() *node {
	if len(l.nodes) == 0 {
		return &node{Node: &core.Node{}}
	}
	return l.nodes[0]
}

func names(nodes []*node) []string {
	return view.List(nodes, func(n *node) string { return n.Name })
}

// request is the parsed command line.
type request struct {
	values *values
	fields []Field
	shown  []*Field
	nodes  []string // nil: all
	states []stateTest
	order  func(a, b *Line) int
	sortBy []string
}

func parseRequest(c *cli.Context, now time.Time) (*request, error) {
	r := &request{values: &values{now: now}}
	r.fields = r.values.fields()
	layout, err := parseLayout(c, r.fields, nil)
	if err != nil {
		return nil, err
	}
	r.shown = layout.Fields()
	if c.IsSet("nodes") {
		if r.nodes, err = core.ExpandHosts(c.String("nodes")); err != nil {
			return nil, command.UsageErrorf("%s: --nodes: %w", command.Name(c), err)
		}
	}
	for _, text := range c.StringSlice("states") {
		test, err := parseStateTest(text)
		if err != nil {
			return nil, command.UsageErrorf("%s: error: Bad state string: %w", command.Name(c), err)
		}
		r.states = append(r.states, test)
	}
	keys := "#P,-t"
	if c.Bool("Node") {
		keys = "N"
	}
	if r.order, err = parseOrder(r.fields, cmp.Or(c.String("sort"), keys)); err != nil {
		return nil, command.UsageErrorf("%s: --sort: %w", command.Name(c), err)
	}
	r.sortBy = command.SplitList(strings.NewReplacer("+", "", "-", "").Replace(c.String("sort")))
	return r, nil
}

// parseOrder reads --sort. "#" selects the configured order of partitions, and means nothing before another field.
func parseOrder(fields []Field, keys string) (func(a, b *Line) int, error) {
	configured := Field{Name: "#P", Compare: func(a, b *Line) int { return slurmfmt.ComparePartitions(a.partition, b.partition) }}
	list := strings.Split(keys, ",")
	for i, key := range list {
		if name := strings.TrimLeft(key, "+-"); name == "#P" || name == "#R" {
			list[i] = strings.Replace(key, name, configured.Name, 1)
		} else {
			list[i] = strings.ReplaceAll(key, "#", "")
		}
	}
	return columns.ParseOrder(append(slices.Clip(fields), configured), strings.Join(list, ","))
}

// uses reports whether any of the named fields is displayed or given to --sort.
func (r *request) uses(names ...string) bool {
	return r.shows(names...) || slices.ContainsFunc(r.fields, func(f Field) bool {
		return slices.Contains(names, f.Name) && slices.Contains(r.sortBy, f.Letter)
	})
}

func (r *request) shows(names ...string) bool {
	return slices.ContainsFunc(r.shown, func(f *Field) bool { return slices.Contains(names, f.Name) })
}

// lines returns the selected nodes, grouped and sorted.
func (r *request) lines(c *cli.Context, s *site) []*Line {
	var lines []*Line
	selects, partitions := r.selection(c, s), c.StringSlice("partition")
	withEmpty := r.shows("Partition", "PartitionName") && !c.Bool("Node") && !c.Bool("list-reasons")
	listed := slurmfmt.ListedPartitions(s.spec)
	for i := range listed {
		p, before := &listed[i], len(lines)
		if len(partitions) > 0 && !slices.Contains(partitions, p.Name) {
			continue
		}
		for _, n := range s.members(p) {
			if selects(n) {
				lines = append(lines, &Line{p, []*node{n}})
			}
		}
		if len(lines) == before && withEmpty {
			lines = append(lines, &Line{partition: p})
		}
	}
	if !c.Bool("Node") {
		lines = merge(lines, r.keyFields(c.Bool("exact"), !slurmcli.WantsDocument(c)))
	}
	slices.SortStableFunc(lines, r.order)
	return lines
}

func (r *request) selection(c *cli.Context, s *site) func(*node) bool {
	named := map[string]bool{}
	for _, name := range r.nodes {
		named[name] = true
	}
	dead, responding, unavailable := c.Bool("dead"), c.Bool("responding"), c.Bool("list-reasons")
	return func(n *node) bool {
		switch {
		case r.nodes != nil && !named[n.Name], dead && !slurmfmt.NotResponding(n.Node), responding && slurmfmt.NotResponding(n.Node):
			return false
		case unavailable && !slurmfmt.OutOfService(n.Node):
			return false
		}
		return len(r.states) == 0 ||
			slices.ContainsFunc(r.states, func(holds stateTest) bool { return holds(n.state) })
	}
}

// keyFields returns the displayed fields in which the nodes of a line must be equal.
func (r *request) keyFields(exact, mergesSizes bool) []*Field {
	groupings := map[string]grouping{}
	for _, d := range r.values.definitions() {
		groupings[d.name] = d.grouping
	}
	return slices.DeleteFunc(slices.Clone(r.shown), func(f *Field) bool {
		g := groupings[f.Name]
		isMerged := g == sampled || (g == sized && mergesSizes)
		return g == combined || (!exact && isMerged)
	})
}

// merge joins lines of at most one node each that are equal in the fields. A node counts once in a line, however many
// partitions it is in.
func merge(lines []*Line, fields []*Field) []*Line {
	var merged []*Line
	byKey := map[string]*Line{}
	for _, l := range lines {
		var key strings.Builder
		for _, f := range fields {
			key.WriteString(f.Value(l) + "\x00")
		}
		if known := byKey[key.String()]; known != nil {
			known.nodes = append(known.nodes, l.nodes...)
			continue
		}
		byKey[key.String()] = l
		merged = append(merged, l)
	}
	for _, l := range merged {
		slices.SortFunc(l.nodes, func(a, b *node) int { return a.rank - b.rank })
		l.nodes = slices.Compact(l.nodes)
	}
	return merged
}
