// Package frame reads, queues and writes step messages on byte streams. A frame is a varint length followed by a
// wire.StepMessage, as in package protodelim. Agents forward a frame without decoding or copying its body.
package frame

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

// Size limits in bytes. The body has its own, so that an agent can add to the header of any frame that it accepted.
const (
	MaxBody   = 4 << 20
	MaxHeader = 64 << 10
)

// SocketBuffer is the send buffer for a Unix socket with frames. The default is smaller than one large frame.
const SocketBuffer = 512 << 10

const (
	bodyField     = 10 // of wire.StepMessage
	startField    = 1  // of wire.StepBody
	exchangeField = 12

	packetOverhead = 256 // approximate memory of a Packet and its header
)

// Packet is a step message in transit. It has one owner, who passes it on or calls Release.
type Packet struct {
	// Header may be changed. In a packet from Read its Body is nil.
	Header *wire.StepMessage
	// UID is the sending user, as the agent has authenticated it. It is not part of the frame.
	UID uint32

	body   []byte  // the encoded body field with its tag; nil: Header is the whole message
	buffer *[]byte // holds body
	size   int
}

// Of returns the packet of a decoded message, which must not be changed afterwards.
func Of(m *wire.StepMessage) *Packet { return &Packet{Header: m, size: proto.Size(m) + packetOverhead} }

// ReadHeader reads a frame that is at most MaxHeader long, such as the hello of an unauthenticated peer.
func ReadHeader(in *bufio.Reader) (*wire.StepMessage, error) {
	p, err := read(in, MaxHeader)
	if err != nil {
		return nil, err
	}
	return p.Decode()
}

// Read reads one frame and decodes its header.
func Read(in *bufio.Reader) (*Packet, error) { return read(in, MaxHeader+MaxBody) }

func read(in *bufio.Reader, limit uint64) (*Packet, error) {
	size, err := binary.ReadUvarint(in)
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, fmt.Errorf("step message too large: %d bytes, the limit is %d", size, limit)
	}
	buffer := getBuffer(int(size))
	p := &Packet{Header: &wire.StepMessage{}, buffer: buffer, size: cap(*buffer) + packetOverhead}
	if _, err = io.ReadFull(in, *buffer); err == nil {
		err = p.split(*buffer)
	}
	if err != nil {
		p.Release()
		return nil, err
	}
	return p, nil
}

// split finds the body in an encoded message and decodes the fields around it.
func (p *Packet) split(data []byte) error {
	before, after := data, []byte(nil)
	for at := 0; at < len(data); {
		number, kind, n := protowire.ConsumeField(data[at:])
		if n < 0 {
			return fmt.Errorf("invalid step message: %w", protowire.ParseError(n))
		}
		if number == bodyField {
			if p.body != nil || kind != protowire.BytesType {
				return errors.New("invalid step message: repeated or malformed body")
			}
			before, p.body, after = data[:at], data[at:at+n], data[at+n:]
		}
		at += n
	}
	if len(p.body) > MaxBody || len(before)+len(after) > MaxHeader {
		return fmt.Errorf("step message too large: %d bytes, of which %d are its body", len(data), len(p.body))
	}
	merge := proto.UnmarshalOptions{Merge: true}
	if err := errors.Join(merge.Unmarshal(before, p.Header), merge.Unmarshal(after, p.Header)); err != nil {
		return fmt.Errorf("invalid step message: %w", err)
	}
	return nil
}

// Starts reports whether the message asks a host to start tasks.
func (p *Packet) Starts() bool { return p.Header.GetBody().GetStart() != nil || p.has(startField) }

func (p *Packet) exchanges() bool {
	return p.Header.GetBody().GetExchange() != nil || p.has(exchangeField)
}

// has reports whether an encoded body has a field.
func (p *Packet) has(field protowire.Number) bool {
	if p.body == nil {
		return false
	}
	_, _, tag := protowire.ConsumeTag(p.body)
	body, _ := protowire.ConsumeBytes(p.body[tag:]) // split has checked both
	for len(body) > 0 {
		number, _, n := protowire.ConsumeField(body)
		if n < 0 || number == field {
			return n > 0
		}
		body = body[n:]
	}
	return false
}

// Decode returns the whole message and releases the packet.
func (p *Packet) Decode() (*wire.StepMessage, error) {
	defer p.Release()
	if p.body == nil {
		return p.Header, nil
	}
	if err := (proto.UnmarshalOptions{Merge: true}).Unmarshal(p.body, p.Header); err != nil {
		return nil, fmt.Errorf("invalid step message: %w", err)
	}
	return p.Header, nil
}

// Release frees the packet's body for reuse. Only Header remains valid.
func (p *Packet) Release() {
	if p.buffer != nil {
		putBuffer(p.buffer)
	}
	p.body, p.buffer = nil, nil
}

// appendHead appends the frame without p.body, which must follow.
func (p *Packet) appendHead(to []byte) ([]byte, error) {
	to = binary.AppendUvarint(to, uint64(proto.Size(p.Header)+len(p.body)))
	return proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(to, p.Header)
}

// Write writes a message as one frame, with one call of w.Write.
func Write(w io.Writer, m *wire.StepMessage) error { return WriteBatch(w, []*Packet{Of(m)}) }

// Pooled buffers hold a power of two from minPooled up, plus headroom for the header of a body of that size.
const (
	minPooled = 8 << 10
	headroom  = 4 << 10
)

var pools [7]sync.Pool

func poolIndex(size int) int { return bits.Len(uint(max(size-headroom-1, 0) / minPooled)) }

func getBuffer(size int) *[]byte {
	index, capacity := poolIndex(size), size
	if size > headroom && index < len(pools) {
		if buffer, ok := pools[index].Get().(*[]byte); ok {
			*buffer = (*buffer)[:size]
			return buffer
		}
		capacity = minPooled<<index + headroom
	}
	return new(make([]byte, size, capacity))
}

func putBuffer(buffer *[]byte) {
	if index := poolIndex(cap(*buffer)); cap(*buffer) > headroom && index < len(pools) {
		pools[index].Put(buffer)
	}
}
