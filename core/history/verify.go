package history

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"

	bolt "go.etcd.io/bbolt"
)

// The page layout of bbolt's file format 2, from its internal/common/page.go.
const (
	pageHeaderBytes = 16 // ID, flags, element count, overflow pages
	elementBytes    = 16
	branchPage      = 0x01
	leafPage        = 0x02
	bucketElement   = 0x01
)

// verify checks the page tree of an existing file. bbolt does so too when it opens a file for writing,
// and in Tx.Check, but in a goroutine of its own, where a corrupt page crashes the process.
func verify(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return nil // bolt.Open creates it, or reports the error
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || info.Size() == 0 || info.IsDir() {
		return err
	}
	db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: lockTimeout, ReadOnly: true})
	if err != nil {
		return err
	}
	defer db.Close()
	return db.View(func(tx *bolt.Tx) error {
		if info.Size() < tx.Size() {
			return truncated(info.Size(), tx.Size())
		}
		size := int64(db.Info().PageSize)
		tree := pageTree{file: file, pageSize: size, seen: make([]bool, tx.Size()/size)}
		return tree.check(uint64(tx.Cursor().Bucket().RootPage()), nil, nil)
	})
}

func truncated(size, want int64) error { return fmt.Errorf("truncated to %d of %d bytes", size, want) }

type pageTree struct {
	file     io.ReaderAt
	pageSize int64
	seen     []bool // by page ID
}

// check verifies a page and all below it. Their keys must be at least low and below high, unless that is nil.
func (t *pageTree) check(id uint64, low, high []byte) error {
	page, err := t.read(id)
	if err == nil {
		return t.checkElements(id, page, low, high)
	}
	return err
}

func (t *pageTree) read(id uint64) ([]byte, error) {
	var page []byte
	for next, last := id, id; next <= last; next++ {
		if next < 2 || last >= uint64(len(t.seen)) || t.seen[next] {
			return nil, fmt.Errorf("page %d is out of range or used twice", id)
		}
		t.seen[next] = true
		page = append(page, make([]byte, t.pageSize)...)
		if _, err := t.file.ReadAt(page[int64(len(page))-t.pageSize:], int64(next)*t.pageSize); err != nil {
			return nil, err
		}
		if binary.NativeEndian.Uint64(page) != id {
			return nil, fmt.Errorf("page %d has an invalid header", id)
		}
		last = id + uint64(binary.NativeEndian.Uint32(page[12:]))
	}
	return page, nil
}

func (t *pageTree) checkElements(id uint64, page, low, high []byte) error {
	elements, ok := parsePage(page)
	if !ok {
		return fmt.Errorf("page %d is malformed", id)
	}
	for i, e := range elements {
		next := high
		if i+1 < len(elements) {
			next = elements[i+1].key
		}
		var err error
		switch {
		case bytes.Compare(e.key, low) < 0, next != nil && bytes.Compare(e.key, next) >= 0:
			err = fmt.Errorf("page %d has keys out of order", id)
		case e.branch:
			err = t.check(e.child, e.key, next)
		case e.child != 0:
			err = t.check(e.child, nil, nil)
		case e.inline != nil:
			err = t.checkElements(id, e.inline, nil, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

type pageElement struct {
	key    []byte
	branch bool
	child  uint64 // the page below a branch, or a bucket's root page
	inline []byte // the page of a bucket that is stored in its value
}

func parsePage(page []byte) (_ []pageElement, ok bool) {
	if len(page) < pageHeaderBytes {
		return nil, false
	}
	kind, count := binary.NativeEndian.Uint16(page[8:]), int(binary.NativeEndian.Uint16(page[10:]))
	if kind != leafPage && (kind != branchPage || count == 0) || pageHeaderBytes+count*elementBytes > len(page) {
		return nil, false
	}
	elements := make([]pageElement, count)
	for i := range elements {
		e, data := &elements[i], page[pageHeaderBytes+i*elementBytes:]
		field := func(n int) uint64 { return uint64(binary.NativeEndian.Uint32(data[4*n:])) }
		flags, at, keySize, valueSize := field(0), field(1), field(2), field(3)
		if e.branch = kind == branchPage; e.branch {
			flags, at, keySize, valueSize, e.child = 0, field(0), field(1), 0, binary.NativeEndian.Uint64(data[8:])
		}
		if keySize == 0 || at+keySize+valueSize > uint64(len(data)) {
			return nil, false
		}
		e.key = data[at:][:keySize]
		if value := data[at+keySize:][:valueSize]; flags&bucketElement != 0 {
			if len(value) < 16 { // root page and sequence number
				return nil, false
			}
			e.child, e.inline = binary.NativeEndian.Uint64(value), value[16:]
		}
	}
	return elements, true
}
