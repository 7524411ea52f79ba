package client

import (
	"context"

	"github.com/rowelhq/rowel/core/wire"
)

// UserNames returns the cluster's name for each of some user names that is another spelling of it, such as "Ann.Lee" for
// "ann.lee". A controller's name service decides. A name that is missing from the result stays as it is: it is already
// the cluster's, or unknown, or the cluster is below feature level 9.
func (c *Client) UserNames(ctx context.Context, names ...string) (map[string]string, error) {
	if len(names) == 0 {
		return nil, nil
	}
	response, err := callSpecGet(ctx, c, &wire.GetSpecRequest{OnlySlurm: true, Stale: true, ResolveUsers: names})
	return response.GetUserNames(), err
}
