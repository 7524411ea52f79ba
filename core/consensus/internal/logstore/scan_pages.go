package logstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// pageScan parses and validates a bbolt file page by page. The bbolt library cannot do this safely: a corrupt page
// panics in one of its goroutines, and a page cycle overflows the stack.
//
// The file is in native byte order; sizes are in bytes. A page header has id 8, flags 2, count 2 and overflow 4
// (the number of continuation pages). Pages 0 and 1 are meta pages, and the newer one is current. A branch element
// has pos 4, key size 4 and child page 8. A leaf element has flags 4, pos 4, key size 4 and value size 4. pos is
// relative to the element. Keys and values follow the elements contiguously, in the same order. A bucket is a value
// with root page 8 and sequence 8; if the root is 0, an inline leaf page follows.
type pageScan struct {
	file     io.ReaderAt
	size     int64
	pageSize int64
	end      uint64 // ID of the first unallocated page
	txid     uint64 // of the newest transaction
	report   *datadir.Report
	visit    visitor

	referenced []bool            // by page ID
	pages      int               // number of pages read
	buckets    map[string]uint64 // the sequences of the buckets found, by name
}

// visitor is called for each key of a bucket, in key order, with the value's file offset. It may keep the slices.
type visitor func(bucket string, key, value []byte, offset int64)

const (
	pageHeaderSize  = 16
	pageElementSize = 16
	bucketHeader    = 16
	maxTreeDepth    = 64 // a binary tree this deep exceeds any disk

	branchPage = 1
	leafPage   = 2
	metaPage   = 4

	bucketElement = 1 // leaf element flag

	boltMagic     = 0xED0CDAED
	boltVersion   = 2
	minPageSize   = 1 << 10
	maxPageSize   = 64 << 10
	noFreelist    = ^uint64(0)
	metaBodyBytes = 64
)

// scanPages visits every key in the file. It reports and skips corrupt pages.
func scanPages(file io.ReaderAt, size int64, report *datadir.Report, visit visitor) *pageScan {
	s := &pageScan{file: file, size: size, visit: visit, report: report, buckets: make(map[string]uint64)}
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
	if length := int64(s.end) * s.pageSize; length > s.size {
		s.corrupt(s.size, "the file is truncated to %d of %d bytes", s.size, length)
	}
	s.referenced = make([]bool, min(s.end, uint64(s.size/s.pageSize)+1))
	s.walk(root, keyRange{}, "", 0)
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
	s.pageSize, s.end, s.txid = m.pageSize, m.end, m.txid
	return m.root, true
}

