package api

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// ReportShadow says how the policy does that is tried.
func (s pluginService) ReportShadow(ctx context.Context, request *connect.Request[wire.ReportShadowRequest]) (*connect.Response[wire.ReportShadowResponse], error) {
	return read(ctx, s.Server, false, request, wireconnect.PluginServiceClient.ReportShadow,
		func(context.Context, *wire.ReportShadowRequest) (*wire.ReportShadowResponse, error) {
			return rpc.FromShadowReport(s.config.Shadow()), nil
		})
}
