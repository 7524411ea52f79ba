package api

import (
	"bytes"
	"context"
	"crypto/rand"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Restore replaces the cluster's state.
func (s snapshotService) Restore(ctx context.Context, stream *connect.ClientStream[wire.RestoreSnapshotRequest]) (*connect.Response[wire.RestoreSnapshotResponse], error) {
	return takeSnapshot(ctx, s.server, stream, rpc.SnapshotUpload, wireconnect.SnapshotServiceClient.Restore, s.server.restore)
}

// Restoring reports whether a snapshot is being restored. No job may be forgotten meanwhile, because the restore has
// read the history without it.
func (s *Server) Restoring() bool { return len(s.restores) > 0 }

// takeSnapshot receives a snapshot, and has the leader check it and call do. A follower receives all of it before it
// forwards it, so the leader may change during the upload.
func takeSnapshot[C, A any](
	ctx context.Context, s *Server, stream *connect.ClientStream[wire.RestoreSnapshotRequest],
	upload rpc.Upload[wire.RestoreSnapshotHeader, wire.RestoreSnapshotRequest, A],
	open func(C, context.Context) *connect.ClientStreamForClient[wire.RestoreSnapshotRequest, A],
	do func(context.Context, core.RestoreState, UnpackedSnapshot, []*core.Job) (*A, error),
) (*connect.Response[A], error) {
	id := callerOf(ctx)
	if !chans.Offer(s.restores, struct{}{}) {
		return nil, rpc.Unread(core.Refuse(core.Exhausted, "restore_in_progress", s.config.Name))
	}
	defer func() { <-s.restores }()
	header, snapshot, err := upload.Receive(stream)
	if err != nil {
		return nil, err
	}
	return uploadOnLeader(ctx, s, stream, upload, header, snapshot, open, func(ctx context.Context) (*A, error) {
		unpacked, err := s.unpack(ctx, header, snapshot)
		if err != nil {
			return nil, err
		}
		command := core.RestoreState{Foreign: unpacked.Foreign, By: id.User, NextJob: core.JobID(header.GetNextJob())}
		if unpacked.Foreign {
			command.ClusterID, command.Rerun = unpacked.ClusterID, header.GetRerun()
			command.Earlier = unpacked.Replaces
		}
		later, err := s.recordsSince(ctx, unpacked.View, command)
		if err != nil {
			return nil, core.Refuse(core.KindOf(err), "nothing_restored", err)
		}
		past, err := state.PackHistory(later)
		if err != nil {
			return nil, err
		}
		unpacked.State, unpacked.View, command.HistoryBytes = append(past, unpacked.State...), nil, uint64(len(past))
		return do(ctx, command, unpacked, later)
	})
}

func (s *Server) unpack(ctx context.Context, header *wire.RestoreSnapshotHeader, snapshot []byte) (UnpackedSnapshot, error) {
	if next := header.GetNextJob(); next > core.MaxNextJob {
		return UnpackedSnapshot{}, core.Refuse(core.Invalid, "next_job_id_invalid", next, uint64(core.MaxNextJob))
	}
	if err := s.config.Replica.Barrier(ctx); err != nil {
		return UnpackedSnapshot{}, err
	}
	unpacked, err := s.config.Snapshots.UnpackSnapshot(bytes.NewReader(snapshot))
	if err == nil && unpacked.Foreign && !header.GetForeign() {
		err = core.Refuse(core.Conflict, "snapshot_foreign", unpacked.ClusterID)
	}
	return unpacked, err
}

// restore sends a state through the log and has it applied. Until the last step nothing has changed.
func (s *Server) restore(
	ctx context.Context, command core.RestoreState, upload UnpackedSnapshot, later []*core.Job,
) (*wire.RestoreSnapshotResponse, error) {
	err := s.config.Admit()
	if err == nil && recovers(command) {
		err = s.restoreArchived(ctx, later)
	}
	if err != nil {
		return nil, core.Refuse(core.KindOf(err), "nothing_restored", err)
	}
	command.Upload = rand.Text()
	s.log.Warn("restoring state from a snapshot", "user", command.By, "cluster_id", upload.ClusterID, "sha256", upload.SHA256, "bytes", len(upload.State))
	if err := s.proposePieces(ctx, core.BeginUpload{Upload: command.Upload, SHA256: upload.SHA256, Snapshot: true}, upload.State); err != nil {
		return nil, nothingRestored(err)
	}
	result, err := s.config.Replica.Propose(ctx, command)
	if err != nil {
		return nil, err
	}
	if command.ClusterID != "" {
		s.rebuiltAt.Store(new(time.Now()))
	}
	restored := result.(core.Restored)
	s.log.Warn("state restored from a snapshot", "user", command.By, "jobs", restored.Jobs, "stopped", restored.Stopped, "next_job", restored.NextJob)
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
