package configcmd

import (
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
)

// These warnings are advice, so they are left out if the nodes cannot be listed.

// warnOfUnknownNodes names the nodes blocks that apply to no compute node, as after a typo.
func warnOfUnknownNodes(c *cli.Context, cluster *client.Client, document string) {
	shared, err := config.ParseShared(sharedconf.SourceName, []byte(document))
	if err != nil {
		return
	}
	nodes, err := cluster.Nodes(c.Context, false)
	if err != nil {
		return
	}
	for _, list := range listsWithoutNodes(shared.NodeLists(), nodes) {
		command.Warn(c.App.ErrWriter, fmt.Sprintf("warning: the block nodes %.200q names no compute node that the cluster has now", list))
	}
}

func listsWithoutNodes(lists []string, nodes []*core.Node) []string {
	known := map[string]bool{}
	for _, node := range nodes {
		known[node.Name] = true
	}
	return slices.DeleteFunc(slices.Clone(lists), func(list string) bool {
		names, _ := core.ExpandHosts(list) // the document is valid
		return slices.ContainsFunc(names, func(name string) bool { return known[name] })
	})
}

// warnOfDrains names the nodes that a version may have cost, as by a failing hook. They stay drained, because only an admin
// can tell whether a node is really broken.
func warnOfDrains(c *cli.Context, cluster *client.Client, settings core.SharedSettings) {
	nodes, err := cluster.Nodes(c.Context, false)
	if err != nil {
		return
	}
	if list := drainedSince(settings.At, nodes); list != "" {
		command.Warn(c.App.ErrWriter, fmt.Sprintf(`warning: these nodes have drained themselves since version %d, as after a failed hook: `+
			`read their reasons with "sinfo -R", and run "rowel node resume '%s'"`, settings.Version, list))
	}
}

func drainedSince(since time.Time, nodes []*core.Node) string {
	var names []string
	for _, node := range nodes {
		if node.DrainedItself() && !node.ChangedAt.Before(since) {
			names = append(names, node.Name)
		}
	}
	return core.FoldHosts(names)
}
