package api

import (
	"context"
	"errors"
	"io"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Snapshots is what the server asks of the replica about snapshots of the state.
type Snapshots interface {
	// TakeSnapshot returns a snapshot of what is applied here and its length in bytes.
	TakeSnapshot(ctx context.Context) (io.ReadCloser, int64, error)
	// UnpackSnapshot reads a whole snapshot, as restoring it will, or returns an Invalid
	// error that says what is wrong with it.
	UnpackSnapshot(r io.Reader) (UnpackedSnapshot, error)
}

// UnpackedSnapshot is a snapshot that was found to be whole.
type UnpackedSnapshot struct {
	ClusterID string // that it is of
	Foreign   bool   // that is not this cluster
	SHA256    string // hex; "" if it has none
	State     []byte // what the state is read from, compressed with DEFLATE

	Replaces string // see core.RestoreState.Earlier

	View *state.View // the same state; nil: the restore does not consult the history
}

// Save sends a snapshot.
func (s snapshotService) Save(
	ctx context.Context, request *connect.Request[wire.SaveSnapshotRequest], stream *connect.ServerStream[wire.SaveSnapshotResponse],
) error {
	if here, err := readStream(ctx, s.server, request.Msg.GetStale(), request, wireconnect.SnapshotServiceClient.Save, stream); !here {
		return err
	}
	id := callerOf(ctx)
	snapshot, size, err := s.server.config.Snapshots.TakeSnapshot(ctx)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	s.server.log.Info("saving a snapshot", "user", id.User, "bytes", size)
	return sendSnapshot(stream, snapshot, size)
}

func sendSnapshot(stream *connect.ServerStream[wire.SaveSnapshotResponse], snapshot io.Reader, size int64) error {
	if err := stream.Send(&wire.SaveSnapshotResponse{Part: &wire.SaveSnapshotResponse_Size{Size: uint64(size)}}); err != nil {
		return err
	}
	chunk := make([]byte, rpc.ChunkBytes)
	for {
		n, err := io.ReadFull(snapshot, chunk)
		if n > 0 {
			if err := stream.Send(&wire.SaveSnapshotResponse{Part: &wire.SaveSnapshotResponse_Data{Data: chunk[:n]}}); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		if err != nil {
			return core.Refuse(core.Internal, "snapshot_unreadable", err)
		}
	}
}
