package dispatch

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Signal has the agent of a running job send a signal to its processes. It is not kept for an agent that
// is away: then it returns an Unavailable error, and nothing was sent. It does not wait for the agent.
func (d *Dispatch) Signal(job *core.Job, signal int32, scope wire.SignalScope) error {
	t := d.current()
	if t == nil {
		return errNotLeading()
	}
	s := t.session(job.BatchHost())
	if s == nil || !s.welcomed.Load() || s.isClosed() {
		return core.Refuse(core.Unavailable, "job_agent_disconnected", job.BatchHost(), job.DisplayID())
	}
	if err := t.awaitRouted(context.Background(), s.node); err != nil { // the router never blocks
		return err
	}
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Signal{Signal: &wire.SignalJob{
		Job: uint64(job.ID), Attempt: job.Attempt, Signal: signal, Scope: scope,
	}}})
	return nil
}
