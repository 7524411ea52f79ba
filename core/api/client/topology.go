package client

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Topologies are those that are in use, whatever their source, with the places that nodes have been given.
type Topologies struct {
	All        []core.Topology   // the default is first; it is flat if the cluster has none
	Partitions map[string]string // the name of each partition's topology
	Warnings   []string          // about sources that are invalid or have no effect
}

// Topologies returns the topologies by which jobs are placed.
func (c *Client) Topologies(ctx context.Context, stale bool) (Topologies, error) {
	response, err := callNodeDetailTopology(ctx, c, &wire.GetTopologyRequest{Stale: stale})
	if err != nil {
		return Topologies{}, err
	}
	spec, err := wire.ToClusterSpec(response.GetSpec())
	if err != nil {
		return Topologies{}, decodeError(err)
	}
	inUse := Topologies{All: spec.Topologies, Partitions: map[string]string{}, Warnings: response.GetWarnings()}
	for _, p := range spec.Partitions {
		inUse.Partitions[p.Name] = p.Topology
	}
	return inUse, nil
}

// UpdateNodes changes the comments, instances or places of nodes, all or none.
func (c *Client) UpdateNodes(ctx context.Context, update core.UpdateNodes) error {
	_, err := callNodeDetailUpdate(ctx, c, &wire.UpdateNodesRequest{Update: wire.FromUpdateNodes(update)})
	return err
}
