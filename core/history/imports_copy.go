package history

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// Peer is implemented by an Other that also has imported jobs and stored scripts. The methods with a context return what
// those of History do on that controller.
type Peer interface {
	Address() string
	Batches(ctx context.Context, after []byte) (*wire.ListBatchesResponse, error)
	Batch(ctx context.Context, id []byte) (*wire.ImportBatch, error)
	Scripts(ctx context.Context, keys []*wire.JobKey) ([]*wire.JobScript, error)
}

const maxBatchList = 1000

// Batches lists the batches that were stored after a cursor. A cursor from before Open, or from another history, lists
// from the first.
func (h *History) Batches(after []byte) (*wire.ListBatchesResponse, error) {
	last, ours := bytes.CutPrefix(after, []byte(h.epoch))
	if !ours {
		last = nil
	}
	list := &wire.ListBatchesResponse{Last: after}
	err := h.db.View(func(tx *bolt.Tx) error {
		list.Imported, list.PrunedUnixNano = periods(tx), int64(number(tx.Bucket(bucketMeta).Get(keyPruned)))
		batches := tx.Bucket(bucketBatches).Cursor()
		key, _ := batches.Seek(append(bytes.Clone(last), 0))
		for ; len(key) == numberBytes && len(list.Ids) < maxBatchList; key, _ = batches.Next() {
			var head wire.ImportBatch
			if err := h.readPart(tx, batchNumber(key), keyBatchHead, &head); err != nil {
				return err
			}
			list.Ids, list.Last = append(list.Ids, head.GetId()), append([]byte(h.epoch), key...)
		}
		return nil
	})
	return list, err
}

// Batch returns the jobs that the history has of a batch, with their steps and scripts.
func (h *History) Batch(id []byte) (*wire.ImportBatch, error) {
	out := &wire.ImportBatch{Id: id}
	err := h.db.View(func(tx *bolt.Tx) error {
		at := tx.Bucket(bucketBatchIDs).Get(id)
		if len(at) != numberBytes {
			return nil
		}
		b, err := h.readBatch(tx, batchNumber(at))
		if err != nil {
			return err
		}
		out.ReadUnixNano = b.head.GetReadUnixNano()
		for i, stored := range b.jobs {
			var job wire.Job
			var steps wire.StepBatch
			script, err := h.readScript(tx, storedKey(stored))
			if err := errors.Join(err, proto.Unmarshal(stored.GetJob(), &job), proto.Unmarshal(b.steps[i], &steps)); err != nil {
				return err
			}
			out.Jobs = append(out.Jobs, &wire.ImportedJob{Job: &job, Steps: steps.GetSteps(), Script: script, Digest: stored.GetDigest()})
		}
		return nil
	})
	return out, err
}

// CopyImports copies the imported jobs that this history lacks from the others that are a Peer, until ctx is done.
func (h *History) CopyImports(ctx context.Context, others func() []Other) error {
	ticks := time.Tick(mendEvery)
	cursors := map[string][]byte{} // by address
	for chans.Await(ctx, ticks) {
		for _, other := range others() {
			peer, ok := other.(Peer)
			if !ok {
				continue
			}
			var err error
			wanted := func() bool { return len(others()) > 0 }
			if cursors[peer.Address()], err = h.copyFrom(ctx, peer, cursors[peer.Address()], wanted); err != nil && ctx.Err() == nil {
				h.logger.Warn("copying imported jobs failed, retrying", "addr", peer.Address(), "error", err)
			}
		}
	}
	return nil
}

// copyFrom copies the batches after a cursor while they are wanted, and returns the new cursor.
func (h *History) copyFrom(ctx context.Context, peer Peer, cursor []byte, wanted func() bool) ([]byte, error) {
	for {
		list, err := peer.Batches(ctx, cursor)
		if err != nil { // an unreachable controller is reported elsewhere
			h.logger.Debug("imported jobs of another controller are not listed", "addr", peer.Address(), "error", err)
			return cursor, nil
		}
		if len(list.GetIds()) == 0 {
			return cursor, h.copyPeriods(list.GetImported(), list.GetPrunedUnixNano())
		}
		copied := 0
		for _, id := range list.GetIds() {
			if !wanted() {
				return cursor, nil
			}
			n, err := h.copyBatch(ctx, peer, id)
			if err != nil {
				return cursor, err
			}
			copied += n
		}
		if cursor = list.GetLast(); copied > 0 {
			h.logger.Info("imported jobs copied from another controller", "addr", peer.Address(), "records", copied)
		}
	}
}

func (h *History) copyBatch(ctx context.Context, peer Peer, id []byte) (int, error) {
	known := false
	err := h.db.View(func(tx *bolt.Tx) error {
		known = tx.Bucket(bucketBatchIDs).Get(id) != nil
		return nil
	})
	if err != nil || known {
		return 0, err
	}
	in, err := peer.Batch(ctx, id)
	if err != nil || len(in.GetJobs()) == 0 {
		return 0, err
	}
	return h.Import(in)
}

// copyPeriods takes over which periods another history has imported, and up to when it has lost jobs that this one never
// had. It writes only what is new.
func (h *History) copyPeriods(list []*wire.ImportPeriod, prunedUnixNano int64) error {
	known := false
	err := h.db.View(func(tx *bolt.Tx) error {
		known = slices.Equal(joinPeriods(tx, list), tx.Bucket(bucketMeta).Get(keyPeriods)) && !lacksPruned(tx, prunedUnixNano)
		return nil
	})
	if err != nil || known {
		return err
	}
	return h.db.Update(func(tx *bolt.Tx) error { return errors.Join(addPeriods(tx, list), adoptPruned(tx, prunedUnixNano)) })
}
