package rpc

import (
	"slices"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// ChunkBytes is the most data of a module or snapshot in one message.
const ChunkBytes = 256 << 10

// Upload describes a client stream of messages Q: a header H, then data in chunks. The response is an A.
type Upload[H, Q, A any] struct {
	noun      string // for errors
	maxBytes  int
	header    func(*H) *Q
	chunk     func([]byte) *Q
	getHeader func(*Q) *H
	getChunk  func(*Q) []byte
}

// ModuleUpload is the stream of PluginService.Install.
var ModuleUpload = Upload[wire.InstallPluginHeader, wire.InstallPluginRequest, wire.InstallPluginResponse]{
	noun:     "module",
	maxBytes: core.MaxPluginBytes,
	header: func(h *wire.InstallPluginHeader) *wire.InstallPluginRequest {
		return &wire.InstallPluginRequest{Part: &wire.InstallPluginRequest_Header{Header: h}}
	},
	chunk: func(data []byte) *wire.InstallPluginRequest {
		return &wire.InstallPluginRequest{Part: &wire.InstallPluginRequest_Data{Data: data}}
	},
	getHeader: (*wire.InstallPluginRequest).GetHeader,
	getChunk:  (*wire.InstallPluginRequest).GetData,
}

// SnapshotUpload is the stream of SnapshotService.Restore.
var SnapshotUpload = Upload[wire.RestoreSnapshotHeader, wire.RestoreSnapshotRequest, wire.RestoreSnapshotResponse]{
	noun:     "snapshot",
	maxBytes: core.MaxSnapshotBytes,
	header: func(h *wire.RestoreSnapshotHeader) *wire.RestoreSnapshotRequest {
		return &wire.RestoreSnapshotRequest{Part: &wire.RestoreSnapshotRequest_Header{Header: h}}
	},
	chunk: func(data []byte) *wire.RestoreSnapshotRequest {
		return &wire.RestoreSnapshotRequest{Part: &wire.RestoreSnapshotRequest_Data{Data: data}}
	},
	getHeader: (*wire.RestoreSnapshotRequest).GetHeader,
	getChunk:  (*wire.RestoreSnapshotRequest).GetData,
}

// PreviewUpload is the stream of BackupService.Preview.
var PreviewUpload = Upload[wire.RestoreSnapshotHeader, wire.RestoreSnapshotRequest, wire.PreviewRestoreResponse](SnapshotUpload)

// FeedUpload is the stream of DataService.PutFeed.
var FeedUpload = Upload[wire.PutFeedHeader, wire.PutFeedRequest, wire.PutFeedResponse]{
	noun:      "feed",
	maxBytes:  core.MaxFeedBytes,
	header:    func(h *wire.PutFeedHeader) *wire.PutFeedRequest { return &wire.PutFeedRequest{Header: h} },
	chunk:     func(data []byte) *wire.PutFeedRequest { return &wire.PutFeedRequest{Data: data} },
	getHeader: (*wire.PutFeedRequest).GetHeader,
	getChunk:  (*wire.PutFeedRequest).GetData,
}

// Send uploads data and returns the response. If progress is not nil, it receives the number of bytes sent so far.
func (u Upload[H, Q, A]) Send(
	stream *connect.ClientStreamForClient[Q, A], header *H, data []byte, progress func(int),
) (*A, error) {
	err := stream.Send(u.header(header))
	total := 0
	for chunk := range slices.Chunk(data, ChunkBytes) {
		if err != nil {
			break // the response has the reason
		}
		err = stream.Send(u.chunk(chunk))
		if total += len(chunk); err == nil && progress != nil {
			progress(total)
		}
	}
	response, err := stream.CloseAndReceive()
	if err != nil {
		return nil, err
	}
	return response.Msg, nil
}

// Receive reads a whole upload. A missing header reads as an empty one. Too much data gives an Exhausted error.
func (u Upload[H, Q, A]) Receive(stream *connect.ClientStream[Q]) (header *H, data []byte, err error) {
	header = new(H)
	for first := true; stream.Receive(); first = false {
		if h := u.getHeader(stream.Msg()); first && h != nil {
			header = h
			continue
		}
		chunk := u.getChunk(stream.Msg())
		if len(data)+len(chunk) > u.maxBytes {
			return nil, nil, core.Errorf(core.Exhausted,
				"%s too large: the limit is %d MiB", u.noun, u.maxBytes>>20)
		}
		data = append(data, chunk...)
	}
	return header, data, stream.Err()
}
