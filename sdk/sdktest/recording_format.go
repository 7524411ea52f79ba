package sdktest

import (
	"bufio"
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"io"
	"math"
)

// decompress opens a Zstandard stream. The SDK has no dependencies, and the standard library exposes its decoder only
// for compressed ELF sections, so the stream is wrapped in an ELF file with one such section.
func decompress(stream []byte) (*bufio.Reader, error) {
	const headerSize, sectionSize, compressionSize = 64, 64, 24
	header, err := binary.Append(nil, binary.LittleEndian, struct {
		File        elf.Header64
		Section     elf.Section64
		Compression elf.Chdr64
	}{
		elf.Header64{
			Ident:   [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
			Version: uint32(elf.EV_CURRENT), Ehsize: headerSize, Shoff: headerSize, Shentsize: sectionSize, Shnum: 1,
		},
		elf.Section64{
			Type: uint32(elf.SHT_PROGBITS), Flags: uint64(elf.SHF_COMPRESSED),
			Off: headerSize + sectionSize, Size: compressionSize + uint64(len(stream)),
		},
		elf.Chdr64{Type: uint32(elf.COMPRESS_ZSTD), Size: math.MaxInt64},
	})
	if err != nil {
		return nil, err
	}
	file, err := elf.NewFile(bytes.NewReader(append(header, stream...)))
	if err != nil {
		return nil, err
	}
	return bufio.NewReader(file.Sections[0].Open()), nil
}

// maxMessageSize is the limit of `rowel plugin replay` too.
const maxMessageSize = 256 << 20

var errMalformed = errors.New("malformed protobuf message")

// readDelimited reads a message that follows its length. It returns io.EOF only between messages.
func readDelimited(from *bufio.Reader) ([]byte, error) {
	size, err := binary.ReadUvarint(from)
	if err != nil {
		return nil, err
	}
	if size > maxMessageSize {
		return nil, errMalformed
	}
	encoded, err := io.ReadAll(io.LimitReader(from, int64(size)))
	if err == nil && uint64(len(encoded)) < size {
		err = io.ErrUnexpectedEOF
	}
	return encoded, err
}

// message holds the encoded values of a protobuf message by field number.
type message map[uint64][][]byte

func (m message) bytes(field uint64) []byte {
	if values := m[field]; len(values) > 0 {
		return values[len(values)-1]
	}
	return nil
}

func (m message) number(field uint64) uint64 {
	number, _ := binary.Uvarint(m.bytes(field))
	return number
}

// parser splits protobuf messages into fields, and remembers whether one was malformed.
type parser struct{ err error }

func (p *parser) parse(src []byte) message {
	const varint, fixed64, delimited, fixed32 = 0, 1, 2, 5 // wire types
	m := message{}
	for len(src) > 0 {
		tag, tagSize := binary.Uvarint(src)
		src = src[max(tagSize, 0):]
		size := uint64(math.MaxUint64)
		switch number, n := binary.Uvarint(src); {
		case tag&7 == varint && n > 0:
			size = uint64(n)
		case tag&7 == delimited && n > 0:
			size, src = number, src[n:]
		case tag&7 == fixed64:
			size = 8
		case tag&7 == fixed32:
			size = 4
		}
		if tagSize <= 0 || size > uint64(len(src)) {
			p.err = errMalformed
			return nil
		}
		m[tag>>3], src = append(m[tag>>3], src[:size]), src[size:]
	}
	return m
}
