package client

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/wire"
)

// Statistics returns the leader's status with its counters. A controller that is too old to have counters returns its
// own status without them.
func (c *Client) Statistics(ctx context.Context) (status *wire.StatusResponse, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) (err error) {
		status, err = message(e.Cluster().Status(ctx, connect.NewRequest(&wire.StatusRequest{Statistics: true})))
		return err
	})
	return status, err
}

// ResetStatistics restarts the counters of Statistics from zero. It requires the operator role.
func (c *Client) ResetStatistics(ctx context.Context) error {
	return write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		_, err := e.Statistics().Reset(ctx, connect.NewRequest(&wire.ResetStatisticsRequest{}))
		return err
	})
}

// NodeLoads returns the CPU load and free memory of the nodes that have sent the leader a heartbeat, by name.
func (c *Client) NodeLoads(ctx context.Context) (loads map[string]*wire.NodeLoad, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := message(e.Nodes().List(ctx, connect.NewRequest(&wire.ListNodesRequest{Loads: true})))
		loads = response.GetLoads()
		return err
	})
	return loads, err
}
