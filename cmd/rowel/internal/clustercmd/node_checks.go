package clustercmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
)

// unfitOutput is what one check holds against a node.
type unfitOutput struct {
	Check  string     `json:"check"`
	Reason string     `json:"reason"`
	Since  *time.Time `json:"since"`
}

func toUnfitOutput(objections []core.Objection) []unfitOutput {
	out := []unfitOutput{}
	for _, o := range objections {
		out = append(out, unfitOutput{Check: o.Check, Reason: o.Reason, Since: view.TimeOrNull(o.At)})
	}
	return out
}

// checkOutput is the last word of a check about a node.
type checkOutput struct {
	Check    string  `json:"check"`
	Verdict  *string `json:"verdict"` // fit, unfit; null: the check failed, and the node stays as it was
	Reason   *string `json:"reason"`
	Fault    *string `json:"fault"` // why the check itself failed
	InARow   uint32  `json:"in_a_row"`
	Age      int64   `json:"age_seconds"`
	Duration float64 `json:"duration_seconds"`
}

func toChecksOutput(reports []core.CheckReport) []checkOutput {
	out := []checkOutput{}
	for _, r := range reports {
		out = append(out, checkOutput{
			Check: r.Check, Verdict: view.OrNull(string(r.Verdict)), Reason: view.OrNull(r.Reason), Fault: view.OrNull(r.Fault), InARow: r.InARow,
			Age: int64(ageOf(r).Seconds()), Duration: r.Took.Seconds(),
		})
	}
	return out
}

// ageOf returns how long ago a check was asked. Its time is by the clock of this process.
func ageOf(r core.CheckReport) time.Duration { return time.Since(r.At).Truncate(time.Second) }

// checkText writes the last word of a check as a line of rowel node show.
func checkText(r core.CheckReport) string {
	text := fmt.Sprintf("Check=%s Verdict=%s InARow=%d Age=%s Took=%s", r.Check, cmp.Or(string(r.Verdict), "none"), r.InARow, ageOf(r), view.Seconds(r.Took.Seconds()))
	if r.Reason != "" {
		text += " Reason=" + r.Reason
	}
	if r.Fault != "" {
		text += " Fault=" + r.Fault
	}
	return text
}
