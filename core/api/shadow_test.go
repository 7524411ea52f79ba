package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/shadow"
	"github.com/rowelhq/rowel/core/wire"
)

func TestExamplesOfShadowFindingsAreForOperators(t *testing.T) {
	f := newFixture(t)
	f.config.Shadow = func() shadow.Report { return shadow.Report{} }
	findings := func(caller identity) []*wire.ShadowFindings {
		return valueOf(ask(caller, pluginService{f.server}.ReportShadow, &wire.ReportShadowRequest{})).Findings
	}
	sameList(t, "without shadow plugins", findings(asOperator))
	f.config.ShadowFindings = func() []core.ShadowFindings {
		return []core.ShadowFindings{{Last: []core.ShadowFinding{{Subject: "job 7"}}}}
	}
	sameList(t, "for a user and an operator", []int{len(findings(asAlice)[0].Last), len(findings(asOperator)[0].Last)}, 0, 1)
}
