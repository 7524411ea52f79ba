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
	Check  string     `json:"check"`  // name of the health check
	Reason string     `json:"reason"` // its message
	Since  *time.Time `json:"since"`  // time at which the node became unhealthy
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
	Check    string  `json:"check"`            // name of the health check
	Verdict  *string `json:"verdict"`          // fit (healthy) or unfit (unhealthy); null: the check itself failed
	Reason   *string `json:"reason"`           // message of the check
	Fault    *string `json:"fault"`            // error of the check itself
	InARow   uint32  `json:"in_a_row"`         // number of consecutive results with this verdict
	Age      int64   `json:"age_seconds"`      // time since the result
	Duration float64 `json:"duration_seconds"` // run time of the check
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
