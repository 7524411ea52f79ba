package state

import (
	"iter"
	"math"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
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

// countDrains returns the use of the drain limit by all nodes of a cluster.
func countDrains(nodes iter.Seq[*core.Node], spec *core.ClusterSpec, level uint32) (d Drains) {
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

// Drains returns the use of the drain limit. It reads every node.
func (v *View) Drains() Drains { return countDrains(v.Nodes(), v.rules.Spec(), v.level) }

// drains is View.Drains with the entry's edits. It does not flush, so records from editNode stay writable.
func (e *entry) drains() Drains { return countDrains(e.currentNodes, e.rules.Spec(), e.level) }

// currentNodes yields every node with the entry's edits, the edited ones last.
func (e *entry) currentNodes(yield func(*core.Node) bool) {
	for node := range records(e.tables.nodes.names) {
		if _, edited := e.nodes.records[node.Name]; !edited && !yield(node) {
			return
		}
	}
	for _, name := range e.nodes.order {
		if !yield(e.nodes.records[name]) {
			return
		}
	}
}
