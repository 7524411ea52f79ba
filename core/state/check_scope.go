package state

import (
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// NodesInScope yields the nodes to which a health check with this routine applies.
func (v *View) NodesInScope(routine core.Routine) iter.Seq[*core.Node] {
	inScope := v.rules.Scope(routine)
	return func(yield func(*core.Node) bool) {
		for node := range v.Nodes() {
			if inScope(node) && !yield(node) {
				return
			}
		}
	}
}

// validateActivation checks an activation against its plugin, the feature level and the partitions.
func (e *entry) validateActivation(c *core.ActivatePlugin, plugin *core.Plugin, rules *cluster.Rules) error {
	if !e.has(feature.PluginSafety) && plugin.Kind != core.PluginPolicy && c.Partition == core.ShadowSlot {
		return core.Refuse(core.Invalid, "shadow_needs_policy", plugin.Ref(), plugin.Kind)
	}
	if err := c.Fits(plugin); err != nil {
		return err
	}
	for _, grant := range c.Grants {
		if !e.has(feature.ExtraGrants) && !slices.Contains(plugin.Grants, grant) {
			return core.Refuse(core.Invalid, "extra_grant_unsupported", c.Plugin, grant)
		}
	}
	return rules.ValidateScope(plugin.Name, c.Routine)
}

func (e *entry) allNodes() []*core.Node {
	e.flush()
	return slices.Collect(records(e.tables.nodes.names))
}

// enforceScopes is enforceScope for every check.
func (e *entry) enforceScopes(nodes []*core.Node) {
	for _, slot := range tableSlots.list(e.txn, slotKey(core.PluginCheck, "")) {
		if slot.Name != core.ShadowSlot {
			e.enforceScope(slot.Active, nodes)
		}
	}
}

// enforceScope removes a check's drain and claim from those of the nodes that are outside its scope.
func (e *entry) enforceScope(check *core.Activation, nodes []*core.Node) {
	if check == nil {
		return
	}
	inScope := e.rules.Scope(check.Routine)
	for _, node := range nodes {
		if node.Objection(check.Name) != nil && !inScope(node) {
			e.withdraw(e.editNode(node.Name), func(o core.Objection) bool { return o.Check == check.Name })
		}
		if node.Claim.Check == check.Name && !inScope(node) {
			e.editNode(node.Name).Claim = core.Claim{}
		}
	}
}

// followCheck updates the nodes after a check's slot has changed.
func (e *entry) followCheck(slot *core.PluginSlot) {
	e.forgetChecks()
	e.enforceScope(slot.Active, e.allNodes())
}
