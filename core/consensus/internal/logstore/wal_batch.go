package logstore

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// Each append writes one batch. Layout (little-endian, sizes in bytes):
//
//	crc32c  4  over all that follows
//	size    4  of the entries, in bytes
//	salt    8  from the header
//	first   8  index of the first entry
//	entries    for each: size 4, record (see record.go)
//
// The batch is padded with zeros to a page boundary.
const walBatchHeader = 4 + 4 + 8 + 8

// encodeBatch encodes consecutive records, starting at index first. It reuses buffer, which may be nil.
func (h walHeader) encodeBatch(buffer []byte, first uint64, records [][]byte) []byte {
	size := 0
	for _, record := range records {
		size += 4 + len(record)
	}
	padded := (walBatchHeader + size + walPage - 1) / walPage * walPage
	b := slices.Grow(buffer[:0], padded)[:walBatchHeader]
	binary.LittleEndian.PutUint32(b[4:], uint32(size))
	binary.LittleEndian.PutUint64(b[8:], h.salt)
	binary.LittleEndian.PutUint64(b[16:], first)
	for _, record := range records {
		b = binary.LittleEndian.AppendUint32(b, uint32(len(record)))
		b = append(b, record...)
	}
	binary.LittleEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	clear(b[len(b):padded])
	return b[:padded]
}

// decodeBatch returns the records of the batch at a file offset, and the offset of the next batch. ok is false
// unless the batch is intact and of this generation.
func (h walHeader) decodeBatch(file []byte, at int64) (entries []Record, next int64, ok bool) {
	b := file[at:]
	if len(b) < walBatchHeader || binary.LittleEndian.Uint64(b[8:]) != h.salt {
		return nil, at, false
	}
	size := uint64(binary.LittleEndian.Uint32(b[4:]))
	if size > uint64(len(b)-walBatchHeader) {
		return nil, at, false
	}
	b = b[:walBatchHeader+size]
	if binary.LittleEndian.Uint32(b) != crc32.Checksum(b[4:], castagnoli) {
		return nil, at, false
	}
	index := binary.LittleEndian.Uint64(b[16:])
	for offset := uint64(walBatchHeader); offset < uint64(len(b)); index++ {
		if offset+4 > uint64(len(b)) {
			return nil, at, false
		}
		length := uint64(binary.LittleEndian.Uint32(b[offset:]))
		if offset += 4; offset+length > uint64(len(b)) {
			return nil, at, false
		}
		entries = append(entries, Record{
			Index: index, Bytes: b[offset:][:length:length], File: walFile, Offset: at + int64(offset),
		})
		offset += length
	}
	return entries, at + (int64(len(b))+walPage-1)/walPage*walPage, true
}
