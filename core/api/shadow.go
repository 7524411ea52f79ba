package api

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// ReportShadow reports on the shadow plugins.
func (s pluginService) ReportShadow(ctx context.Context, request *connect.Request[wire.ReportShadowRequest]) (*connect.Response[wire.ReportShadowResponse], error) {
	return read(ctx, s.server, false, request, wireconnect.PluginServiceClient.ReportShadow,
		func(ctx context.Context, _ *wire.ReportShadowRequest) (*wire.ReportShadowResponse, error) {
			answer := rpc.FromShadowReport(s.server.config.Shadow())
			if s.server.config.ShadowFindings == nil {
				return answer, nil
			}
			for _, findings := range s.server.config.ShadowFindings() {
				if callerOf(ctx).Role < core.RoleOperator { // the examples describe other users' jobs
					findings.Last = nil
				}
				answer.Findings = append(answer.Findings, rpc.FromShadowFindings(findings))
			}
			return answer, nil
		})
}
