// Package delta stores similar byte strings, such as the environments of one user's jobs, as deltas against shared
// bases. core/state uses a Packer for memory, and an Encoder and a Decoder for snapshots.
//
// A delta is a sequence of operations. Each starts with a uvarint, twice its length. If the lowest bit is 0, that
// many literal bytes follow. If it is 1, a uvarint follows: the offset in the base from which to copy.
//
// Texts of different owners never share a base, so the size of one reveals nothing about another owner's.
package delta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
)

const (
	maxDepth     = 16       // deltas between a base and a whole text
	maxTextBytes = 64 << 20 // of a decoded text
	maxKeptBytes = 1 << 20  // of a scratch buffer between calls
)

// Text is an immutable byte string. The zero value is empty. It keeps its base in memory.
type Text struct {
	base *base  // nil: data is the content
	data string // the delta; empty: the content is the base's
}

// Whole returns a text that shares nothing.
func Whole(content []byte) Text { return Text{data: string(content)} }

// String returns the content.
func (t Text) String() string {
	for t.base != nil && t.data == "" {
		t = t.base.text
	}
	if t.base == nil {
		return t.data
	}
	x := expanders.Get().(*expander)
	defer expanders.Put(x)
	return string(x.expand(t))
}

var expanders = sync.Pool{New: func() any { return new(expander) }}

// Owner identifies the texts that may share a base.
type Owner struct {
	User string
	UID  uint32
	Kind uint8 // texts of different kinds are not compared
}

// base is a text that others are deltas against. It is immutable.
type base struct {
	text   Text
	parent *base // the base that it was encoded against, or nil
	depth  int   // number of ancestors
	size   int   // of the content
	owner  Owner
	sketch sketch
	number uint64 // in a snapshot
}

func newBase(text Text, parent *base, size int) *base {
	b := &base{text: text, parent: parent, size: size}
	if parent != nil {
		b.depth = parent.depth + 1
	}
	return b
}

// expander computes the contents of texts in buffers that it reuses.
type expander struct{ content, spare []byte }

// expand returns the content of t, which is valid until the next call.
func (x *expander) expand(t Text) []byte {
	if t.base == nil {
		x.content = append(x.content[:0], t.data...)
		return x.content
	}
	x.expand(t.base.text)
	if t.data != "" {
		mustPatch(x.patch([]byte(t.data)))
		x.content, x.spare = x.spare, x.content
	}
	return x.content
}

func mustPatch(err error) {
	if err != nil {
		panic(fmt.Sprintf("a delta in memory is corrupt: %v", err))
	}
}

// streamExpander keeps the content of the last base, which the next texts of a stream usually have too.
type streamExpander struct {
	expander
	base *base
}

// patched returns the content of a delta against b, which is valid until the next call.
func (x *streamExpander) patched(b *base, delta []byte) ([]byte, error) {
	if x.base != b {
		x.base = b
		x.expand(b.text)
	}
	if len(delta) == 0 {
		return x.content, nil
	}
	err := x.patch(delta)
	return x.spare, err
}

// patch applies a delta to the content, and leaves the result in spare.
func (x *expander) patch(delta []byte) error {
	out := x.spare[:0]
	if cap(out) == 0 {
		out = make([]byte, 0, len(x.content)+len(delta))
	}
	for len(delta) > 0 {
		operation, n := binary.Uvarint(delta)
		if n <= 0 {
			return errors.New("a delta has an invalid operation")
		}
		delta = delta[n:]
		length := operation >> 1
		if length > uint64(maxTextBytes-len(out)) {
			return fmt.Errorf("a delta expands to more than %d bytes", maxTextBytes)
		}
		if operation&1 == 0 {
			if length > uint64(len(delta)) {
				return errors.New("a delta is truncated")
			}
			out, delta = append(out, delta[:length]...), delta[length:]
			continue
		}
		offset, n := binary.Uvarint(delta)
		if size := uint64(len(x.content)); n <= 0 || offset > size || length > size-offset {
			return errors.New("a delta copies from outside its base")
		}
		out, delta = append(out, x.content[offset:offset+length]...), delta[n:]
	}
	x.spare = out
	return nil
}
