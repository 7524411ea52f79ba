package slurmcmd

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Default formats of sinfo, sinfo -s, -l and -R.
const (
	sinfoFormat        = "%9P %.5a %.10l %.6D %.6t %N"
	sinfoSummaryFormat = "%9P %.5a %.10l %.16F %N"
	sinfoLongFormat    = "%9P %.5a %.10l %.10s %.6D %.11T %N"
	sinfoReasonFormat  = "%20E %9u %19H %N"
)

// nodeGroup is one line of sinfo: the nodes of a partition that agree in the displayed fields.
type nodeGroup struct {
	partition *cluster.Partition
	nodes     []*core.Node // at least one
}

// Sinfo returns the command "rowel sinfo".
func Sinfo() *cli.Command {
	return &cli.Command{
		Name:     "sinfo",
		Category: command.CategorySlurm,
		Usage:    "list partitions and their nodes as Slurm does",
		Description: command.Manual("Lists nodes by partition with sinfo's options, columns and formats; equal ones share a line. docs/slurm.md has the letters.",
			`rowel sinfo -p main -t idle
			rowel sinfo -h -N -o "%N %t %C"`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringSliceFlag{Name: "partition", Aliases: []string{"p"}, Usage: "`NAMES` only these partitions"},
			&cli.StringSliceFlag{Name: "states", Aliases: []string{"t"}, Usage: "`STATES` only nodes in these states"},
			&cli.StringFlag{Name: "nodes", Aliases: []string{"n"}, Usage: "`NODES` only these nodes"},
			&cli.BoolFlag{Name: "Node", Aliases: []string{"N"}, Usage: "a line for each node"},
			&cli.BoolFlag{Name: "summarize", Aliases: []string{"s"}, Usage: "a line for each partition"},
			&cli.BoolFlag{Name: "list-reasons", Aliases: []string{"R"}, Usage: "why nodes are down or drained"},
			&cli.StringFlag{Name: "format", Aliases: []string{"o"}, Usage: "`FORMAT` columns by letters: \"%P %t %N\""},
			&cli.StringFlag{Name: "Format", Aliases: []string{"O"}, Usage: "`LIST` columns by names: nodelist:20,statelong"},
			&cli.BoolFlag{Name: "long", Aliases: []string{"l"}, Usage: "more columns"},
			command.NoHeaderFlag(),
		),
		Before: command.Args(0, 0),
		Action: sinfo,
	}
}

func sinfo(c *cli.Context) error {
	listed, err := core.ExpandHosts(c.String("nodes"))
	if c.IsSet("nodes") && err != nil {
		return command.UsageErrorf("%s: --nodes: %w", command.Name(c), err)
	}
	return slurmcli.WithNodes(c, listed, func(spec *core.ClusterSpec, nodes []*core.Node) error {
		spec.Normalize()
		rules := cluster.New(spec)
		fields := nodeFields(rules)
		layout, err := columns.ParseLetters(fields, sinfoLayout(c, nodes))
		if c.IsSet("Format") {
			layout, err = columns.ParseNames(fields, c.String("Format"), ":")
		}
		if err != nil {
			return command.UsageErrorf("%s: --format: %w", command.Name(c), err)
		}
		var lines []nodeGroup
		for i := range spec.Partitions {
			p, err := rules.Partition(spec.Partitions[i].Name)
			if err != nil {
				return err
			}
			if names := c.StringSlice("partition"); len(names) > 0 && !slices.Contains(names, p.Name) {
				continue
			}
			for _, n := range nodes {
				states := c.StringSlice("states")
				inState := len(states) == 0 || slices.ContainsFunc(states, func(s string) bool { return isNodeState(s, n.State()) })
				if !inState || !rules.Has(p, n) || c.IsSet("nodes") && !slices.Contains(listed, n.Name) || c.Bool("list-reasons") && n.Why() == "" {
					continue
				}
				lines = append(lines, nodeGroup{p, []*core.Node{n}})
			}
		}
		if !c.Bool("Node") {
			lines = groupNodes(lines, layout.Fields())
		}
		return layout.Write(c.App.Writer, lines, !c.Bool("noheader"))
	})
}

