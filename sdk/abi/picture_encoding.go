package abi

import (
	"encoding/binary"
	"slices"
)

// ownColumns returns the columns that are written.
func (p *Picture) ownColumns() []column {
	sets := 0
	if words := p.SetWords(); words > 0 {
		sets = len(p.Sets) / words
	}
	all := p.columns(p.Nodes.Len(), p.Jobs.Len(), p.Running.Len(), sets, len(p.StringEnds))
	if p.hasInputs() {
		all = appendInputs(all, p.inputColumns(p.Nodes.Len(), p.Jobs.Len(), p.Running.Len()))
	}
	return slices.DeleteFunc(all, func(c column) bool { return c.omissible && c.len() == 0 })
}

// Size returns the length of the encoded Picture in bytes.
func (p *Picture) Size() int {
	columns := p.ownColumns()
	size := PictureHeaderSize + ColumnEntrySize*len(columns)
	for i := range columns {
		size = align8(size) + columns[i].bytes()
	}
	return align8(size)
}

// Encode writes p into dst, which must have exactly Size bytes. It panics if the columns of one table differ
// in length, which is a bug in the host.
func (p *Picture) Encode(dst []byte) {
	columns := p.ownColumns()
	le := binary.LittleEndian
	le.PutUint32(dst[0:], PictureMagic)
	le.PutUint16(dst[4:], Major)
	le.PutUint16(dst[6:], Minor)
	le.PutUint32(dst[8:], uint32(len(dst)))
	le.PutUint32(dst[12:], uint32(len(columns)))
	le.PutUint64(dst[16:], p.Cycle)
	le.PutUint64(dst[24:], uint64(p.Now))
	le.PutUint64(dst[32:], p.Seed)
	le.PutUint32(dst[40:], uint32(p.Nodes.Len()))
	le.PutUint32(dst[44:], uint32(p.Jobs.Len()))
	le.PutUint32(dst[48:], uint32(p.Running.Len()))
	sets := 0
	if words := p.SetWords(); words > 0 {
		sets = len(p.Sets) / words
	}
	le.PutUint32(dst[52:], uint32(sets))
	le.PutUint32(dst[56:], uint32(len(p.StringEnds)))
	le.PutUint32(dst[60:], 0)

	offset := align8(PictureHeaderSize + ColumnEntrySize*len(columns))
	for i := range columns {
		c := &columns[i]
		if c.rows >= 0 && c.len() != c.rows {
			panic(malformed("scheduling input: column # has # rows, its table has #", int(c.id), c.len(), c.rows))
		}
		entry := dst[PictureHeaderSize+ColumnEntrySize*i:]
		le.PutUint16(entry[0:], c.id)
		entry[2], entry[3] = c.kind, 0
		le.PutUint32(entry[4:], uint32(offset))
		le.PutUint32(entry[8:], uint32(c.len()))
		le.PutUint32(entry[12:], 0)
		c.write(dst[offset : offset+c.bytes()])
		end := offset + c.bytes()
		offset = align8(end)
		clear(dst[end:offset]) // equal pictures are equal bytes
	}
}

