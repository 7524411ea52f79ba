package clustercmd

import (
	"fmt"
	"io"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
)

// nodesOutput is the JSON output of nodes.
type nodesOutput struct {
	Nodes []nodeOutput `json:"nodes"`
}

// Nodes returns the command "rowel nodes".
func Nodes() *cli.Command {
	return &cli.Command{
		Name:     "nodes",
		Category: command.CategoryCluster,
		Usage:    "list the cluster's nodes",
		Description: command.Manual("Lists nodes by name: state, CPUs (allocated/idle/total), memory (allocated/total), jobs, and why a node is down or drained.",
			`rowel nodes
			rowel nodes --json`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.NoHeaderFlag(), remote.StaleFlag(), command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(nodes),
	}
}

func nodes(c *cli.Context, client *api.Client) error {
	list, err := client.Nodes(c.Context, c.Bool("stale"))
	if err != nil {
		return err
	}
	if c.Bool("json") {
		output := nodesOutput{Nodes: []nodeOutput{}}
		for _, n := range list {
			output.Nodes = append(output.Nodes, toNodeOutput(n))
		}
		return view.WriteJSON(c.App.Writer, output)
	}
	return writeNodes(c.App.Writer, list, !c.Bool("noheader"))
}

func writeNodes(w io.Writer, list []*core.Node, header bool) error {
	t := view.NewTable(
		view.Left("NODELIST"), view.Left("STATE"), view.Right("CPUS(A/I/T)"), view.Right("MEMORY(A/T)"),
		view.Right("JOBS"), view.Left("REASON"),
	)
	for _, n := range list {
		t.Add(n.Name, string(n.State()),
			fmt.Sprintf("%d/%d/%d", n.Allocated.CPUs, n.Free().CPUs, n.Capacity.CPUs),
			notation.Memory(n.Allocated.MemoryMiB)+"/"+notation.Memory(n.Capacity.MemoryMiB),
			strconv.FormatUint(uint64(n.Jobs), 10), n.Why())
	}
	return t.Write(w, header)
}
