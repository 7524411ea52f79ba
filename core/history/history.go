// Package history stores finished jobs after the replicated state has purged them, in one bbolt file in each
// controller's data directory.
//
// Each replica fills its history from its own state, so the history does not pass through the Raft log and
// any replica can answer queries. core/controller runs the follower. Index holds back the leader's Forget
// command, and core/api merges the result of Query with the jobs still in the state.
//
// A record is one finished attempt, keyed by job ID and attempt, so writing it again is idempotent. Finished steps
// have their own records, as have scripts and environments if the specification stores them. They are deleted with
// their job. Jobs that were imported from Slurm are kept apart, in compressed batches that controllers copy from
// each other.
//
// The package does not depend on scheduling, Raft or the network.
package history

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
)

// FileName is what the history's file is called in a data directory.
const FileName = "history.db"

// lockTimeout is how long Open waits for another process that holds the file.
const lockTimeout = time.Second

// formatVersion is that of the buckets below. A file of a newer one is refused; version 2
// added the order of changes.
const formatVersion = 2

// The buckets of the file, and the keys of the one that is not a set of records.
var (
	bucketMeta   = []byte("meta")
	bucketJobs   = []byte("jobs")   // ID, attempt -> checksum, wire.Job
	bucketEnded  = []byte("ended")  // end, ID, attempt -> nothing
	bucketArrays = []byte("arrays") // array ID, ID, attempt -> nothing
	bucketOrder  = []byte("order")  // index of the entry that ended it, ID, attempt -> nothing

	keyVersion = []byte("version")
	keyIndex   = []byte("index")
)

// History is one replica's job history. Its methods may be called at any time from any
// goroutine until Close; only one Run may be active.
type History struct {
	db     *file
	logger hclog.Logger
	index  atomic.Uint64         // written by Run's goroutine
	failed atomic.Pointer[error] // see WriteErr
	size   atomic.Pointer[size]  // as Prune has last seen it
	hole   gap
	ended  *endCounts // a pointer keeps History comparable
	epoch  string     // random; tells the cursors of Batches from those of another file

	retention time.Duration // a longer time between two views may have hidden a job's end
	complete  position      // as it was when the file was opened
}

// keptAtLeast is how long the state is assumed to keep a finished job, unless Keeps says otherwise.
const keptAtLeast = 30 * time.Minute

// Keeps sets how long the state keeps finished jobs. Call it before Run.
func (h *History) Keeps(retention time.Duration) { h.retention = retention / 2 }

// Open opens the history file, or makes it. It waits up to a second for another process
// that has it open and then returns a Conflict error. Close must be called.
func Open(path string, logger hclog.Logger) (*History, error) {
	logger.Info("opening job history", "path", path)
	db, err := openFile(path, logger)
	if err != nil {
		return nil, err
	}
	h := &History{
		db: db, logger: logger, retention: keptAtLeast, hole: gap{found: make(chan struct{}, 1)}, ended: &endCounts{},
		epoch: rand.Text(),
	}
	if err := db.Update(h.prepare); err != nil {
		_ = db.Close()
		return nil, fmt.Errorf("open job history %q: %w", path, err)
	}
	return h, nil
}

// Close releases the file. Run must have returned.
func (h *History) Close() error { return h.db.Close() }

// Err returns an error that names the file and the remedy once the file was found corrupt. Nothing is
// read or written from then on, and Index stops before the next finished job.
func (h *History) Err() error { return h.db.check() }

// WriteErr returns why finished jobs are not being written: Err as Run has last seen it, or the failure of the last
// attempt. It reads memory only.
func (h *History) WriteErr() error {
	if err := h.db.err(); err != nil {
		return err
	}
	if err := h.failed.Load(); err != nil {
		return fmt.Errorf("job history cannot be written, and is retried: %w", *err)
	}
	return nil
}

// Index returns the Raft index up to which the history is complete: every job that the
// state had as ended at that index is on disk. The leader forgets only what is below.
// It goes back when the state does: after a restore from a backup, and while the log is
// replayed after a start.
func (h *History) Index() uint64 { return h.index.Load() }

// prepare makes what a new file lacks and reads the index of an old one.
func (h *History) prepare(tx *bolt.Tx) error {
	for _, name := range [][]byte{
		bucketMeta, bucketJobs, bucketEnded, bucketArrays, bucketOrder, bucketSteps, bucketStepOrder,
		bucketScripts, bucketTexts, bucketTextUses, bucketReruns, bucketSummaries, bucketSummarySpans,
		bucketBatches, bucketBatchIDs, bucketBatchEnds, bucketImported, bucketImportedArrays,
	} {
		if _, err := tx.CreateBucketIfNotExists(name); err != nil {
			return h.db.fail(err)
		}
	}
	meta := tx.Bucket(bucketMeta)
	version := meta.Get(keyVersion)
	if version == nil {
		return meta.Put(keyVersion, binary.BigEndian.AppendUint64(nil, formatVersion))
	}
	switch found := number(version); {
	case found > formatVersion:
		return core.Errorf(core.Invalid, "it has format %d and this version of Rowel supports %d: run the version that wrote it", found, formatVersion)
	case found < formatVersion:
		if err := addOrder(tx); err != nil {
			return err
		}
		if err := meta.Put(keyVersion, binary.BigEndian.AppendUint64(nil, formatVersion)); err != nil {
			return err
		}
	}
	h.index.Store(number(meta.Get(keyIndex)))
	if whole := meta.Get(keyWhole); len(whole) == 16 {
		h.complete = position{number(whole[:8]), time.Unix(0, int64(number(whole[8:])))}
	}
	if from := meta.Get(keyHole); from != nil {
		h.hole.open, h.hole.after = true, number(from)
	}
	return nil
}

// number reads a counter of the meta bucket; anything but eight bytes is 0.
func number(value []byte) uint64 {
	if len(value) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(value)
}

// readTime reads a time of the meta bucket; a missing one is zero.
func readTime(tx *bolt.Tx, key []byte) time.Time {
	if nanoseconds := number(tx.Bucket(bucketMeta).Get(key)); nanoseconds > 0 {
		return time.Unix(0, int64(nanoseconds))
	}
	return time.Time{}
}

// raiseTime stores a time in the meta bucket, unless that has a later one.
func raiseTime(tx *bolt.Tx, key []byte, t time.Time) error {
	if !t.After(readTime(tx, key)) {
		return nil
	}
	return tx.Bucket(bucketMeta).Put(key, endedPrefix(t))
}
