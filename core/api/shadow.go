package api

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// reportShadow reports on the shadow plugins.
func (s pluginService) reportShadow(ctx context.Context, _ *wire.ReportShadowRequest) (*wire.ReportShadowResponse, error) {
	answer := &wire.ReportShadowResponse{}
	if report := s.server.config.Shadow(); report.Policy.Name != "" {
		answer = wire.FromShadowReport(report)
	}
	if s.server.config.ShadowFindings == nil {
		return answer, nil
	}
	for _, findings := range s.server.config.ShadowFindings() {
		if callerOf(ctx).Role < core.RoleOperator { // the examples describe other users' jobs
			findings.Last = nil
		}
		answer.Findings = append(answer.Findings, wire.FromShadowFindings(findings))
	}
	return answer, nil
}
