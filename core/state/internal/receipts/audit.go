package receipts

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// RecordEvents adds events, each in the place of the oldest if there are too many.
func (l *Log) RecordEvents(events []core.AuditEvent) {
	for _, event := range events {
		event.Number = 1
		if last := db.AuditEvents.Last(l.Txn, []byte{db.AuditKind(&event)}); last != nil {
			event.Number = last.Number + 1
		}
		if event.At.IsZero() || event.At.After(l.At) {
			event.At = l.At
		}
		event.User, event.From = db.Shorten(event.User, core.MaxNameBytes), db.Shorten(event.From, core.MaxNameBytes)
		event.Call, event.Target = db.Shorten(event.Call, core.MaxNameBytes), db.Shorten(event.Target, core.MaxNameBytes)
		event.Refused, event.Coded = l.StoredMessage(cmp.Or(event.Coded, core.Text(event.Refused)))
		db.AuditEvents.Put(l.Txn, &event)
		most := uint64(core.MaxAuditEvents)
		if event.Denied {
			most = core.MaxAuditDenials
		}
		if event.Number > most {
			db.AuditEvents.RemoveAll(l.Txn, db.AuditKey(&event, event.Number-most))
		}
	}
}
