package state

import (
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// Bounds on what one node may say of itself.
const (
	maxLabels         = 1024
	maxLabelBytes     = 128 << 10
	maxNodeFactsBytes = 16 << 10
	maxDividedGPUs    = 1024
	maxNodeCPUs       = core.MaxTasksPerJob
	maxNodeMemoryMiB  = core.MaxMemoryMiB
)

// registerNode makes a node known, or replaces the facts of one that is. A node that
// registers answers, so it is not down; what an operator drained stays drained.
func (e *entry) registerNode(c core.RegisterNode) error {
	if err := validateRegistration(c, e.level); err != nil {
		return err
	}
	if err := e.readmit(c); err != nil {
		return err
	}
	if before := e.node(c.Name); before != nil && before.BootID != "" && c.BootID != "" && before.BootID != c.BootID {
		e.failJobsAsOf(c.Name, core.NewMessage("node_rebooted", c.Name), time.Time{}, c.Spooled)
	}
	node := e.editNode(c.Name)
	e.wake(node, c.Agent)
	node.Address = c.Address
	node.Labels = c.Labels
	node.Capacity = c.Capacity
	node.Agent = c.Agent
	node.BootID = c.BootID
	node.Version = c.Version
	node.OS = c.OS
	node.RegisteredAt = e.at
	if node.Down {
		e.setDown(node, false, "")
	}
	e.applyPendingDrain(c.Name)
	e.enforceScopes([]*core.Node{node})
	return nil
}

func validateRegistration(c core.RegisterNode, level uint32) error {
	if err := core.ValidateNodeName(c.Name); err != nil {
		return err
	}
	if c.Capacity.CPUs < 1 || c.Capacity.CPUs > maxNodeCPUs || c.Capacity.MemoryMiB > maxNodeMemoryMiB {
		return core.Refuse(core.Invalid, "node_capacity_invalid", c.Name, c.Capacity, maxNodeCPUs, uint64(maxNodeMemoryMiB))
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
	case len(c.Labels) > maxLabels:
		return core.Refuse(core.Invalid, "node_labels_too_many", c.Name, len(c.Labels), maxLabels)
	case labelBytes > maxLabelBytes:
		return core.Refuse(core.Invalid, "node_labels_too_large", c.Name, labelBytes, maxLabelBytes)
	case size > maxNodeFactsBytes:
		return core.Refuse(core.Invalid, "node_metadata_too_large", c.Name, size, maxNodeFactsBytes)
	}
	return nil
}

const fewLabels = 128

// validateLegacyMetadata has the limits below feature.ManyLabels, where the size includes the labels.
func validateLegacyMetadata(c core.RegisterNode, size int) error {
	if len(c.Labels) > fewLabels {
		return core.Refuse(core.Invalid, "node_labels_too_many", c.Name, len(c.Labels), fewLabels)
	}
	if size > maxNodeFactsBytes {
		return core.Refuse(core.Invalid, "node_metadata_too_large", c.Name, size, maxNodeFactsBytes)
	}
	return nil
}

// drainNode takes a node out of service or back. It says nothing about whether the node
// answers: to resume one that is down leaves it down.
func (e *entry) drainNode(c core.DrainNode) error {
	if e.node(c.Name) == nil {
		return e.deferDrain(c)
	}
	node := e.editNode(c.Name)
	if c.Drain && !c.Since.IsZero() {
		node.ChangedAt = c.Since
	} else if node.Drain != c.Drain || c.Down && !node.SetDown {
		node.ChangedAt = e.at
	}
	node.Drain, node.DrainReason, node.DrainedBy = c.Drain, "", ""
	if c.Drain {
		node.DrainReason = shorten(c.Reason, maxMessageBytes)
		node.DrainedBy = shorten(c.By, core.MaxNameBytes)
	}
	if node.SetDown = c.Drain && (c.Down || node.SetDown); c.Drain && c.Down {
		e.failJobsOn(c.Name, core.NewMessage("node_down", c.Name, node.DrainReason))
	}
	return nil
}

// markNodes applies all marks, or none if one names no node.
func (e *entry) markNodes(c core.MarkNodes) error {
	for _, mark := range c.Marks {
		if e.node(mark.Name) == nil {
			return core.Refuse(core.NotFound, "node_not_found", mark.Name)
		}
	}
	for _, mark := range c.Marks {
		reason := shorten(mark.Reason, maxMessageBytes)
		if !mark.Down {
			reason = ""
		}
		switch node := e.node(mark.Name); {
		case node.Power.State == core.PoweringUp && !mark.Down && !e.commandPending(node):
			e.wake(e.editNode(node.Name), node.Agent)
		case node.Power.State == core.Rebooting && mark.Down:
			e.endReboot(e.editNode(node.Name))
		case node.Power.Asleep():
			continue
		}
		if node := e.node(mark.Name); node.Down == mark.Down && node.DownReason == reason {
			continue
		}
		e.setDown(e.editNode(mark.Name), mark.Down, reason)
		if mark.Down {
			e.failJobsAsOf(mark.Name, core.NewMessage("node_down", mark.Name, reason), mark.HeardAt, nil)
		}
	}
	return nil
}

func (e *entry) setDown(node *core.Node, down bool, reason string) {
	if node.Down != down {
		node.ChangedAt = e.at
	}
	node.Down, node.DownReason = down, reason
}

// announceMember notes where a controller serves the API, in place of what was known.
func (e *entry) announceMember(member core.Member) error {
	size := len(member.ServerID) + len(member.Name) + len(member.APIAddress) + len(member.Version)
	if member.ServerID == "" || size > maxNodeFactsBytes {
		return core.Refuse(core.Invalid, "member_invalid", maxNodeFactsBytes)
	}
	tableMembers.put(e.txn, &member)
	return nil
}
