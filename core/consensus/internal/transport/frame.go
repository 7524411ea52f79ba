package transport

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// Every connection starts with one frame in each direction. Layout (sizes in bytes):
//
//	magic "RWLR", version 1, purpose 1, length 4 (big-endian), JSON
//
// The payload is JSON so that versions can add fields: unknown ones are ignored.
const (
	frameMagic      = "RWLR"
	frameVersion    = 1
	frameHeaderSize = len(frameMagic) + 1 + 1 + 4
	maxPayload      = 64 << 10
)

// writeFrame sends one frame in one write.
func writeFrame(w io.Writer, p Purpose, body any) error {
	payload, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encode hello: %w", err)
	}
	if len(payload) > maxPayload {
		return fmt.Errorf("hello of %d bytes is above the limit of %d", len(payload), maxPayload)
	}
	b := append(make([]byte, 0, frameHeaderSize+len(payload)), frameMagic...)
	b = append(b, frameVersion, byte(p))
	b = binary.BigEndian.AppendUint32(b, uint32(len(payload)))
	_, err = w.Write(append(b, payload...))
	return err
}

// readFrame decodes one frame into body. It does not read past the frame, because the following bytes belong to
// raft, and it rejects a payload larger than maxPayload.
func readFrame(r io.Reader, body any) (Purpose, error) {
	var header [frameHeaderSize]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return 0, fmt.Errorf("read hello: %w", err)
	}
	if magic := string(header[:len(frameMagic)]); magic != frameMagic {
		return 0, fmt.Errorf("not a rowel raft connection: it starts with %q", magic)
	}
	if version := header[len(frameMagic)]; version != frameVersion {
		return 0, fmt.Errorf("hello version %d, this rowel speaks %d", version, frameVersion)
	}
	size := binary.BigEndian.Uint32(header[frameHeaderSize-4:])
	if size > maxPayload {
		return 0, fmt.Errorf("hello of %d bytes is above the limit of %d", size, maxPayload)
	}
	payload := make([]byte, size)
	if _, err := io.ReadFull(r, payload); err != nil {
		return 0, fmt.Errorf("read hello: %w", err)
	}
	if err := json.Unmarshal(payload, body); err != nil {
		return 0, fmt.Errorf("decode hello: %w", err)
	}
	return Purpose(header[len(frameMagic)+1]), nil
}
