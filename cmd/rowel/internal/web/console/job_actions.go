package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web/jobform"
	"github.com/rowelhq/rowel/core"
)

// jobActions has the buttons of a job's page. A text is the whole effect, for the confirmation; empty: not offered.
type jobActions struct {
	Hold, Release, Resubmit bool
	Requeue, Cancel         string
	Failed                  *failedElements
}

// count writes a number with its noun.
func count(n uint32, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return number(float64(n)) + " " + noun
}

// sizeOf returns how many jobs a record stands for.
func sizeOf(job *core.Job) uint32 { return max(job.ArrayPending.Len(), 1) }

func (r *request) offerActions(all *records, source jobform.Source) (a jobActions) {
	job := all.jobs[0]
	var pending, running, finished uint32
	for _, j := range all.jobs {
		switch {
		case j.State == core.JobPending:
			a.Hold, a.Release, pending = a.Hold || j.Held == 0, a.Release || j.Held != 0, pending+sizeOf(j)
		case j.State.Terminal():
			finished += sizeOf(j)
		default:
			running++
		}
	}
	part := job.HetLeader() != 0 && !all.whole // a component is not requeued alone, nor cancelled before it starts
	a.Resubmit = r.submitted(job) && !part
	if pending+running > 0 && !(part && pending > 0) {
		a.Cancel = cancelEffect(all, pending, running) + " This cannot be undone."
	}
	if all.whole && job.ArrayID != 0 {
		a.Failed = r.failedOf(all, nil, source)
	}
	if !job.Interactive && !job.Spec.NoRequeue && !part {
		a.Requeue = requeueEffect(all, running, finished)
	}
	if a.Requeue != "" && job.Spec.Output != "" && !strings.HasPrefix(job.Spec.Output, "/dev/") && !job.Spec.On().Append {
		a.Requeue += " The new attempt overwrites the output."
	}
	return a
}

func cancelEffect(all *records, pending, running uint32) string {
	switch job := all.jobs[0]; {
	case all.whole && job.ArrayID != 0:
		return fmt.Sprintf("This ends %s, and removes %s.", count(running, "running element"), count(pending, "pending element"))
	case job.HetLeader() == job.ID:
		return fmt.Sprintf("This ends all %d components.", job.Spec.On().HetSize)
	case running > 0:
		return "Its processes end."
	}
	return "It will not run."
}

func requeueEffect(all *records, running, finished uint32) string {
	switch job := all.jobs[0]; {
	case all.whole && job.ArrayID != 0 && running > 0:
		return fmt.Sprintf("This ends %s, to start again from the beginning. %s will not run again.",
			count(running, "running element"), count(finished, "finished element"))
	case all.whole && job.ArrayID != 0:
	case all.whole && job.State.Allocated():
		return fmt.Sprintf("The processes of all %d components end, and the job starts again from the beginning.", len(all.jobs))
	case job.State.Allocated():
		return "Its processes end, and it starts again from the beginning."
	case job.State.Terminal() && all.queued[job.ID] && !job.ArrayMaster() && !all.whole:
		return "It runs again from the beginning, unchanged and with the same ID."
	}
	return ""
}

func changeJob(r *request, action string) (string, error) {
	ref, err := r.jobRef()
	if err != nil {
		return "", err
	}
	var result core.Controlled
	switch c, job := r.Caller.Client, (core.JobSelection{Refs: []core.JobRef{ref}}); action {
	case "cancel":
		result, err = c.Cancel(r.ctx, job)
	case "hold":
		result, err = c.Hold(r.ctx, job, false)
	case "release":
		result, err = c.Release(r.ctx, job)
	case "requeue":
		// Only what the confirmation has named: the job may have changed since, and an array has finished elements.
		job.Filter.States = statesWhere(core.JobState.Allocated)
		if r.Param("finished") != "" {
			job.Filter.States = statesWhere(core.JobState.Terminal)
		}
		if result, err = c.Requeue(r.ctx, job, false); err == nil && result.Changed == 0 {
			err = core.Errorf(core.Conflict, "job %s was not requeued, because its state has changed", ref)
		}
	default:
		err = errNoPage
	}
	return "/jobs/" + url.PathEscape(r.http.PathValue("id")), cmp.Or(refusalOf(result), err)
}

func refusalOf(result core.Controlled) error {
	refusal := cmp.Or(result.Errors...)
	if refusal == nil {
		return nil
	}
	kinds := map[slurmerr.Code]core.Kind{slurmerr.AccessDenied: core.Denied, slurmerr.InvalidJob: core.NotFound}
	return core.Errorf(cmp.Or(kinds[slurmerr.Of(refusal)], core.Conflict), "%s", refusal)
}

func statesWhere(wanted func(core.JobState) bool) []core.JobState {
	return slices.DeleteFunc(view.JobStates(), func(s core.JobState) bool { return !wanted(s) })
}
