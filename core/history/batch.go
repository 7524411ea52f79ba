package history

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Versions without imports ignore these buckets. A batch's ID is the same on every controller, and its number is local.
var (
	bucketBatches        = []byte("batches")         // number -> a bucket with the keys below
	bucketBatchIDs       = []byte("batch-ids")       // ID -> number; it outlasts the batch, which is then not copied back
	bucketBatchEnds      = []byte("batch-ends")      // last end, number -> first end, first submission
	bucketImported       = []byte("imported")        // job key -> number, digest
	bucketImportedArrays = []byte("imported-arrays") // ID of an array or heterogeneous job, number -> nothing

	keyBatchHead  = []byte("head")  // wire.ImportBatch without jobs
	keyBatchJobs  = []byte("jobs")  // compressed wire.StoredJobs
	keyBatchSteps = []byte("steps") // compressed wire.StoredJobSteps
)

const numberBytes = 4

// batchNumber is the key of a batch in bucketBatches.
type batchNumber [numberBytes]byte

// batch is the content of a stored batch.
type batch struct {
	head  *wire.ImportBatch
	jobs  []*wire.StoredJob
	steps [][]byte // of each job
}

func storedKey(job *wire.StoredJob) []byte { return jobKey(job.GetId(), job.GetSubmittedUnixNano()) }

// locate returns where an imported job is stored.
func locate(tx *bolt.Tx, key []byte) (at batchNumber, digest uint32, found bool) {
	value := tx.Bucket(bucketImported).Get(key)
	if len(value) != numberBytes+4 {
		return at, 0, false
	}
	return batchNumber(value), binary.BigEndian.Uint32(value[numberBytes:]), true
}

// readPart decodes one value of a batch. It leaves the message empty if there is no such batch.
func (h *History) readPart(tx *bolt.Tx, at batchNumber, part []byte, into proto.Message) (err error) {
	bucket := tx.Bucket(bucketBatches).Bucket(at[:])
	if bucket == nil {
		return nil
	}
	value := bucket.Get(part)
	if !bytes.Equal(part, keyBatchHead) {
		value, err = decompress(value)
	}
	if err == nil {
		err = proto.Unmarshal(value, into)
	}
	if err != nil {
		return corruptFile(h.db.handle.Name(), err)
	}
	return nil
}

// readBatch returns a batch, which has no jobs if it does not exist.
func (h *History) readBatch(tx *bolt.Tx, at batchNumber) (*batch, error) {
	var head wire.ImportBatch
	var jobs wire.StoredJobs
	var steps wire.StoredJobSteps
	for i, part := range []proto.Message{&head, &jobs, &steps} {
		if err := h.readPart(tx, at, [][]byte{keyBatchHead, keyBatchJobs, keyBatchSteps}[i], part); err != nil {
			return nil, err
		}
	}
	if len(steps.GetSteps()) != len(jobs.GetJobs()) {
		return nil, corruptFile(h.db.handle.Name(), "the steps of imported jobs are incomplete")
	}
	return &batch{&head, jobs.GetJobs(), steps.GetSteps()}, nil
}

// eachEntry calls do with the index entries of a batch that has jobs.
func (b *batch) eachEntry(tx *bolt.Tx, at batchNumber, do func(index *bolt.Bucket, key, value []byte) error) (err error) {
	imported, arrays := tx.Bucket(bucketImported), tx.Bucket(bucketImportedArrays)
	var lastEnd, firstEnd, firstSubmission uint64 = 0, math.MaxUint64, math.MaxUint64
	for _, job := range b.jobs {
		end := uint64(job.GetEndedUnixNano())
		lastEnd, firstEnd = max(lastEnd, end), min(firstEnd, end)
		firstSubmission = min(firstSubmission, uint64(job.GetSubmittedUnixNano()), end)
		err = errors.Join(err, do(imported, storedKey(job), binary.BigEndian.AppendUint32(bytes.Clone(at[:]), job.GetDigest())))
		if job.GetWholeId() != job.GetId() {
			err = errors.Join(err, do(arrays, append(idPrefix(core.JobID(job.GetWholeId())), at[:]...), nil))
		}
	}
	key := append(binary.BigEndian.AppendUint64(nil, lastEnd), at[:]...)
	span := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, firstEnd), firstSubmission)
	return errors.Join(err, do(tx.Bucket(bucketBatchEnds), key, span))
}

// write stores a batch with its index entries, unless it has no jobs.
func (b *batch) write(tx *bolt.Tx, at batchNumber) error {
	if len(b.jobs) == 0 {
		return nil
	}
	head, headErr := proto.Marshal(b.head)
	jobs, jobsErr := proto.Marshal(&wire.StoredJobs{Jobs: b.jobs})
	steps, stepsErr := proto.Marshal(&wire.StoredJobSteps{Steps: b.steps})
	// In a bucket of its own, a large value is not written again with its neighbours.
	bucket, err := tx.Bucket(bucketBatches).CreateBucket(at[:])
	if err := errors.Join(headErr, jobsErr, stepsErr, err); err != nil {
		return err
	}
	return errors.Join(
		bucket.Put(keyBatchHead, head), bucket.Put(keyBatchJobs, compress(jobs)), bucket.Put(keyBatchSteps, compress(steps)),
		b.eachEntry(tx, at, (*bolt.Bucket).Put))
}

// remove deletes the selected jobs of a stored batch, with their scripts, and returns their number.
func (h *History) remove(tx *bolt.Tx, at batchNumber, selected func(key []byte) bool) (int, error) {
	old, err := h.readBatch(tx, at)
	if err != nil || len(old.jobs) == 0 {
		return 0, err
	}
	err = errors.Join(tx.Bucket(bucketBatches).DeleteBucket(at[:]),
		old.eachEntry(tx, at, func(index *bolt.Bucket, key, _ []byte) error { return index.Delete(key) }))
	rest := batch{head: old.head}
	for i, job := range old.jobs {
		if key := storedKey(job); !selected(key) {
			rest.jobs, rest.steps = append(rest.jobs, job), append(rest.steps, old.steps[i])
		} else if _, dropErr := dropScript(tx, key); dropErr != nil {
			return 0, dropErr
		}
	}
	return len(old.jobs) - len(rest.jobs), errors.Join(err, rest.write(tx, at))
}
