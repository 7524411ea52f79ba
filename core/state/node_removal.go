package state

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// eviction names the agent process that was connected when its node was removed. Without it the agent would register
// the node again within seconds.
type eviction struct{ node, agent string }

// removeNodes deletes nodes, all or none. A login node has only its certificate to remove.
func (e *entry) removeNodes(c core.RemoveNodes) error {
	for _, name := range c.Names {
		node, cert := e.node(name), agentCertificate(e.txn, name)
		switch {
		case node == nil && (cert == nil || cert.Retired):
			return core.Refuse(core.NotFound, "node_not_found", name)
		case node != nil && node.Jobs > 0 && !c.Force:
			return core.Refuse(core.Conflict, "node_has_jobs", name, node.Jobs)
		case node != nil && node.RegisteredAt.IsZero() && e.rules.IsCloud(name) && e.has(feature.CloudRules):
			return core.Refuse(core.Conflict, "node_declared", name)
		}
	}
	e.removals = new(Edition)
	connected := slices.Sorted(slices.Values(c.Connected))
	for _, name := range c.Names {
		e.retireCertificate(name, true)
		if e.node(name) == nil {
			continue
		}
		e.flush()
		for _, job := range slices.Collect(e.tables.jobs.on(name)) { // with --no-kill too: its placement would dangle
			e.failJob(job.ID, core.NewMessage("node_removed_under_job", name), time.Time{})
		}
		e.flush()
		node := e.node(name)
		e.tables.nodes.remove(name)
		e.wrote(node, nil)
		e.recordOutage(node, nil)
		if _, found := slices.BinarySearch(connected, name); found {
			tableEvictions.put(e.txn, &eviction{node: name, agent: node.Agent})
		}
	}
	if e.has(feature.CloudRules) {
		e.declareCloudNodes() // one that had registered is as it was declared again
	}
	for _, cert := range tableCertificates.list(e.txn, nil) {
		if cert.Retired && cert.ExpiresAt.Before(e.at) {
			tableCertificates.remove(e.txn, cert)
		}
	}
	return nil
}

// readmit refuses the agent process of a removed node, and forgets the removal when another one registers.
func (e *entry) readmit(c core.RegisterNode) error {
	if evicted := e.eviction(c.Name); evicted != nil {
		if err := evicted.check(c); err != nil {
			return err
		}
		tableEvictions.remove(e.txn, evicted)
	}
	e.retireCertificate(c.Name, false)
	return nil
}

func (e *entry) retireCertificate(name string, retired bool) {
	if known := agentCertificate(e.txn, name); known != nil && known.Retired != retired {
		cert := *known
		cert.Retired = retired
		tableCertificates.put(e.txn, &cert)
	}
}

func (e *entry) eviction(node string) *eviction {
	return tableEvictions.get(e.txn, []byte(node))
}

func (v *View) eviction(node string) *eviction {
	return tableEvictions.get(v.read(), []byte(node))
}

// Evicted reports whether a node was removed while its agent was connected, and has not registered since.
func (v *View) Evicted(node string) bool { return v.eviction(node) != nil }

// CheckEviction returns a Conflict error for the agent process that was connected when its node was removed.
func (v *View) CheckEviction(c core.RegisterNode) error { return v.eviction(c.Name).check(c) }

func (e *eviction) check(c core.RegisterNode) error {
	if e != nil && e.agent == c.Agent {
		return core.Refuse(core.Conflict, "node_removed", c.Name)
	}
	return nil
}

// NodeRemovals returns a value that changes whenever nodes are removed.
func (v *View) NodeRemovals() *Edition { return v.removals }
