package clustercmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

// failedCheckOutput is a health check that marks a node unhealthy.
type failedCheckOutput struct {
	Check  string     `json:"check"`  // name of the health check
	Reason string     `json:"reason"` // its message
	Since  *time.Time `json:"since"`  // time at which the node became unhealthy
}

func toFailedCheck(o core.Objection) failedCheckOutput {
	return failedCheckOutput{Check: o.Check, Reason: o.Reason, Since: view.TimeOrNull(o.At)}
}

// faultOutput counts the attempts that a node has cost for one cause.
type faultOutput struct {
	Cause    string     `json:"cause"`    // a health check, or "down", "drained", "launch" or "unconfirmed_shutdown"
	Attempts uint32     `json:"attempts"` // since the node first registered
	LastJob  core.JobID `json:"last_job"` // the job of the latest
	LastAt   *time.Time `json:"last_at"`  // when that ended
}

func toFaultOutput(f core.FaultRecord) faultOutput {
	return faultOutput{Cause: f.Cause, Attempts: f.Attempts, LastJob: f.LastJob, LastAt: view.TimeOrNull(f.LastAt)}
}

// checkOutput is the latest result of a health check on a node.
type checkOutput struct {
	Check    string  `json:"check"`            // name of the health check
	Verdict  *string `json:"verdict"`          // fit (healthy) or unfit (unhealthy); null: the check itself failed
	Reason   *string `json:"reason"`           // message of the check
	Closed   bool    `json:"closed"`           // the failure only closes the node to new jobs; otherwise it is broken
	Fault    *string `json:"fault"`            // error of the check itself
	InARow   uint32  `json:"in_a_row"`         // number of consecutive results with this verdict
	Age      int64   `json:"age_seconds"`      // time since the result
	Duration float64 `json:"duration_seconds"` // run time of the check

	Values    map[string]float64            `json:"values,omitempty"`     // published for the node, by name
	JobValues map[string]map[string]float64 `json:"job_values,omitempty"` // published for its jobs, by job ID and name
}

func toChecksOutput(reports []core.CheckReport) []checkOutput {
	out := []checkOutput{}
	for _, r := range reports {
		out = append(out, checkOutput{
			Check: r.Check, Verdict: view.OrNull(string(r.Verdict)), Reason: view.OrNull(r.Reason),
			Fault: view.OrNull(r.Fault), InARow: r.InARow, Closed: r.Closed,
			Age: int64(checkAge(r).Seconds()), Duration: r.Took.Seconds(),
		})
		if last := &out[len(out)-1]; r.Values != nil {
			last.Values, last.JobValues = r.Values.Node, map[string]map[string]float64{}
			for _, job := range r.Values.Jobs {
				last.JobValues[job.Job.String()] = job.Values
			}
		}
	}
	return out
}

// checkAge returns the time since a health check ran. r.At is on the local clock.
func checkAge(r core.CheckReport) time.Duration { return time.Since(r.At).Truncate(time.Second) }

// checkText formats a health check result for rowel node show.
func checkText(r core.CheckReport) string {
	text := fmt.Sprintf("Check=%s Verdict=%s InARow=%d Age=%s Took=%s", r.Check, cmp.Or(string(r.Verdict), "none"),
		r.InARow, checkAge(r), view.Seconds(r.Took.Seconds()))
	if values := valuesText(r.Values); values != "" {
		text += " Values=" + values
	}
	if r.Closed {
		text += " Severity=" + core.SeverityClosed
	}
	if r.Reason != "" {
		text += " Reason=" + r.Reason
	}
	if r.Fault != "" {
		text += " Fault=" + r.Fault
	}
	return text
}

// valuesText formats the values of a health check, such as "gpu_utilization=40,job7:gpu_utilization=80".
func valuesText(published *core.CheckValues) string {
	if published == nil {
		return ""
	}
	var items []string
	add := func(prefix string, values map[string]float64) {
		for _, name := range slices.Sorted(maps.Keys(values)) {
			items = append(items, fmt.Sprintf("%s%s=%.6g", prefix, name, values[name]))
		}
	}
	add("", published.Node)
	for _, job := range published.Jobs {
		add("job"+job.Job.String()+":", job.Values)
	}
	return strings.Join(items, ",")
}
