// Package nodes keeps the registration, drains, health and power state of nodes.
package nodes

import (
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/credentials"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
	"github.com/rowelhq/rowel/core/state/internal/plugins"
)

// Manager is this part of the state machine for one log entry.
type Manager struct {
	*db.Tx
	Credentials *credentials.Store
	Jobs        *lifecycle.Jobs
	Outbox      *outbox.Outbox
	Plugins     *plugins.Registry
}

// Bounds on what one node may say of itself.
const (
	MaxLabels         = 1024
	maxLabelBytes     = 128 << 10
	MaxNodeFactsBytes = 16 << 10
	maxDividedGPUs    = 1024
	MaxNodeCPUs       = core.MaxTasksPerJob
	maxNodeMemoryMiB  = core.MaxMemoryMiB
)

// Register makes a node known, or replaces the facts of one that is. A node that
// registers answers, so it is not down; what an operator drained stays drained.
func (m *Manager) Register(c core.RegisterNode) error {
	if err := validateRegistration(c, m.Level); err != nil {
		return err
	}
	if err := CheckDeclared(m.Rules.Excludes(c.Name), m.Node(c.Name), c.Name); err != nil {
		return err
	}
	if err := m.Credentials.Readmit(c); err != nil {
		return err
	}
	if before := m.Node(c.Name); before != nil && before.BootID != "" && c.BootID != "" && before.BootID != c.BootID {
		m.Jobs.FailJobsAsOf(c.Name, core.NewMessage("node_rebooted", c.Name), time.Time{}, c.Spooled)
	}
	node := m.EditNode(c.Name)
	m.wake(node, c.Agent)
	node.Address = c.Address
	node.Labels = c.Labels
	node.Capacity = c.Capacity
	node.Agent = c.Agent
	node.BootID = c.BootID
	node.Version = c.Version
	node.OS = c.OS
	node.IMEXChannels = c.IMEXChannels
	node.RegisteredAt = m.At
	if node.Awaited() && node.Drain { // it has never failed, so its outage is the drain, which goes on
		node.Down, node.DownReason = false, ""
	} else if node.Down {
		m.setDown(node, false, "")
	}
	staysFuture := node.DrainedBy == core.BySpecification && m.Rules.IsDeclared(c.Name) && !m.Rules.IsCloud(c.Name)
	if node.Future && !staysFuture {
		db.Must(m.Drain(core.DrainNode{Name: c.Name}))
	}
	m.applyPendingDrain(c.Name)
	m.EnforceScopes([]*core.Node{node})
	return nil
}

func validateRegistration(c core.RegisterNode, level uint32) error {
	if err := core.ValidateNodeName(c.Name); err != nil {
		return err
	}
	if c.Capacity.CPUs < 1 || c.Capacity.CPUs > MaxNodeCPUs || c.Capacity.MemoryMiB > maxNodeMemoryMiB {
		return core.Refuse(core.Invalid, "node_capacity_invalid", c.Name, c.Capacity, MaxNodeCPUs, uint64(maxNodeMemoryMiB))
	}
	if c.IMEXChannels == 1 { // channel 0 is no job's
		return core.Refuse(core.Invalid, "node_imex_channels_invalid", c.Name)
	}
	if c.Capacity.Shards != "" && (c.Capacity != c.Capacity.Divided() || c.Capacity.Gres.Count(core.GresGPU) > maxDividedGPUs) {
		return core.Refuse(core.Invalid, "node_shards_uneven", c.Name, maxDividedGPUs)
	}
	size := len(c.Address) + len(c.Agent) + len(c.BootID) + len(c.Version) + len(c.OS)
	labelBytes := 0
	for _, key := range slices.Sorted(maps.Keys(c.Labels)) {
		labelBytes += len(key) + len(c.Labels[key])
	}
	switch {
	case level < feature.ManyLabels:
		return validateLegacyMetadata(c, size+labelBytes)
	case len(c.Labels) > MaxLabels:
		return core.Refuse(core.Invalid, "node_labels_too_many", c.Name, len(c.Labels), MaxLabels)
	case labelBytes > maxLabelBytes:
		return core.Refuse(core.Invalid, "node_labels_too_large", c.Name, labelBytes, maxLabelBytes)
	case size > MaxNodeFactsBytes:
		return core.Refuse(core.Invalid, "node_metadata_too_large", c.Name, size, MaxNodeFactsBytes)
	}
	return nil
}

