package client

import (
	"context"

	"github.com/rowelhq/rowel/core/wire"
)

// LastChange describes the present state of the job list.
type LastChange struct {
	// A list that was read after the call that returned Cursor is current while Cursor is at least UnchangedSince.
	// Both are Unix seconds on the leader's clock.
	UnchangedSince, Cursor int64

	// Job lists with the same Edition and Viewer are equal, except that priorities can be a minute old.
	Edition, Viewer string
}

// LastChange asks the leader when the job list last changed, without reading the jobs.
func (c *Client) LastChange(ctx context.Context) (change LastChange, err error) {
	m, err := callJobChangeLastChange(ctx, c, &wire.LastChangeRequest{})
	return LastChange{m.GetUnchangedSince(), m.GetCursor(), m.GetEdition(), m.GetViewer()}, err
}
