package client

import (
	"context"

	"github.com/rowelhq/rowel/core/wire"
)

// Statistics returns the leader's status with its counters.
func (c *Client) Statistics(ctx context.Context) (status *wire.StatusResponse, err error) {
	return callClusterStatus(ctx, c, &wire.StatusRequest{Statistics: true})
}

// ResetStatistics restarts the counters of Statistics from zero. It requires the operator role.
func (c *Client) ResetStatistics(ctx context.Context) error {
	_, err := callStatisticsReset(ctx, c, &wire.ResetStatisticsRequest{})
	return err
}

// NodeLoads returns the CPU load and free memory of the nodes that have sent the leader a heartbeat, by name.
func (c *Client) NodeLoads(ctx context.Context) (loads map[string]*wire.NodeLoad, err error) {
	response, err := callNodeList(ctx, c, &wire.ListNodesRequest{Loads: true})
	return response.GetLoads(), err
}
