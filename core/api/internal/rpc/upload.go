package rpc

import (
	"slices"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/wire"
)

// ChunkBytes is how much of a module one message carries.
const ChunkBytes = 256 << 10

// moduleSender is the sending end of an Install call.
type moduleSender interface {
	Send(*wire.InstallPluginRequest) error
	CloseAndReceive() (*connect.Response[wire.InstallPluginResponse], error)
}

// SendModule sends a module and returns the answer. sent, if it is not nil, hears how
// many bytes are on their way.
func SendModule(stream moduleSender, header *wire.InstallPluginHeader, module []byte, sent func(int)) (*wire.InstallPluginResponse, error) {
	err := stream.Send(&wire.InstallPluginRequest{Part: &wire.InstallPluginRequest_Header{Header: header}})
	total := 0
	for chunk := range slices.Chunk(module, ChunkBytes) {
		if err != nil {
			break // refused already: the answer says why
		}
		err = stream.Send(&wire.InstallPluginRequest{Part: &wire.InstallPluginRequest_Data{Data: chunk}})
		if total += len(chunk); err == nil && sent != nil {
			sent(total)
		}
	}
	response, err := stream.CloseAndReceive()
	if err != nil {
		return nil, err
	}
	return response.Msg, nil
}

// restoreSender is the sending end of a Restore call.
type restoreSender interface {
	Send(*wire.RestoreSnapshotRequest) error
	CloseAndReceive() (*connect.Response[wire.RestoreSnapshotResponse], error)
}

// SendSnapshot sends a snapshot and returns the answer. sent, if it is not nil, hears how
// many bytes are on their way.
func SendSnapshot(stream restoreSender, header *wire.RestoreSnapshotHeader, snapshot []byte, sent func(int)) (*wire.RestoreSnapshotResponse, error) {
	err := stream.Send(&wire.RestoreSnapshotRequest{Part: &wire.RestoreSnapshotRequest_Header{Header: header}})
	total := 0
	for chunk := range slices.Chunk(snapshot, ChunkBytes) {
		if err != nil {
			break // refused already: the answer says why
		}
		err = stream.Send(&wire.RestoreSnapshotRequest{Part: &wire.RestoreSnapshotRequest_Data{Data: chunk}})
		if total += len(chunk); err == nil && sent != nil {
			sent(total)
		}
	}
	response, err := stream.CloseAndReceive()
	if err != nil {
		return nil, err
	}
	return response.Msg, nil
}