func sinfoLayout(c *cli.Context, nodes []*core.Node) string {
	switch {
	case c.IsSet("format"):
		return c.String("format")
	case c.Bool("list-reasons"):
		return sinfoReasonFormat
	case c.Bool("long") && !c.Bool("Node"):
		return sinfoLongFormat
	case c.Bool("summarize"):
		return sinfoSummaryFormat
	case c.Bool("Node"):
		width := len("NODELIST")
		for _, n := range nodes {
			width = max(width, len(n.Name))
		}
		return fmt.Sprintf("%%%dN %%.6D %%.9P %%6t", width)
	}
	return cmp.Or(os.Getenv("SINFO_FORMAT"), sinfoFormat)
}

// groupNodes merges lines that differ only in aggregated fields.
func groupNodes(lines []nodeGroup, fields []*columns.Field[nodeGroup]) []nodeGroup {
	var grouped []nodeGroup
	places := map[string]int{}
	for _, line := range lines {
		key := line.partition.Name
		if !slices.ContainsFunc(fields, func(f *columns.Field[nodeGroup]) bool {
			return f.Letter == "P" || f.Letter == "R" || f.Letter == "a" || f.Letter == "l" || f.Letter == "s"
		}) {
			key = "" // a node counts once however many partitions it is in
		}
		for _, f := range fields {
			if !strings.Contains("NnDCF", f.Letter) {
				key += "\x00" + f.Value(line)
			}
		}
		at, known := places[key]
		switch {
		case !known:
			places[key] = len(grouped)
			grouped = append(grouped, line)
		case !slices.Contains(grouped[at].nodes, line.nodes[0]):
			grouped[at].nodes = append(grouped[at].nodes, line.nodes[0])
		}
	}
	return grouped
}

