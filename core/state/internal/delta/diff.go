package delta

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

const (
	blockBytes = 16 // a base is indexed in blocks of this size
	leastCopy  = 8  // bytes; a shorter copy saves too little
)

// differ computes deltas against one base at a time.
type differ struct {
	expander // holds the base's content
	base     *base
	blocks   []uint32 // hash table of block offsets; empty until a delta needs it
	shift    int      // from a hash to its slot
}

// use makes b the base.
func (d *differ) use(b *base) {
	if d.base != b {
		d.expand(b.text)
		d.base, d.blocks = b, d.blocks[:0]
	}
}

// blockHash hashes the first blockBytes of b. Its high bits are the best.
func blockHash(b []byte) uint64 {
	_ = b[blockBytes-1]
	first := binary.LittleEndian.Uint64(b) * 0x9e3779b97f4a7c15
	return (bits.RotateLeft64(first, 29) ^ binary.LittleEndian.Uint64(b[8:])) * 0xbf58476d1ce4e5b9
}

func (d *differ) index() {
	if len(d.blocks) > 0 {
		return
	}
	width := bits.Len(uint(len(d.content)/blockBytes)) + 1
	d.blocks, d.shift = append(d.blocks, make([]uint32, 1<<width)...), 64-width
	for at := (len(d.content)/blockBytes - 1) * blockBytes; at >= 0; at -= blockBytes { // the first of equal blocks wins
		d.blocks[blockHash(d.content[at:])>>d.shift] = uint32(at)
	}
}

// diff appends the delta from the base to target to an empty buffer. It reports false if that exceeds limit bytes.
func (d *differ) diff(delta, target []byte, limit int) ([]byte, bool) {
	source := d.content
	done := CommonPrefix(source, target)
	if done == len(source) && done == len(target) {
		return delta, true
	}
	tail := CommonSuffix(source, target[done:])
	if tail < leastCopy {
		tail = 0
	}
	target = target[:len(target)-tail]
	delta = appendCopy(delta, 0, done)
	for len(target)-done > 2*blockBytes && len(delta) <= limit {
		m := d.match(target, done, done+limit-len(delta)+2*blockBytes)
		if m.start == m.end {
			break
		}
		delta = appendCopy(appendLiteral(delta, target[done:m.start]), m.start+m.distance, m.end-m.start)
		done = m.end
	}
	if len(delta)+len(target)-done > limit {
		return delta, false
	}
	return appendCopy(appendLiteral(delta, target[done:]), len(source)-tail, tail), true
}

// match says that target[start:end] is also in the base, at start+distance.
type match struct{ start, end, distance int }

// match finds the next part of target[from:] that is in the base, and gives up at giveUp. In repetitive text the
// first hit is often the wrong repetition. It therefore tries every alignment, beginning with the blocks that contain
// the mismatch, and takes the longest.
func (d *differ) match(target []byte, from, giveUp int) (best match) {
	d.index()
	source := d.content
	last := min(len(target)-blockBytes, giveUp)
	for at := max(from-blockBytes+1, 0); at <= last; at++ {
		offset := int(d.blocks[blockHash(target[at:])>>d.shift])
		if binary.LittleEndian.Uint64(source[offset:]) != binary.LittleEndian.Uint64(target[at:]) {
			continue
		}
		distance := offset - at
		if best.end > at && distance == best.distance {
			continue
		}
		start, end := max(at, from), at+CommonPrefix(source[offset:], target[at:])
		if end-at < blockBytes || end-start < leastCopy {
			continue
		}
		start -= CommonSuffix(source[:start+distance], target[from:start])
		if best.end == 0 {
			last = min(last, max(at, from)+blockBytes)
		}
		if end-start > best.end-best.start {
			best = match{start, end, distance}
		}
	}
	return best
}

func appendLiteral(delta, literal []byte) []byte {
	if len(literal) == 0 {
		return delta
	}
	return append(binary.AppendUvarint(delta, uint64(len(literal))<<1), literal...)
}

func appendCopy(delta []byte, offset, length int) []byte {
	if length == 0 {
		return delta
	}
	return binary.AppendUvarint(binary.AppendUvarint(delta, uint64(length)<<1|1), uint64(offset))
}

// strides are the sizes in which common parts are compared: bytes.Equal is vectorized.
var strides = [...]int{512, 32, 1}

// CommonPrefix returns the number of equal bytes at the start.
func CommonPrefix(a, b []byte) (n int) {
	most := min(len(a), len(b))
	for _, stride := range strides {
		for n+stride <= most && bytes.Equal(a[n:n+stride], b[n:n+stride]) {
			n += stride
		}
	}
	return n
}

// CommonSuffix returns the number of equal bytes at the end.
func CommonSuffix(a, b []byte) (n int) {
	most := min(len(a), len(b))
	for _, stride := range strides {
		for n+stride <= most && bytes.Equal(a[len(a)-n-stride:len(a)-n], b[len(b)-n-stride:len(b)-n]) {
			n += stride
		}
	}
	return n
}
