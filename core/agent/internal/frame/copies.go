package frame

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"hash/crc32"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

const (
	copyBlock  = 16       // bytes
	leastCopy  = 1 << 10  // size of a body that is kept
	maxChanges = 16 << 10 // bytes
	maxKept    = 8 << 20  // bytes; beyond it both ends forget all
)

// Copies is one end of one direction of a connection. A wide step sends every node nearly the same order, and the same
// result of an all-gather. Such a body crosses each connection once, and after that only its differences do. The zero
// value is ready.
type Copies struct {
	kept  map[uint64][]byte
	bytes int
}

func (c *Copies) keep(key uint64, body []byte) {
	if c.bytes += max(leastCopy, len(body)); c.kept == nil || c.bytes > maxKept {
		c.kept, c.bytes = map[uint64][]byte{}, len(body)
	}
	c.kept[key] = slices.Clone(body)
}

// Shorten prepares packets that are written next, to a reader that uses Copies.Read.
func (c *Copies) Shorten(batch []*Packet) {
	for _, p := range batch {
		if p.size < leastCopy || p.Header.GetToCaller() || !p.Starts() && !p.exchanges() || p.encodeBody() != nil {
			continue
		}
		key := uint64(len(p.body)) << 32
		if !p.Starts() { // a result is the same for all nodes, and its parts have one size
			key |= uint64(crc32.ChecksumIEEE(p.body))
		}
		if p.Header.Copy = difference(key, c.kept[key], p.body); p.Header.Copy != nil {
			p.Release()
		} else {
			p.Header.Copy = &wire.StepCopy{Key: key}
			c.keep(key, p.body)
		}
	}
}

// difference returns nil if two bodies have too little in common.
func difference(key uint64, old, body []byte) *wire.StepCopy {
	d := &wire.StepCopy{Key: key}
	if bytes.Equal(old, body) {
		return d
	}
	for at := 0; at < len(old); at += copyBlock {
		if end := min(at+copyBlock, len(old)); !bytes.Equal(old[at:end], body[at:end]) {
			d.Blocks, d.Changes = append(d.Blocks, uint32(at/copyBlock)), append(d.Changes, body[at:end]...)
		}
	}
	if old == nil || len(d.Changes) > min(maxChanges, len(body)/4) {
		return nil
	}
	return d
}

// Read is the function Read for a connection whose writer may use Shorten.
func (c *Copies) Read(in *bufio.Reader) (*Packet, error) {
	p, err := Read(in)
	if err != nil || p.Header.GetCopy() == nil {
		return p, err
	}
	d := p.Header.GetCopy()
	p.Header.Copy = nil
	if p.body != nil {
		c.keep(d.GetKey(), p.body)
		return p, nil
	}
	p.Release()
	old, changes := c.kept[d.GetKey()], d.GetChanges()
	p.buffer = getBuffer(len(old))
	p.body, p.size = append((*p.buffer)[:0], old...), p.size+cap(*p.buffer)
	for _, block := range d.GetBlocks() {
		rest := p.body[min(uint64(block)*copyBlock, uint64(len(old))):]
		changes = changes[copy(rest[:min(len(rest), copyBlock)], changes):]
	}
	if number, kind, n := protowire.ConsumeField(p.body); n != len(old) || number != bodyField || kind != protowire.BytesType {
		p.Release()
		return nil, errors.New("invalid step message: it is no copy of a body")
	}
	return p, nil
}

// encodeBody turns a packet from Of into one as from Read.
func (p *Packet) encodeBody() error {
	if p.body != nil {
		return nil
	}
	encoded := &Packet{Header: &wire.StepMessage{}, UID: p.UID, buffer: getBuffer(p.size), size: p.size}
	data, err := proto.MarshalOptions{}.MarshalAppend((*encoded.buffer)[:0], p.Header)
	if err = cmp.Or(err, encoded.split(data)); err == nil {
		*p = *encoded
	}
	return err
}