func (s *pageScan) readMeta(at int64, id uint64) (m meta, err error) {
	var page [pageHeaderSize + metaBodyBytes]byte
	if _, err := s.file.ReadAt(page[:], at); err != nil {
		return m, err
	}
	b := page[pageHeaderSize:]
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

// keyRange is the range [low, high) of keys allowed on a page. A nil bound is open.
type keyRange struct{ low, high []byte }

// walk scans the subtree of a page. bucket is "" for the root bucket.
func (s *pageScan) walk(id uint64, keys keyRange, bucket string, depth int) {
	at := int64(id) * s.pageSize
	switch {
	case id < 2 || id >= s.end:
		s.corrupt(-1, "reference to page %d is out of range (%d pages)", id, s.end)
		return
	case id >= uint64(len(s.referenced)):
		return // beyond the end of a truncated file, which is already reported
	case s.referenced[id]:
		s.corrupt(at, "page %d: two pages refer to it", id)
		return
	case depth > maxTreeDepth:
		s.corrupt(at, "page %d: it is %d levels deep", id, depth)
		return
	}
	s.referenced[id] = true
	page, err := s.readPage(id, at)
	if err != nil {
		s.corrupt(at, "page %d: %w", id, err)
		return
	}
	s.pages++
	s.readElements(pageData{bytes: page, at: at, name: fmt.Sprintf("page %d", id), keys: keys}, bucket, depth)
}

func (s *pageScan) readPage(id uint64, at int64) ([]byte, error) {
	page := make([]byte, s.pageSize)
	if _, err := s.file.ReadAt(page, at); err != nil {
		return nil, datadir.StripPath(err)
	}
	if other := native.Uint64(page); other != id {
		return nil, fmt.Errorf("its header has page ID %d", other)
	}
	overflow := uint64(native.Uint32(page[12:]))
	if overflow == 0 {
		return page, nil
	}
	if id+overflow >= uint64(len(s.referenced)) {
		return nil, fmt.Errorf("it extends %d pages beyond the end of the file", id+overflow+1-s.end)
	}
	for i := id + 1; i <= id+overflow; i++ {
		if s.referenced[i] {
			return nil, fmt.Errorf("it overlaps page %d", i)
		}
		s.referenced[i] = true
	}
	page = make([]byte, int64(overflow+1)*s.pageSize)
	_, err := s.file.ReadAt(page, at)
	return page, datadir.StripPath(err)
}

// pageData is a page or an inline bucket.
type pageData struct {
	bytes []byte
	at    int64 // file offset
	name  string
	keys  keyRange
}

func (s *pageScan) readElements(page pageData, bucket string, depth int) {
	b := page.bytes
	flags, count := native.Uint16(b[8:]), int(native.Uint16(b[10:]))
	switch {
	case flags != branchPage && flags != leafPage, flags == branchPage && count == 0:
		s.corrupt(page.at, "%s: %d elements of type %#x", page.name, count, flags)
		return
	case pageHeaderSize+count*pageElementSize > len(b):
		s.corrupt(page.at, "%s: %d elements do not fit it", page.name, count)
		return
	}
	if count == 0 && len(bytes.Trim(b[pageHeaderSize:min(len(b), pageHeaderSize+pageElementSize)], "\x00")) > 0 {
		s.corrupt(page.at, "%s: the element count is 0, but the page is not empty", page.name)
	}
	previous, start := page.keys.low, pageHeaderSize+count*pageElementSize
	for i := range count {
		e, err := page.element(i, flags)
		if err == nil && e.start != start {
			err = fmt.Errorf("its key is at %d, not at %d", e.start, start)
		}
		start += len(e.key) + len(e.value)
		if order := bytes.Compare(previous, e.key); err == nil && (order > 0 || order == 0 && i > 0) ||
			err == nil && page.keys.high != nil && bytes.Compare(e.key, page.keys.high) >= 0 {
			err = fmt.Errorf("key %x is out of order", e.key)
		}
		if err != nil {
			s.corrupt(page.at+int64(pageHeaderSize+i*pageElementSize), "%s, element %d: %w", page.name, i, err)
			return
		}
		previous = e.key
		if flags == leafPage {
			s.readPair(page, e, bucket, depth)
			continue
		}
		child := keyRange{low: e.key, high: page.keys.high}
		if i+1 < count {
			if next, err := page.element(i+1, flags); err == nil {
				child.high = next.key
			}
		}
		s.walk(e.child, child, bucket, depth+1)
	}
}

// element is a child reference on a branch page, or a key and value on a leaf page.
type element struct {
	key      []byte
	child    uint64
	value    []byte
	start    int // offset of the key in the page; the value follows it
	isBucket bool
}

func (page pageData) element(i int, flags uint16) (e element, err error) {
	at := pageHeaderSize + i*pageElementSize
	b := page.bytes[at:]
	var pos, keySize, valueSize uint64
	if flags == branchPage {
		pos, keySize = uint64(native.Uint32(b)), uint64(native.Uint32(b[4:]))
		e.child = native.Uint64(b[8:])
	} else {
		pos, keySize, valueSize = uint64(native.Uint32(b[4:])), uint64(native.Uint32(b[8:])), uint64(native.Uint32(b[12:]))
		switch kind := native.Uint32(b); kind {
		case 0:
		case bucketElement:
			e.isBucket = true
		default:
			return e, fmt.Errorf("its type is %#x", kind)
		}
	}
	elements := uint64(pageHeaderSize + int(native.Uint16(page.bytes[10:]))*pageElementSize)
	start := uint64(at) + pos
	if keySize == 0 || start < elements || start+keySize+valueSize > uint64(len(page.bytes)) {
		return e, fmt.Errorf("%d+%d bytes at %d are not in the page", keySize, valueSize, start)
	}
	e.key = page.bytes[start:][:keySize]
	e.start = int(start)
	e.value = page.bytes[start+keySize:][:valueSize]
	return e, nil
}

// readPair visits a leaf element, or descends into it if it is a bucket.
func (s *pageScan) readPair(page pageData, e element, bucket string, depth int) {
	at := page.at + int64(e.start+len(e.key))
	isTop := bucket == ""
	switch {
	case isTop != e.isBucket:
		s.corrupt(at, "%s: %q is a bucket among values, or a value among buckets", page.name, e.key)
	case !isTop:
		s.visit(bucket, e.key, e.value, at)
	case len(e.value) < bucketHeader:
		s.corrupt(at, "%s: bucket %q has %d bytes", page.name, e.key, len(e.value))
	default:
		s.readBucket(page, e, at, depth)
	}
}

func (s *pageScan) readBucket(page pageData, e element, at int64, depth int) {
	name := string(e.key)
	s.buckets[name] = native.Uint64(e.value[8:])
	if root := native.Uint64(e.value); root != 0 {
		s.walk(root, keyRange{}, name, depth+1)
		return
	}
	inside := e.value[bucketHeader:]
	if len(inside) < pageHeaderSize || native.Uint16(inside[8:]) != leafPage {
		s.corrupt(at, "%s: bucket %q is truncated", page.name, name)
		return
	}
	s.readElements(pageData{bytes: inside, at: at + bucketHeader, name: fmt.Sprintf("bucket %q", name)}, name, depth+1)
}
