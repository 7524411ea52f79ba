package nodes

import (
	"iter"
	"math"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Drains counts the nodes that plugins keep out of service.
type Drains struct {
	Nodes int
	Limit int // math.MaxInt below feature.PluginSafety
}

// Reached reports whether plugins keep nodes out of service, and may add none.
func (d *Drains) Reached() bool { return d.Nodes > 0 && d.Nodes >= d.Limit }

// Add counts a node that a plugin is about to take out of service, or returns false if the limit forbids that.
func (d *Drains) Add(node *core.Node) bool {
	if node.DrainedByPlugin() {
		return true
	}
	if d.Nodes >= d.Limit {
		return false
	}
	d.Nodes++
	return true
}

// CountDrains returns the use of the drain limit by all nodes of a cluster.
func CountDrains(nodes iter.Seq[*core.Node], spec *core.ClusterSpec, level uint32) (d Drains) {
	total := 0
	for node := range nodes {
		if node.DrainedByPlugin() {
			d.Nodes++
		}
		if level < feature.CloudRules || !node.RegisteredAt.IsZero() && (!node.Power.Asleep() || node.DrainedByPlugin()) {
			total++
		}
	}
	d.Limit = spec.DrainLimit.Of(total)
	if level < feature.PluginSafety {
		d.Limit = math.MaxInt
	}
	return d
}

// Drains is View.Drains with the entry's edits. It does not flush, so records from EditNode stay writable.
func (m *Manager) Drains() Drains { return CountDrains(m.CurrentNodes, m.Rules.Spec(), m.Level) }

// resumeIfDue ends a node's drain if its time has come. An operator may have changed that since the leader looked.
func (m *Manager) resumeIfDue(name string) {
	if at := m.Node(name).ResumeAt; !at.IsZero() && !at.After(m.At) {
		db.Must(m.DrainOnRequest(core.DrainNode{Name: name}))
	}
}

func (m *Manager) findPendingDrain(node string) *db.PendingDrain {
	return db.PendingDrains.Get(m.Txn, []byte(node))
}

// deferDrain stores an imported drain of an unknown node, or withdraws it.
func (m *Manager) deferDrain(c core.DrainNode) error {
	switch pending := m.findPendingDrain(c.Name); {
	case c.Drain && !c.Since.IsZero() && core.ValidateNodeName(c.Name) == nil:
		db.PendingDrains.Put(m.Txn, &db.PendingDrain{
			Node: c.Name, Start: c.Since, Down: c.Down, Reason: db.Shorten(c.Reason, db.MaxMessageBytes), By: db.Shorten(c.By, core.MaxNameBytes),
		})
	case !c.Drain && pending != nil:
		db.PendingDrains.Remove(m.Txn, pending)
	default:
		return core.Refuse(core.NotFound, "node_not_found", c.Name)
	}
	return nil
}

// applyPendingDrain drains a node that has just become known, in the same log entry.
func (m *Manager) applyPendingDrain(node string) {
	if d := m.findPendingDrain(node); d != nil {
		db.PendingDrains.Remove(m.Txn, d)
		db.Must(m.Drain(core.DrainNode{Name: node, Drain: true, Reason: d.Reason, By: d.By, Down: d.Down, Since: d.Start}))
	}
}

// RecordOutage stores the outage that a change of a node ends, in the place of the oldest if there are too many.
// Either node may be nil.
func (m *Manager) RecordOutage(old, node *core.Node) {
	if old == nil || node != nil && node.ChangedAt.Equal(old.ChangedAt) || !m.Has(feature.Outages) {
		return
	}
	outage, ended := old.Outage()
	if !ended {
		return
	}
	if last := db.Outages.Last(m.Txn, nil); last != nil {
		outage.Number = last.Number
	}
	outage.Number, outage.End, outage.Reason = outage.Number+1, m.At, db.Shorten(outage.Reason, core.MaxNameBytes)
	db.Outages.Put(m.Txn, &outage)
	if outage.Number > core.MaxOutages {
		db.Outages.RemoveAll(m.Txn, db.NumberKey(outage.Number-core.MaxOutages))
	}
}
