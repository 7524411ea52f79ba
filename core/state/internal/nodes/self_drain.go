package nodes

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// drainForSurvivors is Drain for the processes that have survived SIGKILL on a node. It changes no other drain.
func (m *Manager) drainForSurvivors(c core.DrainNode) error {
	node := m.Node(c.Name)
	if node == nil || node.HasLastingDrain() || node.Drain == c.Drain {
		return nil
	}
	return m.Drain(c)
}

// drainSelf is Drain for root on the node. The drain of an operator or an automation keeps its reason, so that the node
// cannot take it over and then end it.
func (m *Manager) drainSelf(c core.DrainNode) error {
	node := m.Node(c.Name)
	if node == nil {
		return core.Refuse(core.NotFound, "node_not_found", c.Name)
	}
	c.By, c.Since = core.SelfDrainer(c.Name), time.Time{}
	switch protected := node.Drain && !node.DrainedItself() && !m.Rules.Spec().Rights.NodesEndDrains; {
	case protected && !c.Drain:
		return core.Refuse(core.Denied, "drain_not_of_node", c.Name, node.DrainedBy)
	case protected:
		c.Reason, c.By = node.DrainReason, node.DrainedBy
		c.Future, c.ResumeAfter = node.Future, 0
	}
	return m.Drain(c)
}
