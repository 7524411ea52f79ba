package core

import (
	"strings"
)

// What follows a failed call of a policy.
const (
	OnFailureFallback = "fallback" // the built-in policy schedules; the default
	OnFailureWait     = "wait"     // no job starts in the policy's partitions
)

// FailureModes returns the values of on_failure that a site can choose for a kind.
func (k PluginKind) FailureModes() []string {
	switch k {
	case PluginPolicy:
		return []string{OnFailureFallback, OnFailureWait}
	case PluginCheck:
		return []string{"keep", "drain"}
	case PluginAdmission, PluginGate:
		return []string{"allow", "deny"}
	}
	return nil
}

// DrainLimit bounds how many nodes all plugins together keep out of service. Each field that is set is a limit. With
// neither, the limit is half of the nodes, and at least two. It requires feature level 5.
type DrainLimit struct {
	Nodes   *uint32 `json:"nodes,omitempty"`
	Percent *uint32 `json:"percent,omitempty"` // of the registered nodes that are not powered down, rounded up
}

// Of returns the limit for a cluster of so many nodes.
func (l DrainLimit) Of(nodes int) int {
	if l.Nodes == nil && l.Percent == nil {
		return max(2, (nodes+1)/2)
	}
	if l.Percent == nil {
		return int(*l.Nodes)
	}
	share := (nodes*int(*l.Percent) + 99) / 100
	if l.Nodes == nil {
		return share
	}
	return min(share, int(*l.Nodes))
}

func (c *specChecker) checkDrainLimit(l DrainLimit) {
	if l.Percent != nil && *l.Percent > 100 {
		c.add("drain_limit.percent", "spec_percent_invalid", *l.Percent)
	}
}

// DrainedByPlugin reports whether a health check or an automation keeps the node out of service.
func (n *Node) DrainedByPlugin() bool {
	return len(n.Objections) > 0 || strings.HasPrefix(n.DrainedBy, "plugin:") ||
		strings.HasPrefix(n.Power.Reboot.By, PluginUserPrefix)
}
