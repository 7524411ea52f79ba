package nodes

import (
	"cmp"
	"fmt"
	"maps"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Declare makes the nodes match the specification: it creates and removes those that have never registered, and takes
// those out of service that it excludes.
func (m *Manager) Declare() {
	for _, list := range m.Rules.Spec().Nodes {
		size := list.Size()
		if size == (core.CloudNode{}) {
			continue
		}
		names, _ := core.ExpandHosts(list.Nodes) // the specification is valid
		gres, _ := core.ParseGres(size.Gres)
		capacity := core.Resources{CPUs: size.CPUs, MemoryMiB: size.MemoryMiB, Gres: gres}.Divided()
		var labels map[string]string
		if size.Threads > 1 {
			labels = map[string]string{core.LabelThreads: fmt.Sprint(size.Threads)}
		}
		for _, name := range names {
			if list.Static == (core.StaticNode{}) {
				m.declareCloud(name, capacity, labels)
			} else {
				m.declareStatic(name, list.Static, capacity, labels)
			}
		}
	}
	for _, node := range m.AllNodes() {
		isOnlyDeclared := node.RegisteredAt.IsZero() && (node.Power.Asleep() || node.DownReason == core.NotRegistered)
		wasExcluded := node.DrainReason == core.NotDeclared && node.DrainedBy == core.BySpecification
		switch isExcluded := m.Rules.Excludes(node.Name); {
		case isOnlyDeclared && !m.Rules.IsDeclared(node.Name):
			m.Tables.Nodes.Remove(node.Name)
			m.Rehash(node, nil)
		case isExcluded && !node.Drain, wasExcluded && !isExcluded:
			db.Must(m.Drain(core.DrainNode{Name: node.Name})) // which keeps an excluded node drained
		}
	}
}

func (m *Manager) declareCloud(name string, capacity core.Resources, labels map[string]string) {
	known := m.Node(name)
	if known != nil && !known.RegisteredAt.IsZero() {
		return
	}
	wasStatic := known != nil && known.Awaited()
	node := m.EditNode(name)
	node.Capacity, node.Labels = capacity, labels
	if wasStatic {
		m.setDown(node, false, "")
	}
	if known == nil || wasStatic {
		m.setPower(node, core.PoweredDown)
		m.applyPendingDrain(name)
	}
}

func (m *Manager) declareStatic(name string, static core.StaticNode, capacity core.Resources, labels map[string]string) {
	known := m.Node(name)
	if known == nil || (known.RegisteredAt.IsZero() && (known.Capacity != capacity || !maps.Equal(known.Labels, labels))) {
		node := m.EditNode(name)
		node.Capacity, node.Labels = capacity, labels
	}
	first := core.DrainNode{
		Name: name, Drain: static.State != "", Down: static.State == core.FirstDown, Future: static.State == core.FirstFuture,
		Reason: cmp.Or(static.Reason, static.State), By: core.BySpecification,
	}
	switch {
	case known == nil:
		m.setDown(m.EditNode(name), true, core.NotRegistered)
		db.Must(m.Drain(first))
		m.applyPendingDrain(name)
	case known.Future && known.DrainedBy == core.BySpecification && !first.Future:
		db.Must(m.Drain(first))
	}
}

// CheckDeclared refuses the registration of a new node that the specification excludes. A known one may have jobs to report.
func CheckDeclared(excluded bool, known *core.Node, name string) error {
	if excluded && known == nil {
		return core.Refuse(core.Conflict, "node_not_declared", name)
	}
	return nil
}
