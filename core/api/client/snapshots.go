package client

import (
	"context"
	"io"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// SaveSnapshot copies a snapshot of the cluster's state to a writer: the leader's, or
// with stale that of the controller that answers. begin is told the snapshot's length and
// returns where it goes; it is called again when the call is repeated with another
// controller, which begins from the start.
func (c *Client) SaveSnapshot(ctx context.Context, stale bool, begin func(size int64) (io.Writer, error)) error {
	return c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		from, err := s.Snapshots.Save(ctx, connect.NewRequest(&wire.SaveSnapshotRequest{Stale: stale}))
		if err != nil {
			return err
		}
		defer from.Close()
		return receiveSnapshot(from, begin)
	})
}

func receiveSnapshot(from *connect.ServerStreamForClient[wire.SaveSnapshotResponse], begin func(size int64) (io.Writer, error)) error {
	if !from.Receive() {
		if err := from.Err(); err != nil {
			return err
		}
		return core.Errorf(core.Internal, "the controller sent no snapshot")
	}
	size, received := int64(from.Msg().GetSize()), int64(0)
	to, err := begin(size)
	if err != nil {
		return err
	}
	for from.Receive() {
		n, err := to.Write(from.Msg().GetData())
		if err != nil {
			return err
		}
		received += int64(n)
	}
	if err := from.Err(); err != nil {
		return err
	}
	if received != size {
		return core.Errorf(core.Unavailable, "the snapshot was cut short: %d bytes of %d came", received, size)
	}
	return nil
}

// RestoreOptions say what else a state may be restored from, and how. The zero value
// takes a snapshot of the same cluster as it is.
type RestoreOptions struct {
	Foreign bool       // take one of another cluster too
	NextJob core.JobID // the next job gets this ID or a higher one
}

// RestoreSnapshot replaces the cluster's state by that of a snapshot. It returns how many
// jobs there are then, and the ID that the next one gets. sent, if it is not nil, hears how
// many bytes of the snapshot are on their way, again from the start when the call is
// repeated, which it is only where nothing was restored.
func (c *Client) RestoreSnapshot(ctx context.Context, snapshot []byte, o RestoreOptions, sent func(int)) (core.Restored, error) {
	var restored core.Restored
	header := &wire.RestoreSnapshotHeader{Foreign: o.Foreign, NextJob: uint64(o.NextJob)}
	err := c.call(ctx, false, func(ctx context.Context, s *stubs) error {
		answer, err := rpc.SendSnapshot(s.Snapshots.Restore(ctx), header, snapshot, sent)
		if err != nil {
			return err
		}
		restored = core.Restored{
			Jobs: answer.GetJobs(), NextJob: core.JobID(answer.GetNextJob()), Stopped: answer.GetStopped(), TokensDropped: answer.GetTokensDropped(),
		}
		return nil
	})
	return restored, err
}
