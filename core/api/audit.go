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

// requestState is what the audit log and the receipts need to know about one request.
type requestState struct {
	call            string
	target          string      // the object of the call, if its handler has set it
	auditOnlyDenial bool        // it is audited only if it is denied
	ownEvent        bool        // it proposes no command, so it needs an event of its own
	audited         atomic.Bool // a command carries its event, or it was forwarded to the leader

	key   string // its idempotency key; empty: none
	write *write // set on the leader if it has a key
}

// newRequestState decides how a call is audited. Reads, submissions and changes of the caller's own jobs are audited
// only if they are denied, because the jobs' records show them.
func (s *Server) newRequestState(call string, id identity) *requestState {
	r := callRules[call]
	mayActForOthers := r.scope == owned &&
		(id.Role >= core.RoleOperator || s.config.View().Rules().Coordinator(id.User) || strings.HasPrefix(id.From, webOrigin))
	isPrivileged := r.role >= core.RoleOperator || mayActForOthers || r.alwaysAudited
	betweenDaemons := r.agents || r.controllers
	return &requestState{call: call, auditOnlyDenial: !isPrivileged || betweenDaemons, ownEvent: r.ownEvent}
}

func eventOf(call string, id identity) core.AuditEvent {
	service, method, _ := strings.Cut(strings.TrimPrefix(call, "/rowel.v1."), "/")
	return core.AuditEvent{User: id.User, From: id.From, Call: service + "." + method}
}

// event returns the audit event of the call.
func (a *requestState) event(by identity) core.AuditEvent {
	event := eventOf(a.call, by)
	event.Target = a.target
	return event
}

// auditingReplica writes each command to the log together with its caller's audit event. ProposeEach is not wrapped,
// because it proposes only submissions.
type auditingReplica struct{ Replica }

// Propose replicates a command with its audit event and its receipt, where the call has them.
func (w auditingReplica) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	id := callerOf(ctx)
	if id.request == nil || (id.request.auditOnlyDenial && id.request.write == nil) {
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

// targetOf describes the object of a command. It returns false for a command that is only a part of an audited one.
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
	case core.UpdateJobs:
		return selectionText(&c.JobSelection) + filesText(&c.Changes), true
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
	case core.PublishSettings:
		return fmt.Sprintf("shared settings, version %d", c.Seen+1), true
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

// selectionText describes a selection of jobs by their IDs and filters.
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

// auditOutcome audits a call that no command has recorded, if it was denied or has an effect outside the state.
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

// auditDenial audits an error if it is a denial.
func (s *Server) auditDenial(id identity, err error) {
	if id.request == nil || core.KindOf(err) != core.Denied {
		return
	}
	event := id.request.event(id)
	event.Refused, event.Coded, event.Denied = err.Error(), core.MessageOf(err), true
	s.auditQueue.add(event)
}

// Limits on the events that wait in the auditQueue.
const (
	maxWaitingEvents = 64
	auditFlushEvery  = 10 * time.Second
)

// auditQueue buffers the events that no command carries: denials, and changes outside the state. It merges equal
// denials, so a flood of them adds little to the log.
//
// Request goroutines add events under mu. The goroutine of flushAuditQueue takes the whole slice, and owns it from then
// on.
type auditQueue struct {
	mu      sync.Mutex
	waiting []core.AuditEvent // guarded by mu; equal ones are one
	dropped uint32            // guarded by mu; denials that exceeded maxWaitingEvents
	ready   chan struct{}     // has a token once an event waits that is no denial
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

// take removes and returns the waiting events.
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

// flushAuditQueue records the waiting events until ctx is done: denials periodically, and others at once.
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

// sendAuditEvents sends events to the leader, and retries while there is none.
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

// filesText names the files that an update makes a job open.
func filesText(c *core.JobChanges) (text string) {
	if c.Output != nil {
		text += fmt.Sprintf(", output %.200q", *c.Output)
	}
	if c.Error != nil {
		text += fmt.Sprintf(", error %.200q", *c.Error)
	}
	return text
}
