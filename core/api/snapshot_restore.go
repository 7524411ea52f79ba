package api

import (
	"bytes"
	"context"
	"crypto/rand"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Restore replaces the cluster's state. A controller that does not lead takes all of the
// snapshot before it passes it on: it need not know by then who leads at the end.
func (s snapshotService) Restore(ctx context.Context, stream *connect.ClientStream[wire.RestoreSnapshotRequest]) (*connect.Response[wire.RestoreSnapshotResponse], error) {
	id := callerOf(ctx)
	select {
	case s.server.restores <- struct{}{}:
		defer func() { <-s.server.restores }()
	default:
		return nil, rpc.Unread(core.Refuse(core.Exhausted, "restore_in_progress", s.server.config.Name))
	}
	header, snapshot, err := rpc.SnapshotUpload.Receive(stream)
	if err != nil {
		return nil, err
	}
	return uploadOnLeader(ctx, s.server, stream, rpc.SnapshotUpload, header, snapshot, wireconnect.SnapshotServiceClient.Restore,
		func(ctx context.Context) (*wire.RestoreSnapshotResponse, error) {
			return s.server.restore(ctx, id, header, snapshot)
		})
}

// restore checks a snapshot, sends its state through the log and has it applied. Until
// the last step nothing has changed.
func (s *Server) restore(ctx context.Context, id identity, header *wire.RestoreSnapshotHeader, snapshot []byte) (*wire.RestoreSnapshotResponse, error) {
	if next := header.GetNextJob(); next > core.MaxNextJob {
		return nil, core.Refuse(core.Invalid, "next_job_id_invalid", next, uint64(core.MaxNextJob))
	}
	if err := s.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	unpacked, err := s.config.Snapshots.UnpackSnapshot(bytes.NewReader(snapshot))
	if err != nil {
		return nil, err
	}
	if unpacked.Foreign && !header.GetForeign() {
		return nil, core.Refuse(core.Conflict, "snapshot_foreign", unpacked.ClusterID)
	}
	if err := s.config.Admit(); err != nil {
		return nil, core.Refuse(core.KindOf(err), "nothing_restored", err)
	}
	name := rand.Text()
	s.log.Warn("restoring state from a snapshot", "user", id.User, "cluster_id", unpacked.ClusterID, "sha256", unpacked.SHA256, "bytes", len(snapshot))
	if err := s.proposePieces(ctx, core.BeginUpload{Upload: name, SHA256: unpacked.SHA256, Snapshot: true}, unpacked.State); err != nil {
		return nil, nothingRestored(err)
	}
	result, err := s.config.Replica.Propose(ctx, core.RestoreState{
		Upload: name, Foreign: unpacked.Foreign, By: id.User, NextJob: core.JobID(header.GetNextJob()),
	})
	if err != nil {
		return nil, err
	}
	restored := result.(core.Restored)
	s.log.Warn("state restored from a snapshot", "user", id.User, "jobs", restored.Jobs, "stopped", restored.Stopped, "next_job", restored.NextJob)
	return wire.FromRestored(restored), nil
}

// nothingRestored makes sure of what an upload that came to nothing means: the state is
// as it was, even if a piece may have been applied.
func nothingRestored(err error) error {
	if core.KindOf(err) == core.Unknown {
		return core.Refuse(core.Unavailable, "nothing_restored", err)
	}
	return err
}
