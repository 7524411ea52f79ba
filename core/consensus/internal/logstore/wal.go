package logstore

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// wal is the write-ahead log in front of the bbolt file. An append takes one synchronous write, whereas a bbolt
// transaction syncs twice and writes a page per tree level. When the WAL is full, the store flushes it to bbolt in
// one transaction and starts a new generation.
//
// The file has a fixed size. Its first two pages hold the headers of the last two generations. Batches follow,
// page-aligned so that a torn write cannot corrupt an earlier batch. A wal is not safe for concurrent use.
type wal struct {
	file   *os.File
	info   fs.FileInfo
	header walHeader
	end    int64  // offset of the next batch
	first  uint64 // first log index in this generation; 0 if it is empty
	buffer []byte // for encoding all but large batches
}

const (
	walFile     = "raft.wal"
	walPage     = 4096
	walStart    = 2 * walPage // offset of the first batch
	walBytes    = 4 << 20
	walCapacity = walBytes - walStart
)

// createWAL creates the file atomically, by renaming a temporary file.
func createWAL(dir, owner string) error {
	// Fill the file with zeros so that appends need no metadata update and no free space. fallocate is not enough: if
	// the ext4 journal aborts during the first write to a reserved block, the data is lost although fdatasync
	// succeeds.
	content := make([]byte, walBytes)
	for generation := range uint64(2) {
		copy(content[generation*walPage:], newWALHeader(owner, generation).encode())
	}
	if err := renameio.WriteFile(filepath.Join(dir, walFile), content, 0o600, renameio.WithTempDir(dir)); err != nil {
		return fmt.Errorf("create %s: %w", walFile, err)
	}
	return datadir.Sync(dir)
}

// openWAL opens the file for appending after its last intact batch.
func openWAL(dir string, contents walContents) (*wal, error) {
	file, err := os.OpenFile(filepath.Join(dir, walFile), os.O_RDWR|unix.O_DSYNC, 0)
	if err != nil {
		return nil, err
	}
	// Creating or reading the file leaves large folios in the page cache, and each append would walk all blocks of one.
	_ = unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED) // only advice
	w := &wal{file: file, header: contents.header, end: contents.end, buffer: make([]byte, 256<<10)}
	if len(contents.records) > 0 {
		w.first = contents.records[0].Index
	}
	if w.info, err = file.Stat(); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return w, nil
}

// fits reports whether the current generation has room for a batch of this size.
func (w *wal) fits(bytes int) bool { return w.end+int64(bytes) <= walBytes }

// append adds a batch and returns when it is on disk.
func (w *wal) append(first uint64, batch []byte) error {
	if _, err := w.file.WriteAt(batch, w.end); err != nil {
		return err
	}
	w.end += int64(len(batch))
	if w.first == 0 {
		w.first = first
	}
	return nil
}

// reset starts a new generation, which invalidates all batches in the file.
func (w *wal) reset() error {
	next := newWALHeader(w.header.owner, w.header.generation+1)
	if _, err := w.file.WriteAt(next.encode(), int64(next.generation%2)*walPage); err != nil {
		return err
	}
	w.header, w.end, w.first = next, walStart, 0
	return nil
}

// walHeader starts a generation. Layout (little-endian): magic "RWLWAL01", generation 8, salt 8, owner 32, crc32c
// 4.
type walHeader struct {
	owner      string // incarnation of the store
	generation uint64
	salt       uint64 // random; distinguishes this generation's batches from stale ones and from entry data
}

const (
	walMagic       = "RWLWAL01"
	walHeaderBytes = 8 + 8 + 8 + 32 + 4
)

func newWALHeader(owner string, generation uint64) walHeader {
	var salt [8]byte
	_, _ = rand.Read(salt[:]) // never fails, see crypto/rand
	return walHeader{owner: owner, generation: generation, salt: binary.LittleEndian.Uint64(salt[:])}
}

func (h walHeader) encode() []byte {
	b := append(make([]byte, 0, walHeaderBytes), walMagic...)
	b = binary.LittleEndian.AppendUint64(b, h.generation)
	b = binary.LittleEndian.AppendUint64(b, h.salt)
	b = append(b, h.owner...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeWALHeader(b []byte) (h walHeader, err error) {
	sum := binary.LittleEndian.Uint32(b[walHeaderBytes-4:])
	switch {
	case string(b[:8]) != walMagic:
		return h, fmt.Errorf("%w: invalid write-ahead log header", datadir.ErrCorrupt)
	case sum != crc32.Checksum(b[:walHeaderBytes-4], castagnoli):
		return h, fmt.Errorf("%w: checksum mismatch", datadir.ErrCorrupt)
	}
	return walHeader{
		generation: binary.LittleEndian.Uint64(b[8:]), salt: binary.LittleEndian.Uint64(b[16:]), owner: string(b[24:56]),
	}, nil
}
