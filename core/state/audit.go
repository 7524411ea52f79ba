package state

import (
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
)

// auditKey keeps denials apart from what was done: each has a bound of its own.
func auditKey(denied bool, number uint64) []byte {
	return append(auditKind(denied), numberKey(number)...)
}

func auditKind(denied bool) []byte {
	if denied {
		return []byte{1}
	}
	return []byte{0}
}

// applyAudited applies a command and records what came of it.
func (e *entry) applyAudited(c core.Audited) core.Result {
	result := e.apply(c.Command)
	if refused, ok := result.(error); ok {
		c.Event.Refused = e.storedError(refused)
		c.Event.Denied = core.KindOf(refused) == core.Denied
	}
	e.recordEvents([]core.AuditEvent{c.Event})
	return result
}

// recordEvents adds events, each in the place of the oldest if there are too many.
func (e *entry) recordEvents(events []core.AuditEvent) {
	for _, event := range events {
		event.Number = 1
		if last := lastAudit(e.txn, event.Denied); last != nil {
			event.Number = last.Number + 1
		}
		if event.At.IsZero() || event.At.After(e.at) {
			event.At = e.at
		}
		event.User, event.From = shorten(event.User, core.MaxNameBytes), shorten(event.From, core.MaxNameBytes)
		event.Call, event.Target = shorten(event.Call, core.MaxNameBytes), shorten(event.Target, core.MaxNameBytes)
		event.Refused = shorten(event.Refused, maxMessageBytes)
		must(e.txn.Insert(tableAudit, &event))
		most := uint64(core.MaxAuditEvents)
		if event.Denied {
			most = core.MaxAuditDenials
		}
		if event.Number > most {
			_, err := e.txn.DeleteAll(tableAudit, indexID, auditKey(event.Denied, event.Number-most))
			must(err)
		}
	}
}

func lastAudit(txn *memdb.Txn, denied bool) *core.AuditEvent {
	iterator, err := txn.GetReverse(tableAudit, indexID+"_prefix", auditKind(denied))
	must(err)
	if record := iterator.Next(); record != nil {
		return record.(*core.AuditEvent)
	}
	return nil
}

// AuditEvents returns the newest events that keep passes, newest first and at most limit.
func (v *View) AuditEvents(limit int, keep func(*core.AuditEvent) bool) []*core.AuditEvent {
	var events []*core.AuditEvent
	for _, denied := range []bool{false, true} {
		iterator, err := v.read().GetReverse(tableAudit, indexID+"_prefix", auditKind(denied))
		must(err)
		n := 0
		for record := iterator.Next(); record != nil && n < limit; record = iterator.Next() {
			if event := record.(*core.AuditEvent); keep(event) {
				events = append(events, event)
				n++
			}
		}
	}
	slices.SortStableFunc(events, func(a, b *core.AuditEvent) int { return b.At.Compare(a.At) })
	return events[:min(limit, len(events))]
}