// nodeFields returns the output fields of sinfo.
func nodeFields(rules *cluster.Rules) []columns.Field[nodeGroup] {
	first := func(format func(*core.Node) string) func(nodeGroup) string {
		return func(g nodeGroup) string { return format(g.nodes[0]) }
	}
	names := func(g nodeGroup) []string {
		var list []string
		for _, n := range g.nodes {
			list = append(list, n.Name)
		}
		return list
	}
	fields := []columns.Field[nodeGroup]{
		{Letter: "P", Name: "Partition", Title: "PARTITION", Value: func(g nodeGroup) string {
			if g.partition.Default {
				return g.partition.Name + "*"
			}
			return g.partition.Name
		}},
		{Letter: "R", Name: "PartitionName", Title: "PARTITION", Value: func(g nodeGroup) string { return g.partition.Name }},
		{Letter: "a", Name: "Available", Title: "AVAIL", Value: func(g nodeGroup) string { return cmp.Or(g.partition.State, core.PartitionUp) }},
		{Letter: "l", Name: "Time", Title: "TIMELIMIT", Value: func(g nodeGroup) string {
			if g.partition.MaxTime == 0 {
				return "infinite"
			}
			return notation.Elapsed(time.Duration(g.partition.MaxTime))
		}},
		{Letter: "X", Name: "Sockets", Title: "SOCKETS", Value: first(func(n *core.Node) string { return fmt.Sprint(n.Sockets()) })},
		{Letter: "Y", Name: "Cores", Title: "CORES", Value: first(func(n *core.Node) string { return fmt.Sprint(n.CoresPerSocket()) })},
		{Letter: "Z", Name: "Threads", Title: "THREADS", Value: first(func(n *core.Node) string { return fmt.Sprint(n.ThreadsPerCore()) })},
		{Letter: "z", Name: "SocketCoreThread", Title: "S:C:T", Value: first(func(n *core.Node) string {
			return fmt.Sprintf("%d:%d:%d", n.Sockets(), n.CoresPerSocket(), n.ThreadsPerCore())
		})},
		{Letter: "D", Name: "Nodes", Title: "NODES", Value: func(g nodeGroup) string { return strconv.Itoa(len(g.nodes)) }},
		{Letter: "t", Name: "StateCompact", Title: "STATE", Value: first(func(n *core.Node) string { return nodeStateCodes[n.State()] })},
		{Letter: "T", Name: "StateLong", Title: "STATE", Value: first(func(n *core.Node) string { return strings.ToLower(string(n.State())) })},
		{Letter: "N", Name: "NodeList", Title: "NODELIST", Value: func(g nodeGroup) string { return core.FoldHosts(names(g)) }},
		{Letter: "n", Name: "NodeHost", Title: "HOSTNAMES", Value: func(g nodeGroup) string { return strings.Join(names(g), ",") }},
		{Letter: "F", Name: "NodeAIOT", Title: "NODES(A/I/O/T)", Value: func(g nodeGroup) string {
			var busy, idle int
			for _, n := range g.nodes {
				if n.Schedulable() && n.Jobs > 0 {
					busy++
				} else if n.Schedulable() {
					idle++
				}
			}
			return fmt.Sprintf("%d/%d/%d/%d", busy, idle, len(g.nodes)-busy-idle, len(g.nodes))
		}},
		{Letter: "C", Name: "CPUsState", Title: "CPUS(A/I/O/T)", Value: func(g nodeGroup) string {
			var busy, idle, total uint32
			for _, n := range g.nodes {
				busy, total = busy+n.Allocated.CPUs, total+n.Capacity.CPUs
				if n.Schedulable() {
					idle += n.Free().CPUs
				}
			}
			return fmt.Sprintf("%d/%d/%d/%d", busy, idle, total-busy-idle, total)
		}},
		{Letter: "c", Name: "CPUs", Title: "CPUS", Value: first(func(n *core.Node) string { return strconv.FormatUint(uint64(n.Capacity.CPUs), 10) })},
		{Letter: "m", Name: "Memory", Title: "MEMORY", Value: first(func(n *core.Node) string { return strconv.FormatUint(n.Capacity.MemoryMiB, 10) })},
		{Letter: "G", Name: "Gres", Title: "GRES", Value: first(func(n *core.Node) string { return cmp.Or(string(n.Capacity.Gres), "(null)") })},
		{Letter: "f", Name: "Features", Title: "AVAIL_FEATURES", Value: first(func(n *core.Node) string { return cmp.Or(strings.Join(rules.Features(n), ","), "(null)") })},
		{Letter: "E", Name: "Reason", Title: "REASON", Value: first(func(n *core.Node) string { return cmp.Or(n.Why(), "none") })},
		{Letter: "u", Name: "User", Title: "USER", Value: first(func(n *core.Node) string { return cmp.Or(n.DrainedBy, "Unknown") })},
		{Letter: "H", Name: "Timestamp", Title: "TIMESTAMP", Value: first(func(n *core.Node) string { return notation.Time(n.ChangedAt) })},
		{Letter: "s", Name: "Size", Title: "JOB_SIZE", Value: func(g nodeGroup) string {
			if g.partition.MaxNodes == 0 {
				return fmt.Sprintf("%d-infinite", max(g.partition.MinNodes, 1))
			}
			return fmt.Sprintf("%d-%d", max(g.partition.MinNodes, 1), g.partition.MaxNodes)
		}},
	}
	for i := range fields {
		fields[i].Width = -20 // default width of sinfo -O
	}
	return fields
}

// nodeStateCodes maps node states to the abbreviations of %t.
var nodeStateCodes = map[core.NodeState]string{
	core.NodeIdle: "idle", core.NodeMixed: "mix", core.NodeAllocated: "alloc",
	core.NodeDraining: "drng", core.NodeDrained: "drain", core.NodeDown: "down",
}

// isNodeState reports whether word is a state's name or code. "drain" matches both draining and drained.
func isNodeState(word string, state core.NodeState) bool {
	return strings.EqualFold(word, string(state)) || strings.EqualFold(word, nodeStateCodes[state]) ||
		strings.EqualFold(word, "drain") && state == core.NodeDraining
}
