package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// eventsEvery is the shortest interval at which a client that follows events reads the state.
const eventsEvery = 100 * time.Millisecond

// events tells what happened since a time, and on request goes on with what happens. It is
// answered by the controller that was asked: each has the whole state.
func (s clusterService) events(ctx context.Context, q *wire.EventsRequest, stream *connect.ServerStream[wire.EventsResponse]) error {
	view, leader := s.server.config.View(), s.server.config.Leader()
	after := moment(q.GetAfter())
	access := access{callerOf(ctx), view.Rules()}
	events := slices.DeleteFunc(access.eventsOf(state.New().View(), view), func(e *wire.Event) bool { return !e.GetAt().AsTime().After(after) })
	for first := true; ; first = false {
		if first || len(events) > 0 { // an empty first answer says that nothing is missed from here on
			if err := stream.Send(&wire.EventsResponse{Events: events}); err != nil {
				return err
			}
		}
		if !q.GetFollow() {
			return nil
		}
		select {
		case <-view.Changed():
		case <-leader.Changed:
		case <-ctx.Done():
			return nil
		}
		if !retry.Sleep(ctx, eventsEvery) {
			return nil
		}
		next, now := s.server.config.View(), s.server.config.Leader()
		access.rules = next.Rules()
		events = access.eventsOf(view, next)
		if now.Name != leader.Name && now.Name != "" {
			events = append(events, &wire.Event{At: wire.FromTime(time.Now()), Kind: "controller", Name: now.Name, State: "LEADER"})
		}
		view, leader = next, now
	}
}

// eventsOf returns what happened between two views of the state, as far as the caller may
// know. Records say when each step was, so that nothing between the two is passed over.
func (v access) eventsOf(before, after *state.View) []*wire.Event {
	if after.Restored() > before.Index() && before.Index() > 0 {
		return []*wire.Event{{At: wire.FromTime(after.Time()), Kind: "cluster", Name: "state", State: "RESTORED", Text: "the state was restored from a snapshot"}}
	}
	var events []*wire.Event
	for attempt := range after.AttemptsEndedSince(before.Index()) {
		if v.seesFullRecord(attempt) {
			events = append(events, attemptEvents(before.Job(attempt.ID), attempt)...)
		}
	}
	for job := range after.JobsModifiedSince(before.Index()) {
		if v.seesFullRecord(job) {
			events = append(events, jobEvents(before.Job(job.ID), job, after.Time())...)
		}
	}
	for node := range after.Nodes() {
		if node.ModifyIndex > before.Index() {
			events = append(events, nodeEvents(before.Node(node.Name), node)...)
		}
	}
	if after.NodeRemovals() != before.NodeRemovals() {
		for node := range before.Nodes() {
			if after.Node(node.Name) == nil {
				events = append(events, &wire.Event{At: wire.FromTime(after.Time()), Kind: "node", Name: node.Name, State: "REMOVED"})
			}
		}
	}
	slices.SortStableFunc(events, func(a, b *wire.Event) int {
		return cmp.Compare(a.GetAt().AsTime().UnixNano(), b.GetAt().AsTime().UnixNano())
	})
	return events
}

func jobEvent(job *core.Job, at time.Time, state core.JobState, text string) *wire.Event {
	return &wire.Event{
		At: wire.FromTime(at), Kind: "job", Name: job.DisplayID(), State: state.String(), Text: text,
		User: job.Spec.User, Partition: job.Spec.Partition,
	}
}

// jobEvents returns the steps of a job that the record before it did not have; nil: there
// was none. An element of an array was submitted with its array.
func jobEvents(before, job *core.Job, now time.Time) []*wire.Event {
	if before == nil {
		before = &core.Job{State: core.JobPending}
		if job.ArrayID == 0 || job.ID == job.ArrayID {
			before.State = 0
		}
	}
	var events []*wire.Event
	if before.State == 0 {
		events = append(events, jobEvent(job, job.SubmittedAt, core.JobPending, "submitted"))
	}
	started := !job.StartedAt.IsZero() && !job.StartedAt.Equal(before.StartedAt)
	if started {
		events = append(events, jobEvent(job, job.StartedAt, core.JobRunning, "on "+core.FoldHosts(job.NodeNames())))
	}
	switch {
	case job.State.Terminal() && !before.State.Terminal():
		events = append(events, jobEvent(job, job.EndedAt, job.State, endOf(job)))
	case job.State != before.State && !job.State.Terminal() && job.State != core.JobPending && (job.State != core.JobRunning || !started):
		events = append(events, jobEvent(job, now, job.State, ""))
	}
	return events
}

// attemptEvents returns the end of an attempt whose job waits again, and its start if the
// record before it did not have that.
func attemptEvents(before, attempt *core.Job) []*wire.Event {
	var events []*wire.Event
	if before == nil || !attempt.StartedAt.Equal(before.StartedAt) {
		events = append(events, jobEvent(attempt, attempt.StartedAt, core.JobRunning, "on "+core.FoldHosts(attempt.NodeNames())))
	}
	return append(events, jobEvent(attempt, attempt.EndedAt, attempt.State, endOf(attempt)), jobEvent(attempt, attempt.EndedAt, core.JobPending, "requeued by "+attempt.RequeuedBy))
}

func endOf(job *core.Job) string {
	switch {
	case job.Message != "":
		return job.Message
	case job.Signal != 0:
		return fmt.Sprintf("signal %d", job.Signal)
	case job.ExitCode != 0:
		return fmt.Sprintf("exit code %d", job.ExitCode)
	case job.CancelledBy != "":
		return "by " + job.CancelledBy
	}
	return ""
}

// nodeEvents tells whether a node takes jobs, and not how full it is.
func nodeEvents(before, node *core.Node) []*wire.Event {
	event := &wire.Event{At: wire.FromTime(node.ChangedAt), Kind: "node", Name: node.Name, State: string(node.State()), Text: node.Why()}
	switch {
	case before == nil:
		event.At, event.Text = wire.FromTime(node.RegisteredAt), cmp.Or(event.Text, "registered")
	case before.Schedulable() == node.Schedulable() && before.Down == node.Down && before.Why() == node.Why():
		return nil
	}
	return []*wire.Event{event}
}
