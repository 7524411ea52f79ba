package dispatch

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// commandCalls matches the outcomes that one agent sends with the calls that wait for them.
type commandCalls struct {
	defined       []string // the agent's commands; set before others see the session
	answersTrials bool     // likewise
	waiting       sync.Map // call ID to chan core.CommandOutcome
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
	return s.awaitOutcome(ctx, call.ID, &wire.ControllerMessage{Kind: &wire.ControllerMessage_Call{Call: wire.FromCommandCall(call)}})
}

// awaitOutcome sends a message, and returns the outcome with an ID.
func (s *session) awaitOutcome(ctx context.Context, id string, message *wire.ControllerMessage) (core.CommandOutcome, error) {
	answer := make(chan core.CommandOutcome, 1)
	s.calls.waiting.Store(id, answer)
	defer s.calls.waiting.Delete(id)
	s.push(message)
	select {
	case outcome := <-answer:
		return outcome, nil
	case <-s.done:
	case <-ctx.Done():
	}
	return core.CommandOutcome{}, core.Errorf(core.Unknown, "connection to node %s lost, outcome unknown", s.node)
}

// TrySettings asks the agents of nodes what a text of shared settings would do, until ctx is done. The result lacks the nodes that are
// not connected, that follow no settings, or that have not answered.
func (d *Dispatch) TrySettings(ctx context.Context, nodes []string, text string) map[string]core.CommandOutcome {
	t := d.current()
	if t == nil {
		return nil
	}
	trial := &wire.Trial{Id: rand.Text(), SharedSettings: text}
	message := &wire.ControllerMessage{Kind: &wire.ControllerMessage_Trial{Trial: trial}}
	outcomes := map[string]core.CommandOutcome{}
	var mu sync.Mutex // guards outcomes
	var asking sync.WaitGroup
	for _, node := range nodes {
		s := t.session(node)
		if s == nil || !s.welcomed.Load() || !s.calls.answersTrials {
			continue
		}
		asking.Go(func() {
			if outcome, err := s.awaitOutcome(ctx, trial.GetId(), message); err == nil {
				mu.Lock()
				defer mu.Unlock()
				outcomes[node] = outcome
			}
		})
	}
	asking.Wait()
	return outcomes
}

// NodesWithoutCommand returns the connected nodes whose agents do not define a command.
func (d *Dispatch) NodesWithoutCommand(command string) (nodes []string) {
	t := d.current()
	if t == nil {
		return nil
	}
	for node := range t.view().Nodes() {
		if s := t.session(node.Name); s != nil && s.welcomed.Load() && !slices.Contains(s.calls.defined, command) {
			nodes = append(nodes, node.Name)
		}
	}
	return nodes
}
