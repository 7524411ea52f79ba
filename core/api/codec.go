package api

import (
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

// textCodec is the binary protobuf codec, except that it repairs strings that are not UTF-8. One such
// byte in a file name, a user name or a program's error message must not fail a whole response.
type textCodec struct{}

func (textCodec) Name() string { return "proto" }

func (c textCodec) Marshal(message any) ([]byte, error) { return c.MarshalAppend(nil, message) }

// MarshalAppend lets Connect reuse its buffers.
func (textCodec) MarshalAppend(buffer []byte, message any) ([]byte, error) {
	if data, err := (proto.MarshalOptions{}).MarshalAppend(buffer, message.(proto.Message)); err == nil {
		return data, nil
	}
	repaired := proto.Clone(message.(proto.Message)) // it may share memory with the state
	wire.RepairText(repaired)
	return proto.MarshalOptions{}.MarshalAppend(buffer, repaired)
}

func (textCodec) Unmarshal(data []byte, message any) error {
	return proto.Unmarshal(data, message.(proto.Message))
}
