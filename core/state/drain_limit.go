package state

import (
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

// count adds a node to those that are drained, and to the total of which the limit is a part.
func (d *Drains) count(node *core.Node, total *int, level uint32) {
	if node.DrainedByPlugin() {
		d.Nodes++
	}
	if level < feature.CloudRules || !node.RegisteredAt.IsZero() && (!node.Power.Asleep() || node.DrainedByPlugin()) {
		*total++
	}
}

func drainLimit(spec *core.ClusterSpec, nodes int, level uint32) int {
	if level < feature.PluginSafety {
		return math.MaxInt
	}
	return spec.DrainLimit.Of(nodes)
}

// Drains returns the use of the drain limit. It reads every node.
func (v *View) Drains() (d Drains) {
	total := 0
	for node := range v.Nodes() {
		d.count(node, &total, v.Level())
	}
	d.Limit = drainLimit(v.rules.Spec(), total, v.Level())
	return d
}

// drains is View.Drains with the entry's edits. It does not flush, so records from editNode stay writable.
func (e *entry) drains() (d Drains) {
	total := 0
	count := func(node *core.Node) { d.count(node, &total, e.level) }
	for node := range records(e.tables.nodes.names) {
		if _, edited := e.nodes.records[node.Name]; !edited {
			count(node)
		}
	}
	for _, name := range e.nodes.order {
		count(e.nodes.records[name])
	}
	d.Limit = drainLimit(e.rules.Spec(), total, e.level)
	return d
}
