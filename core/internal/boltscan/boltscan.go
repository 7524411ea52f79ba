// Package boltscan parses and validates a bbolt file page by page. The bbolt library cannot do this safely: a corrupt page
// panics in one of its goroutines, and a page cycle overflows the stack.
//
// The file is in native byte order; sizes are in bytes. A page header has id 8, flags 2, count 2 and overflow 4
// (the number of continuation pages). Pages 0 and 1 are meta pages, and the newer one is current. A branch element
// has pos 4, key size 4 and child page 8. A leaf element has flags 4, pos 4, key size 4 and value size 4. pos is
// relative to the element. Keys and values follow the elements contiguously, in the same order. A bucket is a value
// with root page 8 and sequence 8; if the root is 0, an inline leaf page follows.
package boltscan

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// PageHeaderSize is in bytes.
const PageHeaderSize = 16

const (
	pageElementSize = 16
	bucketHeader    = 16
	maxTreeDepth    = 64 // a binary tree this deep exceeds any disk

	branchPage    = 1
	leafPage      = 2
	bucketElement = 1 // leaf element flag
)

var native = binary.NativeEndian

// Visitor is called for each key of a bucket, in key order, with the value's file offset. It may keep the slices.
type Visitor func(bucket string, key, value []byte, offset int64)

// Tree is one scan of the pages that a meta page describes.
type Tree struct {
	File     io.ReaderAt
	PageSize int64
	End      uint64 // ID of the first unallocated page
	Nested   bool   // buckets may hold buckets
	Visit    Visitor
	Corrupt  func(offset int64, format string, args ...any) // the offset is -1 if it is unknown

	Pages      int               // number of pages read
	Buckets    map[string]uint64 // the sequences of the buckets found, by name
	referenced []bool            // by page ID
}

// Scan visits every key in a file of the given size. It reports and skips corrupt pages.
func (s *Tree) Scan(root uint64, size int64) {
	if length := int64(s.End) * s.PageSize; length > size {
		s.Corrupt(size, "the file is truncated to %d of %d bytes", size, length)
	}
	s.Buckets, s.referenced = map[string]uint64{}, make([]bool, min(s.End, uint64(size/s.PageSize)+1))
	s.walk(root, keyRange{}, "", 0)
}

// keyRange is the range [low, high) of keys allowed on a page. A nil bound is open.
type keyRange struct{ low, high []byte }

// walk scans the subtree of a page. bucket is "" for the root bucket.
func (s *Tree) walk(id uint64, keys keyRange, bucket string, depth int) {
	at := int64(id) * s.PageSize
	switch {
	case id < 2 || id >= s.End:
		s.Corrupt(-1, "reference to page %d is out of range (%d pages)", id, s.End)
		return
	case id >= uint64(len(s.referenced)):
		return // beyond the end of a truncated file, which is already reported
	case s.referenced[id]:
		s.Corrupt(at, "page %d: two pages refer to it", id)
		return
	case depth > maxTreeDepth:
		s.Corrupt(at, "page %d: it is %d levels deep", id, depth)
		return
	}
	s.referenced[id] = true
	page, err := s.readPage(id, at)
	if err != nil {
		s.Corrupt(at, "page %d: %w", id, err)
		return
	}
	s.Pages++
	s.readElements(pageData{bytes: page, at: at, name: fmt.Sprintf("page %d", id), keys: keys}, bucket, depth)
}

func (s *Tree) readPage(id uint64, at int64) ([]byte, error) {
	page := make([]byte, s.PageSize)
	if _, err := s.File.ReadAt(page, at); err != nil {
		return nil, cmp.Or(errors.Unwrap(err), err) // without the path
	}
	if other := native.Uint64(page); other != id {
		return nil, fmt.Errorf("its header has page ID %d", other)
	}
	overflow := uint64(native.Uint32(page[12:]))
	if overflow == 0 {
		return page, nil
	}
	if id+overflow >= uint64(len(s.referenced)) {
		return nil, fmt.Errorf("it extends %d pages beyond the end of the file", id+overflow+1-s.End)
	}
	for i := id + 1; i <= id+overflow; i++ {
		if s.referenced[i] {
			return nil, fmt.Errorf("it overlaps page %d", i)
		}
		s.referenced[i] = true
	}
	page = make([]byte, int64(overflow+1)*s.PageSize)
	_, err := s.File.ReadAt(page, at)
	return page, cmp.Or(errors.Unwrap(err), err) // without the path
}

// pageData is a page or an inline bucket.
type pageData struct {
	bytes []byte
	at    int64 // file offset
	name  string
	keys  keyRange
}

func (s *Tree) readElements(page pageData, bucket string, depth int) {
	b := page.bytes
	flags, count := native.Uint16(b[8:]), int(native.Uint16(b[10:]))
	switch {
	case flags != branchPage && flags != leafPage, flags == branchPage && count == 0:
		s.Corrupt(page.at, "%s: %d elements of type %#x", page.name, count, flags)
		return
	case PageHeaderSize+count*pageElementSize > len(b):
		s.Corrupt(page.at, "%s: %d elements do not fit it", page.name, count)
		return
	}
	if count == 0 && len(bytes.Trim(b[PageHeaderSize:min(len(b), PageHeaderSize+pageElementSize)], "\x00")) > 0 {
		s.Corrupt(page.at, "%s: the element count is 0, but the page is not empty", page.name)
	}
	previous, start := page.keys.low, PageHeaderSize+count*pageElementSize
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
			s.Corrupt(page.at+int64(PageHeaderSize+i*pageElementSize), "%s, element %d: %w", page.name, i, err)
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
	at := PageHeaderSize + i*pageElementSize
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
	elements := uint64(PageHeaderSize + int(native.Uint16(page.bytes[10:]))*pageElementSize)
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
func (s *Tree) readPair(page pageData, e element, bucket string, depth int) {
	at := page.at + int64(e.start+len(e.key))
	isTop := bucket == ""
	switch {
	case isTop != e.isBucket && (isTop || !s.Nested):
		s.Corrupt(at, "%s: %q is a bucket among values, or a value among buckets", page.name, e.key)
	case !e.isBucket:
		s.Visit(bucket, e.key, e.value, at)
	case len(e.value) < bucketHeader:
		s.Corrupt(at, "%s: bucket %q has %d bytes", page.name, e.key, len(e.value))
	default:
		s.readBucket(page, e, at, depth)
	}
}

func (s *Tree) readBucket(page pageData, e element, at int64, depth int) {
	name := string(e.key)
	s.Buckets[name] = native.Uint64(e.value[8:])
	if root := native.Uint64(e.value); root != 0 {
		s.walk(root, keyRange{}, name, depth+1)
		return
	}
	inside := e.value[bucketHeader:]
	if len(inside) < PageHeaderSize || native.Uint16(inside[8:]) != leafPage {
		s.Corrupt(at, "%s: bucket %q is truncated", page.name, name)
		return
	}
	s.readElements(pageData{bytes: inside, at: at + bucketHeader, name: fmt.Sprintf("bucket %q", name)}, name, depth+1)
}
