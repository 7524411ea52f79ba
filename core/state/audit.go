package state

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Denials and the actions of automations are kept apart from what users did: each kind has a bound of its own.
const (
	auditDone byte = iota
	auditDenied
	auditAutomatic
)

func auditKind(event *core.AuditEvent) byte {
	switch {
	case event.Automatic:
		return auditAutomatic
	case event.Denied:
		return auditDenied
	}
	return auditDone
}

func auditKey(event *core.AuditEvent, number uint64) []byte {
	return append([]byte{auditKind(event)}, numberKey(number)...)
}

// applyAudited applies a command and records what came of it.
func (e *entry) applyAudited(c core.Audited) core.Result {
	result := e.apply(c.Command)
	if refused, ok := result.(error); ok {
		c.Event.Coded = core.MessageOf(refused)
		c.Event.Denied = core.KindOf(refused) == core.Denied
	}
	e.recordEvents([]core.AuditEvent{c.Event})
	return result
}

// recordEvents adds events, each in the place of the oldest if there are too many.
func (e *entry) recordEvents(events []core.AuditEvent) {
	for _, event := range events {
		event.Number = 1
		if last := tableAudit.last(e.txn, []byte{auditKind(&event)}); last != nil {
			event.Number = last.Number + 1
		}
		if event.At.IsZero() || event.At.After(e.at) {
			event.At = e.at
		}
		event.User, event.From = shorten(event.User, core.MaxNameBytes), shorten(event.From, core.MaxNameBytes)
		event.Call, event.Target = shorten(event.Call, core.MaxNameBytes), shorten(event.Target, core.MaxNameBytes)
		event.Refused, event.Coded = e.worded(cmp.Or(event.Coded, core.Text(event.Refused)))
		tableAudit.put(e.txn, &event)
		most := uint64(core.MaxAuditEvents)
		if event.Denied {
			most = core.MaxAuditDenials
		}
		if event.Number > most {
			tableAudit.removeAll(e.txn, auditKey(&event, event.Number-most))
		}
	}
}

// AuditEvents returns the newest events that keep passes, newest first and at most limit.
func (v *View) AuditEvents(limit int, keep func(*core.AuditEvent) bool) []*core.AuditEvent {
	var events []*core.AuditEvent
	for _, kind := range []byte{auditDone, auditDenied, auditAutomatic} {
		n := 0
		for event := range tableAudit.reversed(v.read(), []byte{kind}) {
			if n >= limit {
				break
			}
			if keep(event) {
				events = append(events, event)
				n++
			}
		}
	}
	slices.SortStableFunc(events, func(a, b *core.AuditEvent) int { return b.At.Compare(a.At) })
	return events[:min(limit, len(events))]
}
