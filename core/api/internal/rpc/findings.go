package rpc

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// FromShadowFindings converts a shadow plugin's findings to their message.
func FromShadowFindings(f core.ShadowFindings) *wire.ShadowFindings {
	m := &wire.ShadowFindings{Kind: string(f.Kind), Plugin: wire.FromPluginRef(f.Plugin), Index: f.Index, Outcomes: f.Outcomes}
	for _, last := range f.Last {
		m.Last = append(m.Last, &wire.ShadowFinding{
			At: wire.FromTime(last.At), Outcome: last.Outcome, Subject: validUTF8(last.Subject), Reason: validUTF8(last.Reason),
		})
	}
	return m
}

// validUTF8 is for texts of plugins: protobuf refuses to encode any other string.
func validUTF8(text string) string { return string([]rune(text)) }

// ToShadowFindings converts a message to a shadow plugin's findings.
func ToShadowFindings(m *wire.ShadowFindings) core.ShadowFindings {
	f := core.ShadowFindings{
		Kind: core.PluginKind(m.GetKind()), Plugin: wire.ToPluginRef(m.GetPlugin()), Index: m.GetIndex(), Outcomes: m.GetOutcomes(),
	}
	for _, last := range m.GetLast() {
		f.Last = append(f.Last, core.ShadowFinding{
			At: last.GetAt().AsTime(), Outcome: last.GetOutcome(), Subject: last.GetSubject(), Reason: last.GetReason(),
		})
	}
	return f
}
