// Package pluginnames warns of names in plugins' configurations that match nothing in the cluster, and of what a new
// activation does on its nodes.
package pluginnames

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// Use is an activation with the configuration schema of its plugin.
type Use struct {
	core.ActivatePlugin
	Schema string
}

// Warn prints the warnings for some activations. checks names the active health checks. spec is the specification
// that will apply, or nil for the current one. A failure is only a warning too.
func Warn(c *cli.Context, client *api.Client, spec *core.ClusterSpec, checks []string, uses ...Use) {
	if !slices.ContainsFunc(uses, func(u Use) bool { return activation.NeedsInventory(u.Schema, u.ActivatePlugin) }) {
		return
	}
	in, err := inventory(c.Context, client, spec)
	if err != nil {
		command.Warn(c.App.ErrWriter, fmt.Sprintf("warning: cannot check the names in the configuration: %v", err))
		return
	}
	in.Checks = checks
	for _, use := range uses {
		for _, warning := range in.UnknownNames(use.Schema, use.ActivatePlugin) {
			command.Warn(c.App.ErrWriter, "warning: "+warning)
		}
	}
}

func inventory(ctx context.Context, client *api.Client, spec *core.ClusterSpec) (_ *activation.Inventory, err error) {
	if spec == nil {
		if spec, _, err = client.Spec(ctx); err != nil {
			return nil, err
		}
	}
	nodes, err := client.Nodes(ctx, false)
	if err != nil {
		return nil, err
	}
	feeds, err := client.Feeds(ctx, false)
	if err != nil {
		return nil, err
	}
	in := &activation.Inventory{Rules: cluster.New(spec), Nodes: withCloudNodes(nodes, spec), Interactive: true}
	for _, feed := range feeds {
		in.Feeds = append(in.Feeds, feed.Name)
	}
	return in, nil
}

// withCloudNodes returns the nodes that exist once a specification is applied.
func withCloudNodes(nodes []*core.Node, spec *core.ClusterSpec) []*core.Node {
	nodes = slices.DeleteFunc(nodes, func(n *core.Node) bool { return n.RegisteredAt.IsZero() })
	for _, block := range spec.Nodes {
		if block.Size() == (core.CloudNode{}) {
			continue
		}
		names, _ := core.ExpandHosts(block.Nodes) // the specification is valid
		gres, _ := core.ParseGres(block.Size().Gres)
		for _, name := range names {
			nodes = append(nodes, &core.Node{Name: name, Capacity: core.Resources{Gres: gres}})
		}
	}
	return nodes
}
