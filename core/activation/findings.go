package activation

import (
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// maxFindings is how many examples a shadow plugin's report keeps.
const maxFindings = 50

// NoteShadow records what the shadow plugin of a kind would have done. A new activation starts a new report.
func (r *Registry) NoteShadow(kind core.PluginKind, a *core.Activation, finding core.ShadowFinding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	report := r.findings[kind]
	if report == nil || report.Index != a.Index {
		report = &core.ShadowFindings{Kind: kind, Plugin: a.PluginRef, Index: a.Index, Outcomes: map[string]uint64{}}
		r.findings[kind] = report
	}
	report.Outcomes[finding.Outcome]++
	if finding.Subject != "" {
		finding.At = time.Now()
		report.Last = append(report.Last[max(0, len(report.Last)-maxFindings+1):], finding)
	}
}

// ShadowFindings returns a report for each shadow plugin that is not a policy.
func (r *Registry) ShadowFindings() (reports []core.ShadowFindings) {
	view := r.config.View()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, kind := range core.PluginKinds() {
		slot := view.PluginSlot(kind, core.ShadowSlot)
		if kind == core.PluginPolicy || slot == nil || slot.Active == nil {
			continue
		}
		report := core.ShadowFindings{Kind: kind, Plugin: slot.Active.PluginRef, Index: slot.Active.Index}
		if known := r.findings[kind]; known != nil && known.Index == report.Index {
			report.Outcomes, report.Last = maps.Clone(known.Outcomes), slices.Clone(known.Last)
		}
		reports = append(reports, report)
	}
	return reports
}
