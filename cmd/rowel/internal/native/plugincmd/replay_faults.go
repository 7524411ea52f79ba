package plugincmd

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core/trial"
)

// faultOutput is a trial.Fault in the JSON output of plugin replay.
type faultOutput struct {
	Replayed   bool   `json:"replayed"`    // it occurred in the replay; false: in the recording
	Policy     string `json:"policy"`      // the failing policy
	Kind       string `json:"kind"`        // kind of fault, such as trap, fuel or deadline
	Message    string `json:"message"`     // error message
	Trace      string `json:"trace"`       // stack trace of the first call; may be empty
	FirstCycle uint64 `json:"first_cycle"` // cycle of the first occurrence
	Calls      int    `json:"calls"`       // number of calls with this fault
}

// shownFaults limits the faults that replay prints as text, of the recording and of the replay each.
const shownFaults = 5

// plansText summarizes the plans without counting a repeated fault as an equal plan.
func plansText(r *trial.Replay) string {
	if r.EqualFaults == 0 {
		return equalText(r.EqualPlans, r.Calls)
	}
	return fmt.Sprintf("%d equal, %d differ, %d calls failed again", r.EqualPlans-r.EqualFaults, r.Calls-r.EqualPlans, r.EqualFaults)
}

func faultsText(faults []trial.Fault) string {
	var text strings.Builder
	shown, traces := map[string]int{}, map[string]bool{}
	for _, f := range faults {
		when := "recorded"
		if f.Replayed {
			when = "replayed"
		}
		if shown[when]++; shown[when] > shownFaults {
			if shown[when] == shownFaults+1 {
				fmt.Fprintf(&text, "\nmore %s faults: use --json to list all\n", when)
			}
			continue
		}
		title := fmt.Sprintf("%s fault of %s (calls: %d, first cycle: %d): %s: %s", when, f.Policy, f.Calls, f.FirstCycle, f.Kind, f.Message)
		fmt.Fprintf(&text, "\n%s\n", view.Printable(title))
		if !traces[f.Trace] {
			for line := range strings.Lines(f.Trace) {
				fmt.Fprintf(&text, "    %s\n", view.Printable(strings.TrimSuffix(line, "\n")))
			}
		}
		traces[f.Trace] = true
	}
	return text.String()
}
