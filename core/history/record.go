package history

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	recordKeyBytes = 12 // ID, attempt
	checksumBytes  = 4
)

// castagnoli finds the bits that a disk turned: bbolt checks its meta pages only.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// encoding makes equal records equal bytes, so that a record already there is not
// written again.
var encoding = proto.MarshalOptions{Deterministic: true}

// recordKey sorts by ID, then attempt.
func recordKey(id core.JobID, attempt uint32) []byte {
	return binary.BigEndian.AppendUint32(idPrefix(id), attempt)
}

// AttemptOf returns the number of the attempt that a record is about. A job that was queued
// again and ended before it started again has ended in the attempt that it waited for.
func AttemptOf(job *core.Job) uint32 {
	if job.StartedAt.IsZero() && job.Attempt > 0 {
		return job.Attempt + 1
	}
	return job.Attempt
}

// splitRecordKey is the inverse of recordKey; a key of another length gives zeros.
func splitRecordKey(key []byte) (id core.JobID, attempt uint32) {
	if len(key) != recordKeyBytes {
		return 0, 0
	}
	return core.JobID(binary.BigEndian.Uint64(key)), binary.BigEndian.Uint32(key[8:])
}

// idPrefix begins the keys of all attempts of a job, and of an array's elements in the
// bucket of arrays.
func idPrefix(id core.JobID) []byte { return binary.BigEndian.AppendUint64(nil, uint64(id)) }

// endedKey sorts by end, then by ID and attempt.
func endedKey(end time.Time, record []byte) []byte { return append(endedPrefix(end), record...) }

// endedPrefix sorts as time does.
func endedPrefix(end time.Time) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(clamp(end).UnixNano()))
}

// clamp limits a time to the years 1970 to 2242, in which Unix nanoseconds and durations do not overflow.
func clamp(t time.Time) time.Time {
	const last = 1 << 33
	if seconds := t.Unix(); seconds < 0 || seconds > last {
		return time.Unix(min(max(seconds, 0), last), 0).UTC()
	}
	return t
}

// encodeRecord returns a checksum over the key and the job, then the job: a record that
// ended up under another's key is as wrong as one with a turned bit.
func encodeRecord(key []byte, job *core.Job) ([]byte, error) {
	value, err := encoding.MarshalAppend(make([]byte, checksumBytes, 256), wire.FromJob(job))
	if err != nil {
		return nil, fmt.Errorf("encode job %s: %w", job.DisplayID(), err)
	}
	binary.BigEndian.PutUint32(value, checksum(key, value[checksumBytes:]))
	return value, nil
}

// decodeRecord is the inverse of encodeRecord. The job shares nothing with value.
func decodeRecord(key, value []byte) (*core.Job, error) {
	if len(key) != recordKeyBytes || len(value) < checksumBytes {
		return nil, fmt.Errorf("record has %d bytes under a key of %d", len(value), len(key))
	}
	if binary.BigEndian.Uint32(value) != checksum(key, value[checksumBytes:]) {
		return nil, fmt.Errorf("checksum mismatch")
	}
	var message wire.Job
	if err := proto.Unmarshal(value[checksumBytes:], &message); err != nil {
		return nil, err
	}
	return wire.ToJob(&message)
}

func checksum(key, job []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, job)
}

// finders are the buckets that find records, and the keys by which they do.
var finders = []struct {
	bucket []byte
	key    func(job *core.Job, record []byte) []byte // nil: it does not find this one
}{
	{bucketEnded, func(job *core.Job, record []byte) []byte { return endedKey(job.EndedAt, record) }},
	{bucketOrder, func(job *core.Job, record []byte) []byte { return orderKey(job.ModifyIndex, record) }},
	{bucketArrays, func(job *core.Job, record []byte) []byte {
		if job.ArrayID == 0 && job.HetLeader() == 0 {
			return nil
		}
		return append(idPrefix(job.WholeID()), record...)
	}},
}

// orderKey sorts by the entry that ended a job, then by ID and attempt: the same on every
// replica.
func orderKey(index uint64, record []byte) []byte {
	return append(binary.BigEndian.AppendUint64(nil, index), record...)
}

// put writes one job's record and what finds it, or nothing if it is there already.
func put(tx *bolt.Tx, job *core.Job) error {
	key := recordKey(job.ID, AttemptOf(job))
	value, err := encodeRecord(key, job)
	if err != nil {
		return err
	}
	jobs := tx.Bucket(bucketJobs)
	if old := jobs.Get(key); old != nil {
		if bytes.Equal(old, value) {
			return nil
		}
		if err := unlink(tx, key, old); err != nil {
			return err
		}
		if before, err := decodeRecord(key, old); err == nil && !before.SubmittedAt.Equal(job.SubmittedAt) {
			if _, err := dropScript(tx, keyOf(before)); err != nil {
				return err
			}
		}
	}
	for _, finder := range finders {
		if by := finder.key(job, key); by != nil {
			if err := tx.Bucket(finder.bucket).Put(by, nil); err != nil {
				return err
			}
		}
	}
	return jobs.Put(key, value)
}

// unlink removes what finds a record that is about to go. One that cannot be read leaves its
// entries behind; queries pass over entries that their record denies.
func unlink(tx *bolt.Tx, key, old []byte) error {
	job, err := decodeRecord(key, old)
	if err != nil {
		return nil
	}
	for _, finder := range finders {
		if by := finder.key(job, key); by != nil {
			if err := tx.Bucket(finder.bucket).Delete(by); err != nil {
				return err
			}
		}
	}
	return nil
}

// addOrder gives a file of the first format the order of its records.
func addOrder(tx *bolt.Tx) error {
	order := tx.Bucket(bucketOrder)
	return tx.Bucket(bucketJobs).ForEach(func(key, value []byte) error {
		job, err := decodeRecord(key, value)
		if err != nil {
			return nil // queries report it
		}
		return order.Put(orderKey(job.ModifyIndex, key), nil)
	})
}
