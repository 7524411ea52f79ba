package delta

import (
	"math"
	"weak"
)

const (
	leastShared = 128 // bytes; a shorter text is stored whole
	slotBits    = 17  // the index has a fixed size, enough for some thousand bases in use at a time
)

// sketch is a MinHash signature of a text's blocks. Similar texts agree in most positions.
type sketch [8]uint32

func sketchOf(content []byte) sketch {
	var s sketch
	for i := range s {
		s[i] = math.MaxUint32
	}
	for ; len(content) >= blockBytes; content = content[1:] {
		hash := blockHash(content)
		if i, value := hash>>61, uint32(hash>>29); value < s[i] {
			s[i] = value
		}
	}
	return s
}

func (s *sketch) overlap(other *sketch) (n int) {
	for i := range s {
		if s[i] == other[i] {
			n++
		}
	}
	return n
}

// chooser finds a base for each text. Its index refers to bases weakly, so that they are freed with their last text.
// While its caller keeps all bases, its choices depend only on the sequence of texts.
type chooser struct {
	differ       differ
	index        map[uint32]weak.Pointer[base] // by slot
	delta, other []byte                        // scratch
}

// choice says how to store a text.
type choice struct {
	base   *base  // nil: whole
	data   []byte // the delta, or the content; valid until the next call
	shared bool   // it differs enough from its base to become one: pass it to add
	sketch sketch // if shared
}

// slot returns the index position for one value of a sketch, or with feature -1 for the owner's last base.
func slot(owner Owner, feature int, value uint32) uint32 {
	hash := (uint64(owner.UID)<<8 | uint64(owner.Kind)) * 0x9e3779b97f4a7c15
	for i := range len(owner.User) {
		hash = (hash ^ uint64(owner.User[i])) * 0x100000001b3
	}
	return uint32((hash ^ uint64(feature+1)<<32 ^ uint64(value)) * 0xbf58476d1ce4e5b9 >> (64 - slotBits))
}

// lookUp returns the base in a slot if it is the owner's, and not so large that it would waste time and memory.
func (c *chooser) lookUp(slot uint32, owner Owner, size int) *base {
	if b := c.index[slot].Value(); b != nil && b.owner == owner && b.size <= 4*size {
		return b
	}
	return nil
}

func (c *chooser) choose(owner Owner, content []byte) choice {
	size := len(content)
	if size < leastShared {
		return choice{data: content}
	}
	small := min(64+size/64, 512) // a delta that no other base could improve much
	last := c.lookUp(slot(owner, -1, 0), owner, size)
	if last != nil && c.diff(&c.delta, last, content, small) {
		return choice{base: last, data: c.delta}
	}
	whole := choice{data: content, shared: true, sketch: sketchOf(content)}
	best := c.nearest(owner, &whole.sketch, size, last)
	if best == nil || !c.diff(&c.delta, best, content, size*3/4) {
		return whole
	}
	if len(c.delta) <= small {
		c.index[slot(owner, -1, 0)] = weak.Make(best)
		return choice{base: best, data: c.delta}
	}
	// Texts that each have a large part of their own stay siblings, and do not form a chain.
	if best.parent != nil && c.diff(&c.other, best.parent, content, len(c.delta)*4/3) {
		best, c.delta, c.other = best.parent, c.other, c.delta
	}
	if best.depth == maxDepth {
		return whole
	}
	return choice{base: best, data: c.delta, shared: true, sketch: whole.sketch}
}

// nearest returns the base whose sketch is most like s, or nil if none is like it.
func (c *chooser) nearest(owner Owner, s *sketch, size int, last *base) (best *base) {
	most := 0
	consider := func(b *base) {
		if b != nil && s.overlap(&b.sketch) > most {
			best, most = b, s.overlap(&b.sketch)
		}
	}
	consider(last)
	for i, value := range s {
		consider(c.lookUp(slot(owner, i, value), owner, size))
	}
	return best
}

func (c *chooser) diff(buffer *[]byte, b *base, content []byte, limit int) (ok bool) {
	c.differ.use(b)
	*buffer, ok = c.differ.diff((*buffer)[:0], content, limit)
	return ok
}

// add offers a text as a base for later ones.
func (c *chooser) add(owner Owner, text Text, size int, chosen *choice) *base {
	b := newBase(text, chosen.base, size)
	b.owner, b.sketch = owner, chosen.sketch
	if c.index == nil {
		c.index = map[uint32]weak.Pointer[base]{}
	}
	pointer := weak.Make(b)
	c.index[slot(owner, -1, 0)] = pointer
	for i, value := range b.sketch {
		c.index[slot(owner, i, value)] = pointer
	}
	return b
}

// Packer makes texts that share memory with similar earlier ones. The zero value is ready. It is not safe for
// concurrent use. How much is shared depends on history and on garbage collection; the content never does.
type Packer struct{ chooser chooser }

// Pack returns a text with a copy of content. A nil Packer shares nothing.
func (p *Packer) Pack(owner Owner, content []byte) Text {
	if p == nil {
		return Whole(content)
	}
	c := &p.chooser
	chosen := c.choose(owner, content)
	text := Text{base: chosen.base, data: string(chosen.data)}
	if chosen.shared {
		text = Text{base: c.add(owner, text, len(content), &chosen)}
	}
	if len(content) >= leastShared && len(content) < maxKeptBytes/4 && cap(c.differ.content) > maxKeptBytes {
		*c = chooser{index: c.index}
	}
	return text
}
