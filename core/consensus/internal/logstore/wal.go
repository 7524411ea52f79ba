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

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// wal is the write-ahead log in front of a store's bbolt file. A transaction of bbolt
// waits for the disk twice and writes a page for each level of its tree; an append here
// is one write, which waits once. When the file is full, the store moves what is in it
// to the bbolt file in one transaction, and a new round begins.
//
// The file never changes its length. Its first two pages are the headers of the last two
// rounds; batches of entries follow, each from the beginning of a page: a write that a
// power cut tears harms nothing but itself. All methods are for one goroutine at a time.
type wal struct {
	file   *os.File
	opened fs.FileInfo
	header walHeader
	end    int64  // where the next batch goes
	first  uint64 // index of the first entry of this round; 0: there is none
}

const (
	walFile     = "raft.wal"
	walPage     = 4096
	walStart    = 2 * walPage // of the batches
	walBytes    = 4 << 20
	walCapacity = walBytes - walStart
)

// makeWAL makes the file under another name first: it is complete or not there.
func makeWAL(dir, owner string) error {
	path := filepath.Join(dir, walFile)
	unfinished := path + ".new"
	file, err := os.OpenFile(unfinished, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	// Zeros are written, so that appends change nothing but bytes that are there: no record of the
	// file system's own, and nothing that needs room on a full disk. Blocks that are only reserved
	// (fallocate) are not enough: ext4 forgets what was written to them for the first time, and
	// lets fdatasync succeed, if its journal ends at that moment.
	_, err = file.Write(make([]byte, walBytes))
	for round := range uint64(2) {
		if err == nil {
			_, err = file.WriteAt(newWALHeader(owner, round).encode(), int64(round)*walPage)
		}
	}
	if err == nil {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("create %s: %w", unfinished, err)
	}
	if err := os.Rename(unfinished, path); err != nil {
		return err
	}
	return datadir.Sync(dir)
}

// openWAL opens the file to go on behind what was read from it.
func openWAL(dir string, found walContents) (*wal, error) {
	file, err := os.OpenFile(filepath.Join(dir, walFile), os.O_RDWR|unix.O_DSYNC, 0)
	if err != nil {
		return nil, err
	}
	w := &wal{file: file, header: found.header, end: found.end}
	if len(found.records) > 0 {
		w.first = found.records[0].Index
	}
	if w.opened, err = file.Stat(); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return w, nil
}

// fits reports whether a batch of so many bytes has room in this round.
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

// restart begins a new round, after which nothing counts that the file held.
func (w *wal) restart() error {
	next := newWALHeader(w.header.owner, w.header.round+1)
	if _, err := w.file.WriteAt(next.encode(), int64(next.round%2)*walPage); err != nil {
		return err
	}
	w.header, w.end, w.first = next, walStart, 0
	return nil
}

// walHeader is, little-endian: magic "RWLWAL01", round 8, token 8, owner 32, crc32c 4.
type walHeader struct {
	owner string // incarnation of the store that the file belongs to
	round uint64
	token uint64 // random; in every batch of the round, to tell it from older ones and from what is inside of entries
}

const (
	walMagic       = "RWLWAL01"
	walHeaderBytes = 8 + 8 + 8 + 32 + 4
)

func newWALHeader(owner string, round uint64) walHeader {
	var token [8]byte
	_, _ = rand.Read(token[:]) // never fails, see crypto/rand
	return walHeader{owner: owner, round: round, token: binary.LittleEndian.Uint64(token[:])}
}

func (h walHeader) encode() []byte {
	b := append(make([]byte, 0, walHeaderBytes), walMagic...)
	b = binary.LittleEndian.AppendUint64(b, h.round)
	b = binary.LittleEndian.AppendUint64(b, h.token)
	b = append(b, h.owner...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeWALHeader(b []byte) (h walHeader, err error) {
	sum := binary.LittleEndian.Uint32(b[walHeaderBytes-4:])
	switch {
	case string(b[:8]) != walMagic:
		return h, fmt.Errorf("%w: no write-ahead log begins like this", datadir.ErrCorrupt)
	case sum != crc32.Checksum(b[:walHeaderBytes-4], castagnoli):
		return h, fmt.Errorf("%w: checksum does not match", datadir.ErrCorrupt)
	}
	return walHeader{
		round: binary.LittleEndian.Uint64(b[8:]), token: binary.LittleEndian.Uint64(b[16:]), owner: string(b[24:56]),
	}, nil
}
