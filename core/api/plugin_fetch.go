package api

import (
	"context"
	"slices"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// fetch sends the bytes of an installed plugin. Every controller has them: none is passed on to the leader.
func (s pluginService) fetch(_ context.Context, q *wire.FetchPluginRequest, stream *connect.ServerStream[wire.FetchPluginResponse]) error {
	ref := wire.ToPluginRef(q.GetPlugin())
	view := s.server.config.View()
	plugin := view.Plugin(ref)
	if plugin == nil {
		return core.Refuse(core.NotFound, "plugin_not_installed", ref)
	}
	for piece := range slices.Chunk(view.PackedModule(plugin.SHA256), rpc.ChunkBytes) {
		if err := stream.Send(&wire.FetchPluginResponse{Data: piece}); err != nil {
			return err
		}
	}
	return nil
}
