package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// automationMessageOf is scribe.message for the records of automations.
func automationMessageOf(record any) *wire.SnapshotRecord {
	m := &wire.SnapshotRecord{}
	switch r := record.(type) {
	case *core.EventCursor:
		m.Kind = &wire.SnapshotRecord_Cursor{Cursor: &wire.EventCursor{Slot: r.Slot, Next: r.Next, Warning: r.Warning}}
	case *core.EventBatch:
		m.Kind = &wire.SnapshotRecord_Batch{Batch: wire.FromEventBatch(r)}
	case *core.CommandCall:
		if r.Ended != "" {
			m.Kind = &wire.SnapshotRecord_EndedCall{EndedCall: wire.FromCommandCall(r)}
		} else {
			m.Kind = &wire.SnapshotRecord_Call{Call: wire.FromCommandCall(r)}
		}
	case *core.Allowance:
		m.Kind = &wire.SnapshotRecord_Allowance{Allowance: wire.FromAllowance(r)}
	default:
		return pluginMessageOf(record)
	}
	return m
}

// addAutomationRecord takes a record of automations, or else one about plugins.
func (b *restoration) addAutomationRecord(message *wire.SnapshotRecord) error {
	switch k := message.GetKind().(type) {
	case *wire.SnapshotRecord_Cursor:
		cursor := &core.EventCursor{Slot: k.Cursor.GetSlot(), Next: k.Cursor.GetNext(), Warning: k.Cursor.GetWarning()}
		return b.insert(cursorRecord, tableCursors, cursor.Slot, cursor)
	case *wire.SnapshotRecord_Batch:
		batch, err := wire.ToEventBatch(k.Batch)
		if err != nil {
			return err
		}
		return b.insert(batchRecord, tableBatches, string(numberKey(batch.End())), &batch)
	case *wire.SnapshotRecord_Call:
		call := wire.ToCommandCall(k.Call)
		return b.insert(callRecord, tableCalls, call.ID, &call)
	case *wire.SnapshotRecord_EndedCall:
		call := wire.ToCommandCall(k.EndedCall)
		return b.insert(endedCallRecord, tableEndedCalls, call.ID, &call)
	case *wire.SnapshotRecord_Allowance:
		allowance := wire.ToAllowance(k.Allowance)
		return b.insert(allowanceRecord, tableAllowances, string(allowanceKey(&allowance)), &allowance)
	}
	return b.addPluginRecord(message)
}
