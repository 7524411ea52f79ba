package snapshots

import (
	"crypto/sha256"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
)

// decodedRecord is a record after all the work that needs no other record.
type decodedRecord struct {
	position
	err     error
	message *wire.SnapshotRecord // nil if job is set

	job  *core.Job // not of an array, whose elements share their specification
	hash [sha256.Size]byte
}

// decoder decodes one batch of records.
type decoder struct {
	renew  uint64 // see loader
	hasher db.Hasher
	spare  *wire.SnapshotRecord // see recycle
}

// decodeBatch may run concurrently with itself and with the loader.
func decodeBatch(batch []encodedRecord, renew uint64) []decodedRecord {
	d, records := &decoder{renew: renew}, make([]decodedRecord, len(batch))
	for i, encoded := range batch {
		record := &records[i]
		if record.position, record.err = encoded.position, encoded.err; record.err == nil {
			record.message, record.err = d.decode(encoded.data)
		}
		if job := record.message.GetJob(); record.err == nil && job.GetSpec() != nil && job.GetArrayId() == 0 {
			d.convertJob(record)
		}
	}
	return records
}

func (d *decoder) convertJob(record *decodedRecord) {
	if record.job, record.err = wire.ToJob(record.message.GetJob()); record.err != nil {
		return
	}
	if d.renew > 0 {
		record.job.ModifyIndex = d.renew
	}
	record.hash = d.hasher.Record(record.job)
	d.recycle(record.message)
	record.message = nil
}

// decode refuses unknown fields. A job without tasks may be a remnant of the spare record.
func (d *decoder) decode(data []byte) (*wire.SnapshotRecord, error) {
	message := d.spare
	d.spare = nil
	if message != nil {
		known := proto.UnmarshalOptions{Merge: true, DiscardUnknown: true}.Unmarshal(data, message) == nil &&
			proto.Size(message) == len(data)
		if job := message.GetJob(); known && (job == nil || job.GetSpec().GetTasks() > 0) {
			return message, nil
		}
	}
	message = new(wire.SnapshotRecord)
	return message, wire.UnmarshalKnown(data, message)
}

// recycle takes back the record of a job, whose messages are large, for the next one.
func (d *decoder) recycle(message *wire.SnapshotRecord) {
	job := message.GetJob()
	spec := job.GetSpec()
	job.Reset()
	spec.Reset()
	job.Spec, d.spare = spec, message
}
