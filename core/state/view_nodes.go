package state

import (
	"iter"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/nodes"
)

// Node returns the node of a name, or nil.
func (v *View) Node(name string) *core.Node { return v.state.Tables.Nodes.ByName.Get(name) }

// Nodes yields all nodes by name.
func (v *View) Nodes() iter.Seq[*core.Node] { return db.Records(v.state.Tables.Nodes.ByName) }

// NodeCount returns the number of nodes.
func (v *View) NodeCount() int { return v.state.Tables.Nodes.ByName.Items.Len() }

// IMEXNodes yields the nodes that give jobs an IMEX channel, by name.
func (v *View) IMEXNodes() iter.Seq[*core.Node] { return db.Records(v.state.Tables.Nodes.IMEX) }

// ClaimedNodes yields the nodes that a check has to itself, by name.
func (v *View) ClaimedNodes() iter.Seq[*core.Node] { return db.Records(v.state.Tables.Nodes.Claimed) }

// DownNodesWithJobs yields the nodes that are down and still belong to a job with --no-kill, by name.
func (v *View) DownNodesWithJobs() iter.Seq[*core.Node] { return db.Records(v.state.Tables.Nodes.Down) }

// NodesInScope yields the nodes to which a health check with this routine applies.
func (v *View) NodesInScope(routine core.Routine) iter.Seq[*core.Node] {
	inScope := v.state.Rules.Scope(routine)
	return func(yield func(*core.Node) bool) {
		for node := range v.Nodes() {
			if inScope(node) && !yield(node) {
				return
			}
		}
	}
}

// Drains returns the use of the drain limit. It reads every node.
func (v *View) Drains() Drains {
	return nodes.CountDrains(v.Nodes(), v.state.Rules.Spec(), v.state.Level)
}

func (v *View) eviction(node string) *db.Eviction {
	return db.Evictions.Get(v.state.Read(), []byte(node))
}

// Evicted reports whether a node was removed while its agent was connected, and has not registered since.
func (v *View) Evicted(node string) bool { return v.eviction(node) != nil }

// CheckEviction returns a Conflict error for the agent process that was connected when its node was removed.
func (v *View) CheckEviction(c core.RegisterNode) error { return v.eviction(c.Name).Check(c) }

// CheckDeclared returns the refusal of a new node that the specification excludes.
func (v *View) CheckDeclared(name string) error {
	return nodes.CheckDeclared(v.Rules().Excludes(name), v.Node(name), name)
}

// NodeRemovals returns a value that changes whenever nodes are removed.
func (v *View) NodeRemovals() *Edition { return v.state.Removals }

// TopologyMemo returns what derive has returned for this view or an earlier one. It calls derive again only if the
// specification, the active plugins, the feeds, or the labels or places of nodes may have changed.
func (v *View) TopologyMemo(derive func() any) any { return v.state.Topology.Get(derive) }

// Outages yields the finished outages of nodes, then those that last.
func (v *View) Outages() iter.Seq[core.Outage] {
	return func(yield func(core.Outage) bool) {
		for outage := range db.Outages.All(v.state.Read(), nil) {
			if !yield(*outage) {
				return
			}
		}
		for drain := range db.PendingDrains.All(v.state.Read(), nil) {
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

// HasPendingDrain reports whether a node will be drained when it registers.
func (v *View) HasPendingDrain(node string) bool {
	return db.PendingDrains.Get(v.state.Read(), []byte(node)) != nil
}

// Wanted reports whether a job has asked for a node, and still waits.
func (v *View) Wanted(node *core.Node) bool {
	if !node.Power.Wanted || node.Power.Job == 0 {
		return node.Power.Wanted
	}
	job := v.Job(node.Power.Job)
	return job != nil && job.State == core.JobPending
}
