package plugincmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// findingsOutput is what a shadow plugin other than a policy would have done.
type findingsOutput struct {
	Kind     core.PluginKind   `json:"kind"`     // admission, check, automation, or gate for a rule
	Name     string            `json:"name"`     // plugin name
	Version  string            `json:"version"`  // plugin version
	Outcomes map[string]uint64 `json:"outcomes"` // how often each outcome occurred
	Last     []findingOutput   `json:"last"`     // the latest examples, oldest first; requires the operator role
}

type findingOutput struct {
	At      *time.Time `json:"at"`      // time of the decision
	Outcome string     `json:"outcome"` // such as reject, amend, drain or fault
	Subject string     `json:"subject"` // the job or node
	Reason  string     `json:"reason"`  // the plugin's reason
}

func toFindingsOutput(f core.ShadowFindings) findingsOutput {
	out := findingsOutput{f.Kind, f.Plugin.Name, f.Plugin.Version, map[string]uint64{}, []findingOutput{}}
	maps.Copy(out.Outcomes, f.Outcomes)
	for _, last := range f.Last {
		out.Last = append(out.Last, findingOutput{view.TimeOrNull(last.At), last.Outcome, last.Subject, last.Reason})
	}
	return out
}

func findingsText(f core.ShadowFindings) string {
	var counts []string
	for _, outcome := range slices.Sorted(maps.Keys(f.Outcomes)) {
		counts = append(counts, fmt.Sprintf("%s %d", outcome, f.Outcomes[outcome]))
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%-22s %s\n%-22s %s\n", f.Kind.Title(), f.Plugin, "outcomes", cmp.Or(strings.Join(counts, ", "), "none yet"))
	for _, last := range f.Last {
		line := fmt.Sprintf("%s %s: %s", last.Outcome, last.Subject, oneLine(last.Reason))
		fmt.Fprintf(&text, "  %-20s %s\n", notation.Time(last.At), view.Printable(strings.TrimSuffix(line, ": ")))
	}
	return text.String()
}
