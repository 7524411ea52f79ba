package pmi

import (
	"encoding/binary"
	"errors"
)

// encode joins byte strings, each after its length as four big-endian bytes. It is the format of all messages between
// nodes and to the PMIx helper.
func encode(fields ...string) []byte {
	var data []byte
	for _, field := range fields {
		data = append(binary.BigEndian.AppendUint32(data, uint32(len(field))), field...)
	}
	return data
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
