package state

import "github.com/rowelhq/rowel/core"

// pendingDrain is an imported drain of a node that has not registered yet.
type pendingDrain core.Outage

func (e *entry) findPendingDrain(node string) *pendingDrain {
	return tableDrains.get(e.txn, []byte(node))
}

// HasPendingDrain reports whether a node will be drained when it registers.
func (v *View) HasPendingDrain(node string) bool {
	return tableDrains.get(v.read(), []byte(node)) != nil
}

// deferDrain stores an imported drain of an unknown node, or withdraws it.
func (e *entry) deferDrain(c core.DrainNode) error {
	switch pending := e.findPendingDrain(c.Name); {
	case c.Drain && !c.Since.IsZero() && core.ValidateNodeName(c.Name) == nil:
		tableDrains.put(e.txn, &pendingDrain{
			Node: c.Name, Start: c.Since, Down: c.Down, Reason: shorten(c.Reason, maxMessageBytes), By: shorten(c.By, core.MaxNameBytes),
		})
	case !c.Drain && pending != nil:
		tableDrains.remove(e.txn, pending)
	default:
		return core.Refuse(core.NotFound, "node_not_found", c.Name)
	}
	return nil
}

// applyPendingDrain drains a node that has just become known, in the same log entry.
func (e *entry) applyPendingDrain(node string) {
	if d := e.findPendingDrain(node); d != nil {
		tableDrains.remove(e.txn, d)
		must(e.drainNode(core.DrainNode{Name: node, Drain: true, Reason: d.Reason, By: d.By, Down: d.Down, Since: d.Start}))
	}
}
