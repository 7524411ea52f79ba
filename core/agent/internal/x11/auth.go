package x11

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"
)

const cookieProtocol = "MIT-MAGIC-COOKIE-1"

// The address families of an authority file, other than IP.
const (
	familyLocal = 256 // the address is a host name
	familyWild  = 0xffff
)

// authority is an entry of an Xauthority file.
type authority struct {
	family                             uint16
	address, display, protocol, cookie string
}

func (a authority) appendTo(file []byte) []byte {
	file = binary.BigEndian.AppendUint16(file, a.family)
	for _, field := range []string{a.address, a.display, a.protocol, a.cookie} {
		file = append(binary.BigEndian.AppendUint16(file, uint16(len(field))), field...)
	}
	return file
}

// parseAuthorities returns the complete entries of a file.
func parseAuthorities(file []byte) (entries []authority) {
	for len(file) >= 2 {
		a := authority{family: binary.BigEndian.Uint16(file)}
		file = file[2:]
		for _, field := range []*string{&a.address, &a.display, &a.protocol, &a.cookie} {
			if len(file) < 2 || len(file)-2 < int(binary.BigEndian.Uint16(file)) {
				return entries
			}
			end := 2 + int(binary.BigEndian.Uint16(file))
			*field, file = string(file[2:end]), file[end:]
		}
		entries = append(entries, a)
	}
	return entries
}

// setup is the fixed part of an X client's first message: its byte order, version, and the lengths of its credentials.
type setup [12]byte

func (s setup) order() binary.ByteOrder {
	if s[0] == 'B' {
		return binary.BigEndian
	}
	return binary.LittleEndian
}

func padded(text string) []byte { return append([]byte(text), make([]byte, -len(text)&3)...) }

// readSetup reads a client's first message.
func readSetup(from io.Reader) (s setup, cookie []byte, err error) {
	if _, err := io.ReadFull(from, s[:]); err != nil {
		return s, nil, err
	}
	if s[0] != 'B' && s[0] != 'l' {
		return s, nil, errors.New("not an X client")
	}
	start, length := (int(s.order().Uint16(s[6:]))+3)&^3, int(s.order().Uint16(s[8:]))
	credentials := make([]byte, start+(length+3)&^3)
	_, err = io.ReadFull(from, credentials)
	return s, credentials[start : start+length], err
}

// with returns the whole message with an entry's credentials.
func (s setup) with(a authority) []byte {
	s.order().PutUint16(s[6:], uint16(len(a.protocol)))
	s.order().PutUint16(s[8:], uint16(len(a.cookie)))
	return slices.Concat(s[:], padded(a.protocol), padded(a.cookie))
}
