// Package hostfunc expands the host list functions, such as switch{NAME}, by a cluster's topology and nodes. Commands,
// the REST API and the console call it for the node lists that they read; see core.HostFunctions.
package hostfunc

import (
	"context"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// Expand returns a host list without functions. It calls the cluster only if the list has any. The result may be empty.
func Expand(ctx context.Context, from *client.Client, list string) (string, error) {
	features := sync.OnceValues(func() (map[string][]string, error) { return nodesByFeature(ctx, from) })
	return core.HostFunctions{
		Topology: func() (*core.Topology, error) {
			inUse, err := from.Topologies(ctx, false)
			if err != nil || len(inUse.All) == 0 {
				return nil, err
			}
			return &inUse.All[max(slices.IndexFunc(inUse.All, func(t core.Topology) bool { return t.Default }), 0)], nil
		},
		WithFeature: func(name string) ([]string, error) {
			nodes, err := features()
			return nodes[name], err
		},
	}.Expand(list)
}

// ExpandSome is Expand for a list that must name a node, because an empty one would mean any node or none.
func ExpandSome(ctx context.Context, from *client.Client, list string) (string, error) {
	expanded, err := Expand(ctx, from, list)
	if err == nil && expanded == "" {
		return "", core.Refuse(core.Invalid, "host_function_empty", list)
	}
	return expanded, err
}

func nodesByFeature(ctx context.Context, from *client.Client) (map[string][]string, error) {
	spec, _, err := from.PartOfSpec(ctx, client.SpecFilter{OnlyUsers: true, OnlyAccounts: true}) // so without any
	if err != nil {
		return nil, err
	}
	nodes, err := from.Nodes(ctx, false)
	if err != nil {
		return nil, err
	}
	spec.Normalize()
	rules, byFeature := cluster.New(spec), map[string][]string{}
	for _, node := range nodes {
		for _, feature := range rules.Features(node) {
			byFeature[feature] = append(byFeature[feature], node.Name)
		}
	}
	return byFeature, nil
}
