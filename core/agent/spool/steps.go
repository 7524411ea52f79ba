package spool

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

// A file in records/ is a sequence of frames: the length and the CRC-32 of a wire.StepRecord, both big-endian, then
// the record. The shim appends and the agent reads.
const (
	stepHeaderBytes = 8
	maxStepBytes    = 256 << 10 // of one frame, and of one read
)

// StepsPath returns the file with the finished steps of an attempt.
func (s *Spool) StepsPath(a Attempt) string { return filepath.Join(s.dir, "records", a.String()) }

// AppendStep adds the record of a finished step. Calls for one attempt must not overlap.
func (s *Spool) AppendStep(a Attempt, record *wire.StepRecord) error {
	frame, err := proto.MarshalOptions{}.MarshalAppend(make([]byte, stepHeaderBytes, 256), record)
	if err != nil {
		return fmt.Errorf("encode step record: %w", err)
	}
	if len(frame) > maxStepBytes {
		return fmt.Errorf("step record too large: %d bytes, the limit is %d", len(frame), maxStepBytes)
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-stepHeaderBytes))
	binary.BigEndian.PutUint32(frame[4:], crc32.ChecksumIEEE(frame[stepHeaderBytes:]))
	file, err := s.OpenFile(s.StepsPath(a), os.O_WRONLY|os.O_APPEND|os.O_CREATE)
	if err == nil {
		err = errors.Join(s.appendAll(file, frame), file.Close())
	}
	if err != nil {
		return fmt.Errorf("append step record: %w", err)
	}
	return nil
}

// ReadSteps returns up to 256 KiB of records from an offset, and the offset after them. It stops at an incomplete
// or corrupt frame. The error is fs.ErrNotExist if the attempt has no finished steps.
func (s *Spool) ReadSteps(a Attempt, offset int64) (records []*wire.StepRecord, next int64, err error) {
	file, err := os.Open(s.StepsPath(a))
	if err != nil {
		return nil, offset, fmt.Errorf("read step records: %w", err)
	}
	defer file.Close()
	data, err := io.ReadAll(io.NewSectionReader(file, offset, maxStepBytes))
	if err != nil {
		return nil, offset, fmt.Errorf("read step records: %w", err)
	}
	records, used := decodeSteps(data)
	return records, offset + int64(used), nil
}

func decodeSteps(data []byte) (records []*wire.StepRecord, used int) {
	for rest := data; len(rest) >= stepHeaderBytes; rest = data[used:] {
		size, sum, body := binary.BigEndian.Uint32(rest), binary.BigEndian.Uint32(rest[4:]), rest[stepHeaderBytes:]
		if size == 0 || uint64(size) > uint64(len(body)) {
			break
		}
		record := &wire.StepRecord{}
		if crc32.ChecksumIEEE(body[:size]) != sum || proto.Unmarshal(body[:size], record) != nil {
			break
		}
		records, used = append(records, record), used+stepHeaderBytes+int(size)
	}
	return records, used
}

// AttemptsWithSteps lists the attempts that have step records.
func (s *Spool) AttemptsWithSteps() ([]Attempt, error) {
	entries, err := os.ReadDir(filepath.Join(s.dir, "records"))
	if err != nil {
		return nil, fmt.Errorf("list step records: %w", err)
	}
	var attempts []Attempt
	for _, entry := range entries {
		if attempt, err := ParseAttempt(entry.Name()); err == nil {
			attempts = append(attempts, attempt)
		}
	}
	return attempts, nil
}

// ForgetSteps removes the step records of an attempt.
func (s *Spool) ForgetSteps(a Attempt) error { return dropFile(s.StepsPath(a)) }
