package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/internal/boltscan"
)

// pageScan validates a Raft store's meta pages, and then its tree.
type pageScan struct {
	boltscan.Tree
	size   int64
	txid   uint64 // of the newest transaction
	report *datadir.Report
}

const (
	metaPage      = 4
	boltMagic     = 0xED0CDAED
	boltVersion   = 2
	minPageSize   = 1 << 10
	maxPageSize   = 64 << 10
	noFreelist    = ^uint64(0)
	metaBodyBytes = 64
)

// scanPages visits every key in the file. It reports and skips corrupt pages.
func scanPages(file io.ReaderAt, size int64, report *datadir.Report, visit boltscan.Visitor) *pageScan {
	s := &pageScan{size: size, report: report}
	s.Tree = boltscan.Tree{File: file, Visit: visit, Corrupt: s.corrupt}
	s.run()
	return s
}

func (s *pageScan) run() {
	if s.size == 0 {
		s.corrupt(-1, "the file is empty")
		return
	}
	root, ok := s.readMetas()
	if !ok {
		return
	}
	s.Scan(root, s.size)
}

func (s *pageScan) corrupt(offset int64, format string, args ...any) {
	s.report.AddAt(datadir.StoreFile, offset, 0, fmt.Errorf("%w: "+format, append([]any{datadir.ErrCorrupt}, args...)...))
}

// meta is a decoded meta page.
type meta struct {
	pageSize int64
	root     uint64
	end      uint64
	txid     uint64
}

// readMetas selects the newer meta page. It reports a corrupt one even if the other is intact, because bbolt would
// silently fall back to an older state.
func (s *pageScan) readMetas() (root uint64, ok bool) {
	first, err0 := s.readMeta(0, 0)
	second, err1 := first, errors.New("page size unknown")
	at := first.pageSize
	if err0 == nil {
		second, err1 = s.readMeta(at, 1)
	} else {
		for at = minPageSize; at <= maxPageSize && err1 != nil; at *= 2 {
			if second, err1 = s.readMeta(at, 1); err1 == nil && second.pageSize != at {
				err1 = errors.New("page size does not match its offset")
			}
		}
		at /= 2
	}
	switch {
	case err0 != nil && err1 != nil:
		s.corrupt(0, "not a Raft store: both meta pages are invalid (%w)", err0)
		return 0, false
	case err0 != nil:
		s.corrupt(0, "first meta page: %w: the newest write may be missing", err0)
	case err1 != nil:
		s.corrupt(at, "second meta page: %w: the newest write may be missing", err1)
	}
	m := first
	if err0 != nil || err1 == nil && second.txid > first.txid {
		m = second
	}
	s.PageSize, s.End, s.txid = m.pageSize, m.end, m.txid
	return m.root, true
}

func (s *pageScan) readMeta(at int64, id uint64) (m meta, err error) {
	var page [boltscan.PageHeaderSize + metaBodyBytes]byte
	if _, err := s.File.ReadAt(page[:], at); err != nil {
		return m, err
	}
	b := page[boltscan.PageHeaderSize:]
	sum := fnv.New64a()
	_, _ = sum.Write(b[:56])
	m = meta{
		pageSize: int64(native.Uint32(b[8:])), root: native.Uint64(b[16:]),
		end: native.Uint64(b[40:]), txid: native.Uint64(b[48:]),
	}
	switch {
	case native.Uint32(b) != boltMagic:
		return m, errors.New("invalid bbolt magic number")
	case native.Uint64(b[56:]) != sum.Sum64():
		return m, errors.New("checksum mismatch")
	case native.Uint32(b[4:]) != boltVersion:
		return m, fmt.Errorf("bbolt file version %d, this rowel reads %d", native.Uint32(b[4:]), boltVersion)
	case m.pageSize < minPageSize || m.pageSize > maxPageSize || m.pageSize&(m.pageSize-1) != 0:
		return m, fmt.Errorf("page size %d", m.pageSize)
	case native.Uint64(page[:]) != id || native.Uint16(page[8:]) != metaPage || m.txid%2 != id:
		return m, errors.New("wrong page ID, type or transaction ID")
	case native.Uint64(b[32:]) != noFreelist:
		return m, errors.New("it has a freelist, which Rowel's stores do not use")
	}
	return m, nil
}

var native = binary.NativeEndian
