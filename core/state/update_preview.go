package state

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
)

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
	if err := cmp.Or(validateChanges(&c.Changes), validateSelection(&c.JobSelection, c.By)); err != nil {
		return nil, err
	}
	refs := c.Refs
	if len(refs) == 0 {
		refs, _ = v.matching(&c.JobSelection, c.By)
	}
	passes := matcher(&c.Filter)
	previews := make([]UpdatePreview, len(refs))
	for i, ref := range refs {
		previews[i] = v.previewRef(&c, ref, passes)
	}
	return previews, nil
}

func (v *View) previewRef(c *core.UpdateJobs, ref core.JobRef, passes func(*core.Job) bool) UpdatePreview {
	jobs, err := v.Resolve(ref)
	if err == nil {
		err = owned(v.rules, &c.JobSelection, c.By, jobs[0])
	}
	if err != nil {
		return UpdatePreview{Ref: ref, Err: err}
	}
	preview, possible, seen := UpdatePreview{Ref: ref}, false, map[*core.JobSpec]bool{}
	for _, job := range jobs {
		selected := passes(job)
		if requeuing(job, v.Level(), v.Job) {
			job = asPending(job)
		}
		if selected {
			refused := updatable(job, c, v.level)
			err, possible = cmp.Or(err, refused), possible || refused == nil
			if refused == nil && job.State.Allocated() {
				preview.Started = append(preview.Started, job)
			}
		}
		preview.Pending = preview.Pending || job.State == core.JobPending
		if (!job.State.Terminal() || onlyAnnotates(c)) && !seen[job.Spec] {
			seen[job.Spec] = true
			changed := *job
			changed.Spec = updated(c, job.Spec)
			v.rules.Assign(changed.Spec)
			if changed.Spec.Partition != job.Spec.Partition || c.Changes.Size != (core.SizeChanges{}) {
				if err := changed.Spec.Validate(); err != nil {
					return UpdatePreview{Ref: ref, Err: err}
				}
				v.rules.Complete(changed.Spec)
			}
			preview.Jobs = append(preview.Jobs, changed)
		}
	}
	if !possible {
		return UpdatePreview{Ref: ref, Err: err}
	}
	return preview
}
