package clustercmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
)

// failedCheckOutput is a health check that marks a node unhealthy.
type failedCheckOutput struct {
	Check  string     `json:"check"`
	Reason string     `json:"reason"`
	Since  *time.Time `json:"since"`
}

func toFailedChecks(objections []core.Objection) []failedCheckOutput {
	out := []failedCheckOutput{}
	for _, o := range objections {
		out = append(out, failedCheckOutput{Check: o.Check, Reason: o.Reason, Since: view.TimeOrNull(o.At)})
	}
	return out
}

// checkOutput is the latest result of a health check on a node.
type checkOutput struct {
	Check    string  `json:"check"`
	Verdict  *string `json:"verdict"` // fit, unfit; null: check error, node state unchanged
	Reason   *string `json:"reason"`
	Fault    *string `json:"fault"` // error of the check itself
	InARow   uint32  `json:"in_a_row"`
	Age      int64   `json:"age_seconds"`
	Duration float64 `json:"duration_seconds"`
}

func toChecksOutput(reports []core.CheckReport) []checkOutput {
	out := []checkOutput{}
	for _, r := range reports {
		out = append(out, checkOutput{
			Check: r.Check, Verdict: view.OrNull(string(r.Verdict)), Reason: view.OrNull(r.Reason),
			Fault: view.OrNull(r.Fault), InARow: r.InARow,
			Age: int64(checkAge(r).Seconds()), Duration: r.Took.Seconds(),
		})
	}
	return out
}

// checkAge returns the time since a health check ran. r.At is on the local clock.
func checkAge(r core.CheckReport) time.Duration { return time.Since(r.At).Truncate(time.Second) }

// checkText formats a health check result for rowel node show.
func checkText(r core.CheckReport) string {
	text := fmt.Sprintf("Check=%s Verdict=%s InARow=%d Age=%s Took=%s", r.Check, cmp.Or(string(r.Verdict), "none"),
		r.InARow, checkAge(r), view.Seconds(r.Took.Seconds()))
	if r.Reason != "" {
		text += " Reason=" + r.Reason
	}
	if r.Fault != "" {
		text += " Fault=" + r.Fault
	}
	return text
}
