package logstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// Log record layout (little-endian, sizes in bytes):
//
//	crc32c    4  over the entry's index and all that follows
//	version   1
//	type      1
//	term      8
//	appended  8  Unix nanoseconds, 0 for none
//	data len  4
//	data, then extensions to the end
//
// bbolt does not checksum data pages. The record's checksum includes its key, the index, and so also detects a
// record under the wrong key.
const (
	recordVersion    = 1
	recordHeaderSize = 4 + 1 + 1 + 8 + 8 + 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// encodeRecord returns entry as a record.
func encodeRecord(entry *raft.Log) []byte {
	b := make([]byte, recordHeaderSize, recordHeaderSize+len(entry.Data)+len(entry.Extensions))
	b[4] = recordVersion
	b[5] = byte(entry.Type)
	binary.LittleEndian.PutUint64(b[6:], entry.Term)
	if !entry.AppendedAt.IsZero() {
		binary.LittleEndian.PutUint64(b[14:], uint64(entry.AppendedAt.UnixNano()))
	}
	binary.LittleEndian.PutUint32(b[22:], uint32(len(entry.Data)))
	b = append(b, entry.Data...)
	b = append(b, entry.Extensions...)
	binary.LittleEndian.PutUint32(b, recordChecksum(entry.Index, b))
	return b
}

// decodeRecord verifies the record stored under index and copies it into entry.
func decodeRecord(index uint64, b []byte, entry *raft.Log) error {
	return aliasRecord(index, bytes.Clone(b), entry)
}

// aliasRecord is decodeRecord without the copy, for a record that never changes.
func aliasRecord(index uint64, b []byte, entry *raft.Log) error {
	if len(b) < recordHeaderSize {
		return fmt.Errorf("%w: truncated record of %d bytes", datadir.ErrCorrupt, len(b))
	}
	if sum := recordChecksum(index, b); sum != binary.LittleEndian.Uint32(b) {
		return fmt.Errorf("%w: checksum mismatch", datadir.ErrCorrupt)
	}
	if b[4] != recordVersion {
		return fmt.Errorf("record version %d, this rowel reads %d", b[4], recordVersion)
	}
	body := b[recordHeaderSize:]
	size := binary.LittleEndian.Uint32(b[22:])
	if uint64(size) > uint64(len(body)) {
		return fmt.Errorf("%w: %d bytes of data declared, %d present", datadir.ErrCorrupt, size, len(body))
	}
	*entry = raft.Log{Index: index, Type: raft.LogType(b[5]), Term: binary.LittleEndian.Uint64(b[6:])}
	if appended := binary.LittleEndian.Uint64(b[14:]); appended != 0 {
		entry.AppendedAt = time.Unix(0, int64(appended))
	}
	if size > 0 {
		entry.Data = body[:size:size]
	}
	if extensions := body[size:]; len(extensions) > 0 {
		entry.Extensions = slices.Clip(extensions)
	}
	return nil
}

func recordChecksum(index uint64, record []byte) uint32 {
	var key [8]byte
	binary.BigEndian.PutUint64(key[:], index)
	return crc32.Update(crc32.Checksum(key[:], castagnoli), castagnoli, record[4:])
}

// addChecksum prefixes a value with its CRC-32C.
func addChecksum(value []byte) []byte {
	b := binary.LittleEndian.AppendUint32(make([]byte, 0, 4+len(value)), crc32.Checksum(value, castagnoli))
	return append(b, value...)
}

// stripChecksum verifies the output of addChecksum and returns a copy of the value. name is used in errors.
func stripChecksum(name string, b []byte) ([]byte, error) {
	if len(b) < 4 || binary.LittleEndian.Uint32(b) != crc32.Checksum(b[4:], castagnoli) {
		return nil, fmt.Errorf("%s: %w: checksum mismatch", name, datadir.ErrCorrupt)
	}
	return append([]byte{}, b[4:]...), nil
}

// Record is an encoded log entry and its location. Bytes stays valid after the scan.
type Record struct {
	Index  uint64
	Bytes  []byte
	File   string // relative to the data directory
	Offset int64
}

// Decode verifies the record's checksum and fills entry. The error does not include the record's location.
func (r Record) Decode(entry *raft.Log) error { return decodeRecord(r.Index, r.Bytes, entry) }

// IsConfiguration reports whether the record holds a Raft configuration. It does not verify the checksum.
func (r Record) IsConfiguration() bool {
	return len(r.Bytes) >= recordHeaderSize && raft.LogType(r.Bytes[5]) == raft.LogConfiguration
}
