package logstore

import (
	"encoding/binary"
	"hash/crc32"
)

// A batch is what one append wrote, little-endian:
//
//	crc32c  4  over all that follows
//	size    4  of the entries, in bytes
//	token   8  of the round
//	first   8  index of the first entry
//	entries    for each: size 4, record (see record.go)
//
// and zeros to the end of the page.
const walBatchHeader = 4 + 4 + 8 + 8

// batch returns records that follow each other in the log as one batch.
func (h walHeader) batch(first uint64, records [][]byte) []byte {
	size := 0
	for _, record := range records {
		size += 4 + len(record)
	}
	b := make([]byte, walBatchHeader, (walBatchHeader+size+walPage-1)/walPage*walPage)
	binary.LittleEndian.PutUint32(b[4:], uint32(size))
	binary.LittleEndian.PutUint64(b[8:], h.token)
	binary.LittleEndian.PutUint64(b[16:], first)
	for _, record := range records {
		b = binary.LittleEndian.AppendUint32(b, uint32(len(record)))
		b = append(b, record...)
	}
	binary.LittleEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	return b[:cap(b)]
}

// readBatch returns the entries of the whole batch of this round that stands at a place
// in the file, and where the next one would. There is none if ok is false.
func (h walHeader) readBatch(file []byte, at int64) (entries []Record, next int64, ok bool) {
	b := file[at:]
	if len(b) < walBatchHeader || binary.LittleEndian.Uint64(b[8:]) != h.token {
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
	for place := uint64(walBatchHeader); place < uint64(len(b)); index++ {
		if place+4 > uint64(len(b)) {
			return nil, at, false
		}
		length := uint64(binary.LittleEndian.Uint32(b[place:]))
		if place += 4; place+length > uint64(len(b)) {
			return nil, at, false
		}
		entries = append(entries, Record{Index: index, Bytes: b[place:][:length:length], File: walFile, Offset: at + int64(place)})
		place += length
	}
	return entries, at + (int64(len(b))+walPage-1)/walPage*walPage, true
}
