package api

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/diagnose"
	"github.com/rowelhq/rowel/core/state"
)

// A job opens files and runs programs with its owner's rights, so only the owner and an admin decide which. Coordinators
// and operators decide when and where it runs. TestEveryUpdatableFieldIsClassified lists the fields of each kind.

func (v access) hasOwnersRights(job *core.Job) bool {
	return v.Role >= core.RoleAdmin || v.isOwner(job.Spec)
}

// readingAs returns the context in which a job's output is read for the caller.
func (s *Server) readingAs(ctx context.Context, job *core.Job) context.Context {
	if s.jobAccessOf(ctx).hasOwnersRights(job) {
		return ctx
	}
	return diagnose.ForOtherReader(ctx)
}

// limitToCaller returns an update as far as its caller may decide it, or a Denied error.
func limitToCaller(id identity, view *state.View, update core.UpdateJobs, preview *state.UpdatePreview) (core.UpdateJobs, error) {
	for i := range preview.Jobs {
		job := &preview.Jobs[i]
		decides := access{id, view.Rules()}.hasOwnersRights(job)
		if !decides && (update.Changes.Output != nil || update.Changes.Error != nil) {
			return update, core.Refuse(core.Denied, "job_files_denied", preview.Ref)
		}
		hasOpenedFiles := len(preview.Started) > 0
		if update.Changes.Name != nil && (!decides || hasOpenedFiles) {
			update.KeepsLaunchName = true
		}
	}
	return update, nil
}
