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
		return nil, core.Errorf(core.Invalid, "invalid Ed25519 key: %d bytes instead of %d", n, ed25519.PublicKeySize)
	}
	if err := t.routed.await(ctx, t.view().Index(), t.done); err != nil {
		return nil, err
	}
	view := t.view()
	job := view.Job(core.JobID(q.GetJob()))
	switch {
	case job == nil || !job.State.Allocated() || job.Attempt != q.GetAttempt():
		return nil, core.Errorf(core.Conflict, "job %d is no longer running", q.GetJob())
	case job.Spec.UID != uid:
		return nil, core.Errorf(core.Denied, "permission denied: only the owner of job %s can start steps in it",
			job.DisplayID())
	}
	if _, known := t.steps.nodes.find(firstNode(job)); !known {
		return nil, core.Errorf(core.Unavailable, "the agent of node %s, where job %s runs, is not connected: try again",
			firstNode(job), job.DisplayID())
	}
	response := &wire.OpenStepLinksResponse{ManagedSteps: t.steps.nodes.managed(view, job), Lost: lostNodes(view, job)}
	if len(q.GetKey()) > 0 {
		response.Peers = t.steps.jobs.grant(attempt{job.ID, job.Attempt}, q.GetKey())
	}
	return response, nil
}
