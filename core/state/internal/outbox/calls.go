package outbox

import (
	"fmt"
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// CallsOf returns the unfinished runs of an automation.
func (box *Outbox) CallsOf(slot string) []*core.CommandCall {
	calls := db.Calls.List(box.Txn, nil)
	return slices.DeleteFunc(calls, func(c *core.CommandCall) bool { return c.Slot != slot })
}

// Call returns an unfinished run, or nil.
func (box *Outbox) Call(id string) *core.CommandCall {
	return db.Calls.Get(box.Txn, []byte(id))
}

// AddCall queues a run, and returns its ID.
func (box *Outbox) AddCall(call core.CommandCall) string {
	box.CallCount++
	call.ID = box.CallID(box.CallCount)
	if box.Has(feature.OperatorActions) {
		call.At = box.At
	}
	db.Calls.Put(box.Txn, &call)
	return call.ID
}

// CallID returns the ID of one of this entry's calls. It includes the number of restores, because the cluster that a
// snapshot comes from has used the same log indexes.
func (box *Outbox) CallID(count uint32) string {
	const indexBits = 48
	number := box.Index
	if box.Has(feature.RestoredWork) {
		number += uint64(box.Restores) << indexBits
	}
	return fmt.Sprintf("%016x%06x", number, count)
}

// Granted reports whether an active automation may take a kind of action.
func Granted(txn *memdb.Txn, action string) bool {
	slots := db.Slots.List(txn, db.SlotKey(core.PluginAutomation, ""))
	return slices.ContainsFunc(slots, func(s *core.PluginSlot) bool {
		return s.Name != core.ShadowSlot && s.Active != nil && slices.Contains(s.Active.Grants, "action:"+action)
	})
}
