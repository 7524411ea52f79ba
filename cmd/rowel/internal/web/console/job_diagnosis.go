package console

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// diagnosis is the card of a job that has failed, or that runs.
type diagnosis struct {
	Findings    []string
	OutputTitle string
	Output      string // around the first failure; empty: the page shows the last lines by itself
	Nodes       []core.NodeActivity
	Outlier     string
}

func (r *request) diagnose(id string, ref core.JobRef, job *core.Job) *diagnosis {
	sampled := job.State == core.JobRunning && job.Ran(r.Now) >= sampleInterval
	if recorded := job.Failed() != (core.Failure{}); !recorded && !sampled {
		return nil
	}
	key := r.personal("diagnosis", id, job.Attempt, job.State)
	if key.Every = sampleInterval; job.State.Terminal() {
		key.Every = 6 * sampleInterval
	}
	e := fromLeader(r, "Diagnosis", key, func(ctx context.Context, c *client.Client) (core.Explanation, error) {
		return c.Diagnose(ctx, ref)
	})
	if e.Diagnosis == nil || e.Job.Attempt != job.Attempt || e.Job.State == core.JobPending {
		return nil
	}
	d := *e.Diagnosis
	d.Previous = "" // the page lists the attempts
	shown := &diagnosis{Findings: d.Findings(e.Job, plainTime), Outlier: d.Outlier}
	if e.Job.Failed().OutputOffset > 0 {
		shown.OutputTitle, shown.Output = d.OutputTitle(e.Job), d.Output
	}
	if len(job.Placements) > 1 {
		shown.Nodes = view.ShownNodes(&d)
	}
	if len(shown.Findings)+len(shown.Nodes) == 0 {
		return nil
	}
	return shown
}

func plainTime(t time.Time) string { return t.UTC().Format("Jan 2, 15:04:05 UTC") }

// firstFailure names the task of a step that failed first, or is empty.
func firstFailure(job *core.Job) string {
	if first := job.Failed().First; first.Node != "" {
		return "First failure: " + first.Describe() + "."
	}
	return ""
}
