package snapshots

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"

	"google.golang.org/protobuf/encoding/protowire"
)

// MaxRecordBytes bounds one record: far above the largest that can be written, a job
// with its payload, and small enough for any controller's memory.
const MaxRecordBytes = 64 << 20

// batchBytes is the size from which records are passed on for decoding.
const batchBytes = 64 << 10

// reader takes a snapshot's stream apart and sums what passes. Memory grows with
// what the stream really has, not with the lengths that it claims.
type reader struct {
	in      *bufio.Reader
	sum     hash.Hash64
	records uint64  // read so far
	offset  int64   // of the next byte
	last    [1]byte // for ReadByte
}

func newReader(r io.Reader) *reader {
	return &reader{in: bufio.NewReaderSize(r, 64<<10), sum: newChecksum()}
}

// position is the place of a record in the stream.
type position struct {
	number uint64 // from 1
	offset int64
}

func (p position) wrap(err error) error {
	return fmt.Errorf("record %d at byte %d: %w", p.number, p.offset, err)
}

// encodedRecord is a record, or the reason why it could not be read.
type encodedRecord struct {
	position
	data []byte
	err  error
}

// ReadByte reads one summed byte, for binary.ReadUvarint.
func (r *reader) ReadByte() (byte, error) {
	b, err := r.in.ReadByte()
	if err != nil {
		return 0, err
	}
	r.offset, r.last[0] = r.offset+1, b
	r.sum.Write(r.last[:]) // a hash never fails
	return b, nil
}

// batches yields the records up to the one that ends the snapshot, or to the first that cannot be read.
func (r *reader) batches(yield func([]encodedRecord) bool) {
	for last := false; !last; {
		var batch []encodedRecord
		for buffer := make([]byte, 0, batchBytes+batchBytes/8); !last && len(buffer) < batchBytes; {
			r.records++
			record, start := encodedRecord{position: position{r.records, r.offset}}, len(buffer)
			buffer, record.err = r.appendRecord(buffer)
			if errors.Is(record.err, io.EOF) || errors.Is(record.err, io.ErrUnexpectedEOF) {
				record.err = errTruncated
			}
			record.data = buffer[start:]
			field, _, _ := protowire.ConsumeTag(record.data)
			batch, last = append(batch, record), record.err != nil || field == endField || len(record.data) == 0
		}
		if !yield(batch) {
			return
		}
	}
}

var errTruncated = fmt.Errorf("the snapshot is truncated: %w", io.ErrUnexpectedEOF)

// endField is the number of SnapshotRecord.end.
const endField = 7

func (r *reader) appendRecord(buffer []byte) ([]byte, error) {
	size, err := binary.ReadUvarint(r)
	if err != nil {
		return buffer, err
	}
	if size > MaxRecordBytes {
		return buffer, fmt.Errorf("it claims %d bytes, the limit is %d", size, MaxRecordBytes)
	}
	for left := int(size); left > 0; {
		part, err := r.in.Peek(min(left, r.in.Size()))
		if err != nil {
			return buffer, err
		}
		r.sum.Write(part)
		buffer, left, r.offset = append(buffer, part...), left-len(part), r.offset+int64(len(part))
		_, _ = r.in.Discard(len(part)) // cannot fail after Peek
	}
	return buffer, nil
}

// trailer reads the checksum and makes sure that nothing follows it.
func (r *reader) trailer() error {
	sum := r.sum.Sum64()
	var trailer [trailerBytes]byte
	if _, err := io.ReadFull(r.in, trailer[:]); err != nil {
		return fmt.Errorf("checksum at byte %d: the snapshot is truncated: %w", r.offset, err)
	}
	if told := binary.BigEndian.Uint64(trailer[:]); told != sum {
		return fmt.Errorf("checksum mismatch at byte %d: stored %016x, computed %016x", r.offset, told, sum)
	}
	if _, err := r.in.ReadByte(); !errors.Is(err, io.EOF) {
		if err != nil {
			return fmt.Errorf("end of the snapshot at byte %d: %w", r.offset+trailerBytes, err)
		}
		return fmt.Errorf("end of the snapshot at byte %d: more bytes follow", r.offset+trailerBytes)
	}
	return nil
}
