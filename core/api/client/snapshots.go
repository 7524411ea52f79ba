package client

import (
	"cmp"
	"context"
	"errors"
	"io"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// SaveSnapshot downloads a snapshot of the cluster's state. It calls begin with the size in bytes and writes to the
// writer that begin returns. A retry calls begin again and starts at the first byte.
func (c *Client) SaveSnapshot(ctx context.Context, stale bool, begin func(size int64) (io.Writer, error)) error {
	return call(ctx, c, func(ctx context.Context, e *endpoint) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		from, err := e.SnapshotService().Save(ctx, connect.NewRequest(&wire.SaveSnapshotRequest{Stale: stale, AnyFormat: true}))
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
		return core.Errorf(core.Unavailable, "truncated snapshot: received %d of %d bytes", received, size)
	}
	return nil
}

// RestoreOptions modify a restore. The zero value restores a snapshot of the same cluster unchanged.
type RestoreOptions struct {
	Foreign bool       // accept a snapshot of another cluster
	NextJob core.JobID // the next job gets this ID or a higher one
	Rerun   bool       // with Foreign: the saved jobs run again, even if they are known to have finished since
}

// RestoreSnapshot replaces the cluster's state with a snapshot. If progress is not nil, it receives the number of
// bytes sent, starting again on a retry.
func (c *Client) RestoreSnapshot(ctx context.Context, snapshot []byte, o RestoreOptions, progress func(int)) (core.Restored, error) {
	var restored core.Restored
	header := &wire.RestoreSnapshotHeader{Foreign: o.Foreign, NextJob: uint64(o.NextJob), Rerun: o.Rerun}
	err := attemptCall(ctx, c, wireconnect.SnapshotServiceRestoreProcedure, func(ctx context.Context, e *endpoint) error {
		response, err := rpc.SnapshotUpload.Send(e.SnapshotService().Restore(ctx), header, snapshot, progress)
		if err != nil {
			return err
		}
		restored = wire.ToRestored(response)
		return nil
	})
	return restored, err
}

// RestorePreview is what a restore would do.
type RestorePreview struct {
	core.Restored
	Effects []core.RestoreEffect
	Omitted uint64 // further effects
}

// PreviewRestore returns what [Client.RestoreSnapshot] would do or refuse, and changes nothing.
func (c *Client) PreviewRestore(ctx context.Context, snapshot []byte, o RestoreOptions) (preview RestorePreview, err error) {
	header := &wire.RestoreSnapshotHeader{Foreign: o.Foreign, NextJob: uint64(o.NextJob), Rerun: o.Rerun}
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		m, err := rpc.PreviewUpload.Send(e.BackupService().Preview(ctx), header, snapshot, nil)
		preview = RestorePreview{Restored: wire.ToRestored(m.GetRestored()), Omitted: m.GetOmitted()}
		for _, e := range m.GetEffects() {
			preview.Effects = append(preview.Effects, core.RestoreEffect{Effect: e.GetEffect(), Job: e.GetJob(), User: e.GetUser(), Name: e.GetName()})
		}
		return needsBackups(err)
	})
	return preview, err
}

// SaveHistory downloads the job history that belongs to the snapshot with a log index, in batches for
// [Client.ImportHistory]. It passes them to the function that begin returns. A retry calls begin again.
func (c *Client) SaveHistory(ctx context.Context, index uint64, stale bool, begin func() (func(*wire.ImportBatch) error, error)) error {
	return call(ctx, c, func(ctx context.Context, e *endpoint) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		from, err := e.BackupService().History(ctx, connect.NewRequest(&wire.BackupHistoryRequest{Index: index, Stale: stale}))
		if err != nil {
			return err
		}
		defer from.Close()
		write, err := begin()
		for err == nil && from.Receive() {
			err = write(from.Msg())
		}
		return cmp.Or(err, needsBackups(from.Err()))
	})
}

// RecordBackup stores the outcome of a scheduled backup, so that the cluster can warn of a failure or of a missing one.
func (c *Client) RecordBackup(ctx context.Context, outcome core.RecordBackup) error {
	_, err := callBackupStatusRecord(ctx, c, &wire.RecordBackupRequest{Backup: &wire.RecordBackup{
		Host: outcome.Host, IntervalNanoseconds: int64(outcome.Interval), Records: outcome.Records, Failure: wire.ValidText(outcome.Failure),
		Lacks: wire.ValidText(outcome.Lacks), Unscheduled: outcome.Unscheduled,
	}})
	return err
}

// BackupKeys returns the public keys for which a backup is encrypted. A controller of 0.7.0 has none.
func (c *Client) BackupKeys(ctx context.Context) (*wire.ListBackupKeysResponse, error) {
	keys, err := callBackupKeyList(ctx, c, &wire.ListBackupKeysRequest{})
	if errors.Is(err, errUnsupported) {
		return &wire.ListBackupKeysResponse{}, nil
	}
	return keys, err
}

// UnwrapBackupKey returns the key of the encrypted file with this header, or nil if no reachable controller is a recipient.
func (c *Client) UnwrapBackupKey(ctx context.Context, header []byte) ([]byte, error) {
	answer, err := callBackupKeyUnwrap(ctx, c, &wire.UnwrapBackupKeyRequest{Header: header})
	return answer.GetFileKey(), err
}

// TakeOverArchive has the PostgreSQL archive refuse the writes of all other clusters with this one's name, such as the one
// that it replaces. It returns how many were still accepted.
func (c *Client) TakeOverArchive(ctx context.Context) (refused int, _ error) {
	answer, err := callArchiveTakeOver(ctx, c, &wire.TakeOverArchiveRequest{})
	return int(answer.GetRefused()), err
}

func needsBackups(err error) error {
	if connect.CodeOf(err) == connect.CodeUnimplemented {
		return core.Errorf(core.Conflict, "this controller can neither back up the job history nor preview a restore: upgrade it")
	}
	return err
}
