package api

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// requestState is a call as the audit trail sees it.
type requestState struct {
	call            string
	target          string      // what it is about, if that was heard
	auditOnlyDenial bool        // told of if it is denied, and only then
	ownEvent        bool        // no command tells of it
	audited         atomic.Bool // with a command, or by the controller that it was passed on to

	key   string // its idempotency key; empty: none
	write *write // set on the leader if it has a key
}

// newRequestState returns a call that is everyday if it is what everybody does: to look, and to submit
// jobs and change their own. The jobs tell of that.
func (s *Server) newRequestState(call string, id identity) *requestState {
	r := callRules[call]
	others := r.scope == owned && (id.Role >= core.RoleOperator || s.config.View().Rules().Coordinator(id.User) ||
		strings.HasPrefix(id.From, webOrigin))
	everyday := r.role < core.RoleOperator && !others && !r.alwaysAudited || r.agents || r.controllers
	return &requestState{call: call, auditOnlyDenial: everyday, ownEvent: r.ownEvent}
}

func eventOf(call string, id identity) core.AuditEvent {
	service, method, _ := strings.Cut(strings.TrimPrefix(call, "/rowel.v1."), "/")
	return core.AuditEvent{User: id.User, From: id.From, Call: service + "." + method}
}

// event returns what the trail tells of the call, which somebody made.
func (a *requestState) event(by identity) core.AuditEvent {
	event := eventOf(a.call, by)
	event.Target = a.target
	return event
}

// auditingReplica puts commands into the log together with who asked for them. Those that are proposed
// together are submissions, which tell of themselves.
type auditingReplica struct{ Replica }

// Propose replicates a command with its audit event and its receipt, where the call has them.
func (w auditingReplica) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	id := callerOf(ctx)
	if id.request == nil || id.request.auditOnlyDenial && id.request.write == nil {
		return w.Replica.Propose(ctx, command)
	}
	target, audited := targetOf(command)
	if !audited {
		return w.Replica.Propose(ctx, command)
	}
	wrapped := command
	if !id.request.auditOnlyDenial {
		id.request.audited.Store(true)
		event := id.request.event(id)
		event.Target = target
		wrapped = core.Audited{Command: command, Event: event}
	}
	if id.request.write != nil {
		return id.request.write.propose(ctx, command, wrapped)
	}
	return w.Replica.Propose(ctx, wrapped)
}

// targetOf says in words what a command is about; false for one that is a mere part of
// another.
func targetOf(command core.Command) (target string, audited bool) {
	switch c := command.(type) {
	case core.BeginUpload, core.UploadPiece:
		return "", false
	case core.ImportUsage:
		return fmt.Sprintf("imported usage of %d associations and %d budgets", len(c.Bills), len(c.Budgets)), true
	case core.ResetUsage:
		if c.QOS != "" || c.Seconds != "" {
			return fmt.Sprintf("%.255s to %.255q", c.Holder(), c.Seconds), true
		}
		return fmt.Sprintf("account %q, user %q", c.Account, c.User), true
	case core.EditSpec:
		return editedText(c.Keys), true
	case core.MoveJobs:
		if c.Lease > 0 {
			return fmt.Sprintf("lease renewed for %v", core.Duration(c.Lease)), true
		}
		return fmt.Sprintf("%d jobs adopted, %d returned, %d reported", len(c.Adopt), len(c.Return), len(c.Report)), true
	case core.DrainNode:
		return "node " + c.Name, true
	case interface{ Selection() core.JobSelection }:
		return selectionText(new(c.Selection())), true
	case core.InstallPlugin:
		return "plugin " + c.Plugin.Ref().String(), true
	case core.RemovePlugin:
		return "plugin " + c.Plugin.String(), true
	case core.ActivatePlugin:
		return "plugin " + c.Plugin.String(), true
	case core.DeactivatePlugin:
		return "plugin " + c.Name, true
	case core.RollbackPlugin:
		return "plugin " + c.Name, true
	case core.ResetPlugin:
		return "plugin " + c.Name, true
	case core.ClearPluginState:
		return "plugin " + c.Plugin, true
	case core.PutJobTable:
		return fmt.Sprintf("%s table of %s", c.Table.Automation, c.Table.User), true
	case core.RecordBackup:
		return fmt.Sprintf("backup on %.255s", c.Host), true
	case core.PutFeed:
		return "feed " + c.Name, true
	case core.RemoveFeed:
		return "feed " + c.Name, true
	case core.CreateToken:
		return fmt.Sprintf("token %s for %s %s", c.Token.ID, c.Token.Role, c.Token.Name), true
	case core.RevokeToken:
		return "token " + c.ID, true
	case core.EnrolAgent:
		return fmt.Sprintf("token %s for agent %s", c.Token, c.Certificate.Name), true
	case core.RevokeCertificates:
		return revokedText(c.Revocations), true
	case core.RebootNodes:
		return "node " + core.FoldHosts(c.Names), true
	case core.UpdateNodes:
		return "node " + core.FoldHosts(c.Names), true
	case core.PowerNodes:
		return strings.TrimSpace(fmt.Sprintf("node %s %s", core.FoldHosts(c.Names), c.Request)), true
	case core.ControlRuns:
		return fmt.Sprintf("%s %.200s", c.Verb, strings.Join(c.IDs, ",")), true
	case core.RemoveNodes:
		return "node " + core.FoldHosts(c.Names), true
	case core.RedeemToken:
		return "token " + c.ID, true
	}
	return "", true
}

