package state

import (
	"iter"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// recordOutage stores the outage that a change of a node ends, in the place of the oldest if there are too many.
// Either node may be nil.
func (e *entry) recordOutage(old, node *core.Node) {
	if old == nil || node != nil && node.ChangedAt.Equal(old.ChangedAt) || !e.has(feature.Outages) {
		return
	}
	outage, ended := old.Outage()
	if !ended {
		return
	}
	if last := tableOutages.last(e.txn, nil); last != nil {
		outage.Number = last.Number
	}
	outage.Number, outage.End, outage.Reason = outage.Number+1, e.at, shorten(outage.Reason, core.MaxNameBytes)
	tableOutages.put(e.txn, &outage)
	if outage.Number > core.MaxOutages {
		tableOutages.removeAll(e.txn, numberKey(outage.Number-core.MaxOutages))
	}
}

// Outages yields the finished outages of nodes, then those that last.
func (v *View) Outages() iter.Seq[core.Outage] {
	return func(yield func(core.Outage) bool) {
		for outage := range tableOutages.all(v.read(), nil) {
			if !yield(*outage) {
				return
			}
		}
		for drain := range tableDrains.all(v.read(), nil) {
			if !yield(core.Outage(*drain)) {
				return
			}
		}
		for node := range v.Nodes() {
			if outage, lasts := node.Outage(); lasts && !yield(outage) {
				return
			}
		}
	}
}