// OpenPicture decodes src. If the machine is little-endian and src is 8-aligned, as guest memory is, the
// columns share src's memory. Unknown columns are skipped. Malformed input or a missing required column is an
// error; see Complete for the optional ones.
func OpenPicture(src []byte) (*Picture, error) {
	le := binary.LittleEndian
	if len(src) < PictureHeaderSize || le.Uint32(src) != PictureMagic {
		return nil, malformed("not a scheduling input: # bytes without the magic number", len(src))
	}
	if major := le.Uint16(src[4:]); major != Major {
		return nil, malformed("scheduling input has ABI version #, expected version #", int(major), Major)
	}
	if size := le.Uint32(src[8:]); uint64(size) != uint64(len(src)) {
		return nil, malformed("scheduling input declares # bytes, but has #", int(size), len(src))
	}
	p := &Picture{Cycle: le.Uint64(src[16:]), Now: int64(le.Uint64(src[24:])), Seed: le.Uint64(src[32:])}
	count := int(le.Uint32(src[12:]))
	if count > (len(src)-PictureHeaderSize)/ColumnEntrySize {
		return nil, malformed("scheduling input of # bytes cannot have # columns", len(src), count)
	}
	const most = 1 << 28 // rows; keeps products within int on 32 bits
	var sizes [5]int
	for i := range sizes {
		n := le.Uint32(src[40+4*i:])
		if n > most {
			return nil, malformed("scheduling input: table # has # rows", i, int(n))
		}
		sizes[i] = int(n)
	}
	known := p.columns(sizes[0], sizes[1], sizes[2], sizes[3], sizes[4])
	var inputs []inputColumn
	next := 0 // columns stand in this order as a rule
	for i := range count {
		entry := src[PictureHeaderSize+ColumnEntrySize*i:]
		at := find(known, le.Uint16(entry), next)
		if at < 0 && inputs == nil {
			inputs = p.inputColumns(sizes[0], sizes[1], sizes[2])
			known = appendInputs(known, inputs)
			at = find(known, le.Uint16(entry), next)
		}
		if at < 0 {
			continue
		}
		if err := known[at].open(src, entry); err != nil {
			return nil, err
		}
		next = at + 1
	}
	for i := range known {
		if !known[i].seen && !known[i].omissible {
			return nil, malformed("scheduling input lacks column #", int(known[i].id))
		}
	}
	if err := p.checkInputs(inputs); err != nil {
		return nil, err
	}
	return p, p.check(sizes[3])
}

// find returns the place of a column, or -1. It looks from one on, and at those before it last.
func find(known []column, id uint16, from int) int {
	for i := from; i < len(known); i++ {
		if known[i].id == id {
			return i
		}
	}
	return slices.IndexFunc(known[:from], func(c column) bool { return c.id == id })
}

// open reads a column as its entry in the directory says.
func (c *column) open(src, entry []byte) error {
	offset, count := binary.LittleEndian.Uint32(entry[4:]), binary.LittleEndian.Uint32(entry[8:])
	end := uint64(offset) + uint64(count)*uint64(c.width())
	switch {
	case entry[2] != c.kind:
		return malformed("scheduling input: column # has type #, expected #", int(c.id), int(entry[2]), int(c.kind))
	case offset%8 != 0 || end > uint64(len(src)):
		return malformed("scheduling input: column # is out of bounds", int(c.id))
	case c.rows >= 0 && uint64(count) != uint64(c.rows):
		return malformed("scheduling input: column # has # rows, its table has #", int(c.id), int(count), c.rows)
	case c.seen:
		return malformed("scheduling input: duplicate column #", int(c.id))
	}
	c.seen = true
	c.read(src[offset:end], int(count))
	return nil
}

// check makes sure that every row number and string stands for something.
func (p *Picture) check(sets int) error {
	for i, set := range p.Jobs.Set {
		if int(set) >= sets && p.Nodes.Len() > 0 { // without nodes every set is empty
			return malformed("scheduling input: job # has node set # of #", i, int(set), sets)
		}
	}
	for i, node := range p.Running.Node {
		if int(node) >= p.Nodes.Len() {
			return malformed("scheduling input: placement # is on node # of #", i, int(node), p.Nodes.Len())
		}
	}
	last := uint32(0)
	for i, end := range p.StringEnds {
		if end < last || int(end) > len(p.StringBytes) {
			return malformed("scheduling input: string # is out of bounds", i)
		}
		last = end
	}
	for _, column := range [][]uint32{p.Nodes.Name, p.Jobs.User, p.Gres.Kind} {
		if at := beyond(column, len(p.StringEnds)); at >= 0 {
			return malformed("scheduling input: row # refers to string # of #", at, int(column[at]), len(p.StringEnds))
		}
	}
	return p.checkTables()
}

func align8(n int) int { return (n + 7) &^ 7 }
