package api

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// maxRestoreEffects keeps the answer of Preview within a message.
const maxRestoreEffects = 20_000

// History sends the history that belongs to a snapshot.
func (s backupService) History(
	ctx context.Context, request *connect.Request[wire.BackupHistoryRequest], stream *connect.ServerStream[wire.ImportBatch],
) error {
	config := s.server.config.Imports
	if config == nil {
		return core.Refuse(core.NotFound, "history_import_unsupported")
	}
	if !request.Msg.GetStale() {
		if here, err := forwardStream(ctx, s.server, request, wireconnect.BackupServiceClient.History, stream); !here {
			return err
		}
		if err := config.History.AwaitComplete(ctx, request.Msg.GetIndex()); err != nil {
			return err
		}
	}
	return config.History.Export(request.Msg.GetIndex(), stream.Send)
}

// Preview applies a restore to a copy of the leader's state.
func (s backupService) Preview(
	ctx context.Context, stream *connect.ClientStream[wire.RestoreSnapshotRequest],
) (*connect.Response[wire.PreviewRestoreResponse], error) {
	return takeSnapshot(ctx, s.server, stream, rpc.PreviewUpload, wireconnect.BackupServiceClient.Preview,
		func(_ context.Context, command core.RestoreState, upload UnpackedSnapshot, _ []*core.Job) (*wire.PreviewRestoreResponse, error) {
			restored, effects, err := s.server.config.View().TryRestore(upload.State, command, time.Now())
			listed := min(len(effects), maxRestoreEffects)
			answer := &wire.PreviewRestoreResponse{Restored: wire.FromRestored(restored), Omitted: uint64(len(effects) - listed)}
			for _, e := range effects[:listed] {
				answer.Effects = append(answer.Effects, &wire.RestoreEffect{Effect: e.Effect, Job: e.Job, User: e.User, Name: e.Name})
			}
			return answer, err
		})
}

// record stores the outcome of a scheduled backup.
func (s backupStatusService) record(ctx context.Context, _ identity, q *wire.RecordBackupRequest) (*wire.RecordBackupResponse, error) {
	sent := q.GetBackup()
	c := core.RecordBackup{
		Host: sent.GetHost(), Interval: time.Duration(sent.GetIntervalNanoseconds()), Records: sent.GetRecords(), Failure: sent.GetFailure(),
		Lacks: sent.GetLacks(), Unscheduled: sent.GetUnscheduled(),
	}
	if c.Interval < 0 || c.Interval > core.MaxBackupInterval {
		return nil, core.Refuse(core.Invalid, "backup_interval_invalid", c.Interval.String())
	}
	answer := &wire.RecordBackupResponse{}
	writeOf(ctx).setReply(answer)
	_, err := s.server.config.Replica.Propose(ctx, c)
	return answer, err
}

// takeOver makes this cluster the only writer of its rows in the database.
func (s archiveService) takeOver(
	ctx context.Context, _ identity, _ *wire.TakeOverArchiveRequest,
) (*wire.TakeOverArchiveResponse, error) {
	takeOver := s.server.config.TakeOverArchive
	if takeOver == nil {
		return nil, core.Refuse(core.Conflict, "archive_not_configured")
	}
	refused, err := takeOver(ctx)
	return &wire.TakeOverArchiveResponse{Refused: uint32(refused)}, err
}

func hasOwnJobs(batch *wire.ImportBatch) bool {
	return len(batch.GetOwn())+len(batch.GetOwnSteps()) > 0
}

func (s historyService) restoreOwn(ctx context.Context, config *ImportConfig, batch *wire.ImportBatch) (*wire.ImportResponse, error) {
	missing, err := s.storeEverywhere(ctx, config, batch)
	if err == nil {
		s.limitAudit(callerOf(ctx), missing > 0)
	}
	return &wire.ImportResponse{Stored: uint32(missing)}, err
}

// storeEverywhere stores a batch of a backup on every controller, because none copies such records later. The leader is
// last, so a batch that it has needs no other controller.
func (s historyService) storeEverywhere(ctx context.Context, config *ImportConfig, batch *wire.ImportBatch) (missing int, err error) {
	view := s.server.config.View()
	missing, err = config.History.RestoreOwn(batch, true)
	if err != nil {
		return 0, err
	}
	batch.BackupIndex = view.Index() + 1 // after all that the PostgreSQL archive has copied
	for _, address := range config.OtherMembers() {
		if err := (historyPeer{s.server, address}).put(ctx, batch); err != nil && missing > 0 {
			return 0, core.Refuse(core.Unavailable, "history_restore_incomplete", address, err)
		}
	}
	if _, err := s.store(config, batch); err != nil {
		return 0, err
	}
	return missing, nil
}
