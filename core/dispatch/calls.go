package dispatch

import (
	"context"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// commandCalls matches the outcomes that one agent sends with the calls that wait for them.
type commandCalls struct {
	defined []string // the agent's commands; set before others see the session
	waiting sync.Map // call ID to chan core.CommandOutcome
}

func (c *commandCalls) finish(outcome core.CommandOutcome) {
	if waiting, known := c.waiting.LoadAndDelete(outcome.ID); known {
		outcome.Error, outcome.Output = cut(outcome.Error, core.MaxCommentBytes), cut(outcome.Output, core.MaxCommandOutputBytes)
		if found := outcome.Faults; found != nil {
			found.List = found.List[:min(len(found.List), core.MaxNodeFaults)]
			for i := range found.List {
				fault := &found.List[i]
				fault.Cause, fault.Reason = cut(fault.Cause, core.MaxNameBytes), cut(fault.Reason, core.MaxCommentBytes)
			}
		}
		waiting.(chan core.CommandOutcome) <- outcome
	}
}

// RunOnNode has the agent of a call's node run its command, and waits for the outcome. The error is Unavailable if
// the agent is not connected, NotFound if it lacks the command, and Unknown if the connection ended during the run.
func (d *Dispatch) RunOnNode(ctx context.Context, call *core.CommandCall) (core.CommandOutcome, error) {
	var s *session
	if t := d.current(); t != nil {
		s = t.session(call.Nodes)
	}
	switch {
	case s == nil || !s.welcomed.Load() || s.isClosed():
		return core.CommandOutcome{}, core.Errorf(core.Unavailable, "node %s is unreachable", call.Nodes)
	case call.Agent != "" && call.Agent != s.agent: // it has rebooted
		return core.CommandOutcome{ID: call.ID}, nil
	case !slices.Contains(s.calls.defined, call.Command):
		return core.CommandOutcome{}, core.Errorf(core.NotFound,
			"undefined command %s: add a command block to the configuration of node %s", call.Command, call.Nodes)
	}
	answer := make(chan core.CommandOutcome, 1)
	s.calls.waiting.Store(call.ID, answer)
	defer s.calls.waiting.Delete(call.ID)
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Call{Call: wire.FromCommandCall(call)}})
	select {
	case outcome := <-answer:
		return outcome, nil
	case <-s.done:
	case <-ctx.Done():
	}
	return core.CommandOutcome{}, core.Errorf(core.Unknown, "connection to node %s lost, outcome unknown", call.Nodes)
}
