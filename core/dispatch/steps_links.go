package dispatch

import (
	"context"
	"crypto/ed25519"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// OpenStepLinks tells the owner of a running job how to reach its nodes, and has their agents admit the key in the
// request. uid is the caller's.
func (d *Dispatch) OpenStepLinks(
	ctx context.Context, q *wire.OpenStepLinksRequest, uid uint32,
) (*wire.OpenStepLinksResponse, error) {
	t := d.current()
	if t == nil {
		return nil, errNotLeading()
	}
	if n := len(q.GetKey()); n != 0 && n != ed25519.PublicKeySize {
		return nil, core.Refuse(core.Invalid, "link_key_invalid", n, ed25519.PublicKeySize)
	}
	if err := t.awaitLaunch(ctx, core.JobID(q.GetJob())); err != nil {
		return nil, err
	}
	if err := t.progress.await(ctx, t.view().Index(), t.done); err != nil {
		return nil, err
	}
	view := t.view()
	job := view.Job(core.JobID(q.GetJob()))
	switch {
	case job == nil || !job.State.Allocated() || job.Attempt != q.GetAttempt():
		return nil, core.Refuse(core.Conflict, "job_no_longer_running", q.GetJob())
	case job.Spec.UID != uid:
		return nil, core.Refuse(core.Denied, "steps_denied", job.DisplayID())
	}
	if _, known := t.steps.nodes.find(job.BatchHost()); !known {
		return nil, core.Refuse(core.Unavailable, "job_agent_disconnected", job.BatchHost(), job.DisplayID())
	}
	response := &wire.OpenStepLinksResponse{ManagedSteps: t.steps.nodes.managed(view, job)}
	response.Lost, _ = t.steps.nodes.lost(view, job)
	if len(q.GetKey()) > 0 {
		response.Peers = t.steps.jobs.grant(attempt{job.ID, job.Attempt}, q.GetKey())
	}
	return response, nil
}
