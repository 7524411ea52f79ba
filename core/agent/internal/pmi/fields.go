package pmi

import (
	"encoding/binary"
	"errors"
	"slices"
)

// encode joins byte strings, each after its length as four big-endian bytes. It is the format of all messages between
// nodes and to the PMIx helper.
func encode(fields ...string) []byte { return appendFields(nil, fields...) }

func appendFields(data []byte, fields ...string) []byte {
	data = slices.Grow(data, encodedSize(fields))
	for _, field := range fields {
		data = append(binary.BigEndian.AppendUint32(data, uint32(len(field))), field...)
	}
	return data
}

func encodedSize(fields []string) (size int) {
	for _, field := range fields {
		size += 4 + len(field)
	}
	return size
}

func decode(data []byte) ([]string, error) {
	var fields []string
	for len(data) > 0 {
		if len(data) < 4 || uint64(binary.BigEndian.Uint32(data)) > uint64(len(data)-4) {
			return nil, errors.New("truncated message")
		}
		end := 4 + int(binary.BigEndian.Uint32(data))
		fields, data = append(fields, string(data[4:end])), data[end:]
	}
	return fields, nil
}
