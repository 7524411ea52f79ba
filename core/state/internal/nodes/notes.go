package nodes

import "github.com/rowelhq/rowel/core"

// Update changes the notes of nodes, all or none.
func (m *Manager) Update(c core.UpdateNodes) error {
	if err := c.Validate(); err != nil {
		return err
	}
	for _, name := range c.Names {
		if m.Node(name) == nil {
			return core.Refuse(core.NotFound, "node_not_found", name)
		}
	}
	for i, name := range c.Names {
		node := m.EditNode(name)
		node.Notes = c.Updated(i, node.Notes)
	}
	return nil
}