// selectionText names jobs, or how they were picked.
func selectionText(s *core.JobSelection) string {
	var words []string
	for _, ref := range s.Refs {
		name := fmt.Sprint(ref.ID)
		if ref.Index != nil {
			name += fmt.Sprintf("_%d", *ref.Index)
		}
		words = append(words, name)
	}
	for _, f := range []struct {
		key  string
		list []string
	}{{"user", s.Filter.Users}, {"name", s.Filter.Names}, {"partition", s.Filter.Partitions}} {
		if len(f.list) > 0 {
			words = append(words, f.key+"="+strings.Join(f.list, ","))
		}
	}
	for _, state := range s.Filter.States {
		words = append(words, "state="+state.String())
	}
	return "jobs " + strings.Join(words, " ")
}

// auditOutcome tells of a call that no command has told of: if it did something beside the state,
// or if somebody wanted what they may not have.
func (s *Server) auditOutcome(id identity, err error) {
	if id.request == nil || id.request.audited.Load() {
		return
	}
	if err != nil {
		s.auditDenial(id, err)
	} else if id.request.ownEvent {
		s.auditQueue.add(id.request.event(id))
	}
}

// auditDenial tells of an error if it says that somebody may not do what they tried.
func (s *Server) auditDenial(id identity, err error) {
	if id.request == nil || core.KindOf(err) != core.Denied {
		return
	}
	event := id.request.event(id)
	event.Refused, event.Coded, event.Denied = err.Error(), core.MessageOf(err), true
	s.auditQueue.add(event)
}

// Bounds on events that wait to be told.
const (
	maxWaitingEvents = 64
	auditFlushEvery  = 10 * time.Second
)

// auditQueue gathers events that no command carries: denials, and what changes something beside
// the state. However many there are, the log gets few.
type auditQueue struct {
	mu      sync.Mutex
	waiting []core.AuditEvent // guarded by mu; equal ones are one
	dropped uint32            // guarded by mu; denials for which there was no room
	ready   chan struct{}     // a token once something waits that is no denial
}

func (t *auditQueue) add(event core.AuditEvent) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.waiting {
		alike := t.waiting[i]
		alike.At, alike.Times = event.At, event.Times
		if event.Denied && alike == event {
			t.waiting[i].Times++
			t.waiting[i].At = time.Now().UTC()
			return
		}
	}
	if len(t.waiting) >= maxWaitingEvents && event.Denied {
		t.dropped++
		return
	}
	event.At, event.Times = time.Now().UTC(), 1
	t.waiting = append(t.waiting, event)
	if !event.Denied {
		chans.Notify(t.ready)
	}
}

// take returns what waits.
func (t *auditQueue) take() []core.AuditEvent {
	t.mu.Lock()
	defer t.mu.Unlock()
	events := t.waiting
	if t.dropped > 0 {
		events = append(events, core.AuditEvent{
			At: time.Now().UTC(), User: "several", Denied: true, Refused: "further denials were not recorded individually", Times: t.dropped,
		})
	}
	t.waiting, t.dropped = nil, 0
	return events
}

// flushAuditQueue has events recorded until ctx is done: at once, but for denials.
func (s *Server) flushAuditQueue(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(retry.UntilTick(auditFlushEvery)):
		case <-s.auditQueue.ready:
		}
		for events := s.auditQueue.take(); len(events) > 0; {
			n := min(len(events), maxWaitingEvents)
			if err := s.sendAuditEvents(ctx, events[:n]); err != nil {
				s.log.Warn("audit log events dropped", "events", len(events), "error", err)
				break
			}
			events = events[n:]
		}
	}
}

// recordRetryDelay is the wait before events are sent again while there is no leader.
const recordRetryDelay = 150 * time.Millisecond

// sendAuditEvents hands events to the leader.
func (s *Server) sendAuditEvents(ctx context.Context, events []core.AuditEvent) error {
	ctx, cancel := context.WithTimeout(ctx, auditFlushEvery)
	defer cancel()
	for {
		err := s.trySendAuditEvents(ctx, events)
		if kind := core.KindOf(err); kind != core.Unavailable && kind != core.NotLeader {
			return err
		}
		if !retry.Sleep(ctx, recordRetryDelay) {
			return err
		}
	}
}

func (s *Server) trySendAuditEvents(ctx context.Context, events []core.AuditEvent) error {
	leader, err := leaderConn(s, nil)
	if err != nil {
		return err
	}
	if leader == nil {
		_, err = s.config.Replica.Propose(ctx, core.RecordEvents{Events: events})
		return err
	}
	_, err = leader.AccessService().RecordEvents(ctx, connect.NewRequest(&wire.RecordEventsRequest{Events: wire.FromAuditEvents(events)}))
	return rpc.FromStatus(err)
}
