package state

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/queue"
	"github.com/rowelhq/rowel/core/state/internal/restore"
)

// trial returns the next entry for a preview. No store gets its result, so it has no digest.
func (v *View) trial(at time.Time) *entry {
	e := newEntry(db.Begin(&v.state, v.state.Index+1, at, &db.Hasher{Off: true}, &db.PayloadCodec{}))
	e.SetLevel(v.state.Level)
	return e
}

// Try returns what applying a command next would give, and changes nothing.
func (v *View) Try(command core.Command) core.Result {
	e := v.trial(v.state.At)
	defer e.Txn.Abort()
	if result := e.apply(command); e.Broken == nil {
		return result
	}
	return e.Broken
}

// TrySubmit returns the record that the job of a submission would have at a time, or why it would
// be refused, and changes nothing.
func (v *View) TrySubmit(job core.Submission, at time.Time) (*core.Job, error) {
	e := v.trial(at)
	submitted, err := e.Queue.Submit(core.SubmitJobs{RequestKey: "try", Jobs: []core.Submission{job}})
	if err != nil {
		e.Txn.Abort()
		return nil, err
	}
	return newView(e.Commit()).Job(submitted.Jobs[0]), nil
}

// TryMove returns the result that a command would have, and changes nothing.
func (v *View) TryMove(c core.MoveJobs, at time.Time) core.Controlled {
	e := v.trial(at)
	defer e.Txn.Abort()
	return e.Queue.Move(c)
}

// TryActions returns the state as an active automation's actions would leave it, and the refusal of the last one.
func (v *View) TryActions(slot string, actions []core.Action, at time.Time) (_ *View, refusal error) {
	e := v.trial(at)
	refusal = e.Automations.TryActions(slot, actions)
	return newView(e.Commit()), refusal
}

// TryRestore returns what restoring an upload at a time would give and do to the queue, and changes nothing.
func (v *View) TryRestore(upload []byte, c core.RestoreState, at time.Time) (core.Restored, []core.RestoreEffect, error) {
	return restore.Preview(v.trial(at).Entry, upload, c)
}

// UpdatePreview is the effect of an update on one job reference, before admission rules and limits.
type UpdatePreview struct {
	Ref core.JobRef
	Err error // why no job of the reference can be updated

	// Jobs are copies of the unfinished records with the changes applied, one for each distinct request.
	// Running array elements are included: they may be requeued before the update is applied.
	Jobs    []core.Job
	Pending bool // at least one record is pending

	Started []*core.Job // the records that have started and accept the update, unchanged
}

// PreviewUpdate returns a preview for each reference of an update, in order. Without references it returns one
// for each job or array that the filter selects. An error means that the command as a whole is invalid.
func (v *View) PreviewUpdate(c core.UpdateJobs) ([]UpdatePreview, error) {
	if err := cmp.Or(queue.ValidateChanges(&c.Changes), queue.ValidateSelection(&c.JobSelection, c.By)); err != nil {
		return nil, err
	}
	refs := c.Refs
	if len(refs) == 0 {
		refs, _ = v.matching(&c.JobSelection, c.By)
	}
	passes := queue.Matcher(&c.Filter)
	previews := make([]UpdatePreview, len(refs))
	for i, ref := range refs {
		previews[i] = v.previewRef(&c, ref, passes)
	}
	if c.Changes.Dependencies != nil {
		v.refuseLongCycles(&c, previews)
	}
	return previews, nil
}

// refuseLongCycles finds the cycles of an update's dependencies that are too long for Apply to find.
func (v *View) refuseLongCycles(c *core.UpdateJobs, previews []UpdatePreview) {
	e := v.trial(v.state.At)
	defer e.Txn.Abort()
	ancestors := e.Dependencies.AncestorsOf(c.Changes.Dependencies.List, math.MaxInt)
	if ancestors.Searched < e.Dependencies.MaxSearched() {
		return
	}
	for i, preview := range previews {
		jobs, _ := v.Resolve(preview.Ref) // the preview has the error
		one := core.UpdateJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{preview.Ref}}}
		at := slices.IndexFunc(jobs, func(job *core.Job) bool { return !job.State.Terminal() && ancestors.Include(job, &one) })
		if at >= 0 && preview.Err == nil {
			previews[i] = UpdatePreview{Ref: preview.Ref, Err: core.Refuse(core.Conflict, "dependency_circular", jobs[at].DisplayID())}
		}
	}
}

func (v *View) previewRef(c *core.UpdateJobs, ref core.JobRef, passes func(*core.Job) bool) UpdatePreview {
	jobs, err := v.Resolve(ref)
	if err == nil {
		err = queue.Owned(v.state.Rules, v.state.Level, &c.JobSelection, c.By, jobs[0])
	}
	if err != nil {
		return UpdatePreview{Ref: ref, Err: err}
	}
	preview, possible, seen := UpdatePreview{Ref: ref}, false, map[*core.JobSpec]bool{}
	for _, job := range jobs {
		selected := passes(job)
		if lifecycle.Requeuing(job, v.Level(), v.Job) {
			job = queue.AsPending(job)
		}
		if selected {
			refused := queue.Updatable(job, c, v.state.Level)
			err, possible = cmp.Or(err, refused), possible || refused == nil
			if refused == nil && job.State.Allocated() {
				preview.Started = append(preview.Started, job)
			}
		}
		preview.Pending = preview.Pending || job.State == core.JobPending
		if (!job.State.Terminal() || queue.OnlyAnnotates(c)) && !seen[job.Spec] {
			seen[job.Spec] = true
			changed := *job
			changed.Spec = queue.Updated(c, job.Spec)
			v.state.Rules.Assign(changed.Spec)
			if changed.Spec.Partition != job.Spec.Partition || c.Changes.Size != (core.SizeChanges{}) {
				if err := changed.Spec.Validate(); err != nil {
					return UpdatePreview{Ref: ref, Err: err}
				}
				v.state.Rules.Complete(changed.Spec)
			}
			preview.Jobs = append(preview.Jobs, changed)
		}
	}
	if !possible {
		return UpdatePreview{Ref: ref, Err: err}
	}
	return preview
}