// Drain takes a node out of service or back. It says nothing about whether the node
// answers: to resume one that is down leaves it down. Nothing resumes one that the specification excludes.
func (m *Manager) Drain(c core.DrainNode) error {
	if m.Node(c.Name) == nil {
		return m.deferDrain(c)
	}
	if !c.Drain && m.Rules.Excludes(c.Name) {
		c = core.DrainNode{Name: c.Name, Drain: true, Reason: core.NotDeclared, By: core.BySpecification, ResumeAfter: -1}
	}
	node := m.EditNode(c.Name)
	if c.Drain && !c.Since.IsZero() {
		node.ChangedAt = c.Since
	} else if node.Drain != c.Drain || c.Down && !node.SetDown {
		node.ChangedAt = m.At
	}
	node.Drain, node.DrainReason, node.DrainedBy = c.Drain, "", ""
	if c.Drain {
		node.DrainReason = db.Shorten(c.Reason, db.MaxMessageBytes)
		node.DrainedBy = db.Shorten(c.By, core.MaxNameBytes)
	}
	node.Future = c.Drain && c.Future
	node.Survivors = c.Drain && c.Survivors
	if !c.Drain || c.ResumeAfter < 0 {
		node.ResumeAt = time.Time{}
	} else if c.ResumeAfter > 0 {
		node.ResumeAt = m.At.Add(min(c.ResumeAfter, core.MaxTimeLimit))
	}
	if node.SetDown = c.Drain && (c.Down || node.SetDown); c.Drain && c.Down {
		m.Jobs.FailJobsOn(c.Name, core.NewMessage("node_down", c.Name, node.DrainReason))
	}
	return nil
}

// Mark applies all marks, or none if one names no node.
func (m *Manager) Mark(c core.MarkNodes) error {
	for _, mark := range c.Marks {
		if m.Node(mark.Name) == nil {
			return core.Refuse(core.NotFound, "node_not_found", mark.Name)
		}
	}
	for _, mark := range c.Marks {
		if mark.Resume {
			m.resumeIfDue(mark.Name)
			continue
		}
		reason := db.Shorten(mark.Reason, db.MaxMessageBytes)
		if !mark.Down {
			reason = ""
		}
		switch node := m.Node(mark.Name); {
		case node.Power.State == core.PoweringUp && !mark.Down && !m.commandPending(node):
			m.wake(m.EditNode(node.Name), node.Agent)
		case node.Power.State == core.Rebooting && mark.Down:
			m.endReboot(m.EditNode(node.Name))
		case node.Power.Asleep():
			continue
		}
		if node := m.Node(mark.Name); node.Down == mark.Down && node.DownReason == reason {
			continue
		}
		m.setDown(m.EditNode(mark.Name), mark.Down, reason)
		if mark.Down {
			m.Jobs.FailJobsOfSilentNode(mark.Name, core.NewMessage("node_down", mark.Name, reason), mark.HeardAt)
		}
	}
	return nil
}

func (m *Manager) setDown(node *core.Node, down bool, reason string) {
	if node.Down != down {
		node.ChangedAt = m.At
	}
	node.Down, node.DownReason = down, reason
}

// AnnounceMember notes where a controller serves the API, in place of what was known.
func (m *Manager) AnnounceMember(member core.Member) error {
	size := len(member.ServerID) + len(member.Name) + len(member.APIAddress) + len(member.Version)
	if member.ServerID == "" || size > MaxNodeFactsBytes {
		return core.Refuse(core.Invalid, "member_invalid", MaxNodeFactsBytes)
	}
	db.Members.Put(m.Txn, &member)
	return nil
}

// Remove deletes nodes, all or none. A login node has only its certificate to remove.
func (m *Manager) Remove(c core.RemoveNodes) error {
	for _, name := range c.Names {
		node, cert := m.Node(name), credentials.AgentCertificate(m.Txn, name)
		switch {
		case node == nil && (cert == nil || cert.Retired):
			return core.Refuse(core.NotFound, "node_not_found", name)
		case node != nil && node.Jobs > 0 && !c.Force:
			return core.Refuse(core.Conflict, "node_has_jobs", name, node.Jobs)
		case node != nil && node.RegisteredAt.IsZero() && m.Rules.IsDeclared(name) && m.Has(feature.CloudRules):
			return core.Refuse(core.Conflict, "node_declared", name)
		}
	}
	m.Removals, m.Topology = new(db.Edition), nil
	connected := slices.Sorted(slices.Values(c.Connected))
	for _, name := range c.Names {
		m.Credentials.RetireCertificate(name, true)
		if m.Node(name) == nil {
			continue
		}
		m.Flush()
		for _, job := range slices.Collect(m.Tables.Jobs.On(name)) { // with --no-kill too: its placement would dangle
			m.Jobs.FailJob(job.ID, core.NewMessage("node_removed_under_job", name), time.Time{})
		}
		m.Flush()
		node := m.Node(name)
		m.Tables.Nodes.Remove(name)
		m.Rehash(node, nil)
		m.RecordOutage(node, nil)
		if _, found := slices.BinarySearch(connected, name); found {
			db.Evictions.Put(m.Txn, &db.Eviction{Node: name, Agent: node.Agent})
		}
	}
	if m.Has(feature.CloudRules) {
		m.Declare() // one that had registered is as it was declared again
	}
	for _, cert := range db.Certificates.List(m.Txn, nil) {
		if cert.Retired && cert.ExpiresAt.Before(m.At) {
			db.Certificates.Remove(m.Txn, cert)
		}
	}
	return nil
}
