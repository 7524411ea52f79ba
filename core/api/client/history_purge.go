package client

import (
	"context"

	"github.com/rowelhq/rowel/core/wire"
)

// PurgeEnvironments deletes the environments that release 0.6.0 has kept for reruns of failed jobs, from the history of
// every controller. It returns their number, and requires the admin role and feature level 9.
func (c *Client) PurgeEnvironments(ctx context.Context) (deleted uint64, err error) {
	response, err := callHistoryPurgeEnvironments(ctx, c, &wire.PurgeRequest{})
	return response.GetDeleted(), err
}
