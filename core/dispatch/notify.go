package dispatch

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// maxNotices bounds the messages that wait for one attending client.
const maxNotices = 16

// Notify passes a line of text to a job's srun or salloc, or else to the error file of its running batch script.
func (d *Dispatch) Notify(ctx context.Context, job *core.Job, message string) error {
	t := d.current()
	switch attached := job.Spec.From().Attached; {
	case t == nil:
		return errNotLeading()
	case attached && job.Interactive && job.State.Allocated(): // its client has left the leader for the first node
		return t.notifyHolder(job, message)
	case attached:
		return t.clients.notify(job, message)
	case job.Interactive || !job.State.Allocated():
		return core.Refuse(core.Conflict, "notice_has_no_reader", job.DisplayID())
	}
	_, err := t.querySteps(ctx, job, &wire.StepQuery{Notice: message})
	if core.KindOf(err) == core.Unavailable { // a client would repeat the request, and with it perhaps the message
		return core.Relay(core.Conflict, err.Error(), core.MessageOf(err))
	}
	return err
}

func (t *leaderTerm) notifyHolder(job *core.Job, message string) error {
	node := job.BatchHost()
	switch s := t.session(node); {
	case s == nil || !s.welcomed.Load() || s.isClosed():
		return core.Refuse(core.Unavailable, "job_node_unreachable", node, job.DisplayID())
	case s.settings == nil: // they came in the same release as notices
		return core.Refuse(core.Conflict, "notice_needs_upgrade", job.DisplayID(), node)
	}
	t.steps.offer(node, transit(&wire.StepMessage{
		Job: uint64(job.ID), Attempt: job.Attempt, Node: node, Body: &wire.StepBody{Kind: &wire.StepBody_Notice{Notice: message}},
	}, job.Spec.UID, nil))
	return nil
}

func (c *clients) notify(job *core.Job, message string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !chans.Offer(c.notices[job.ID], message) {
		return core.Refuse(core.Unavailable, "job_client_unreachable", job.DisplayID())
	}
	return nil
}
