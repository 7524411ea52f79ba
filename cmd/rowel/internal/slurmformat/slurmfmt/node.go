package slurmfmt

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// NodeHostname returns the host name that was set for a node, or else its name.
func NodeHostname(n *core.Node) string { return cmp.Or(n.Power.Hostname, n.Name) }

// NodeAddress returns the address that was set for a node, or else its agent's without the port, or else its name.
func NodeAddress(n *core.Node) string {
	if n.Power.Address != "" {
		return n.Power.Address
	}
	if host, _, err := net.SplitHostPort(n.Address); err == nil {
		return host
	}
	return cmp.Or(n.Address, n.Name)
}

// GresUsed returns the allocated count of each of the node's generic resources, also where that is 0.
func GresUsed(n *core.Node) string {
	var list []string
	taken := n.Allocated.Gres.Items()
	for _, item := range n.Capacity.Gres.Items() {
		count := uint32(0)
		for _, t := range taken {
			if t.Name == item.Name && t.Type == item.Type {
				count = t.Count
			}
		}
		list = append(list, fmt.Sprintf("%s:%d", strings.TrimSuffix(item.Name+":"+item.Type, ":"), count))
	}
	return strings.Join(list, ",")
}

// Features returns a node's features without the labels that describe its hardware, for which Slurm has other fields.
func Features(all []string) []string {
	hardware := []string{
		core.LabelSockets, core.LabelCores, core.LabelThreads, core.LabelNUMANodes, core.LabelTmp, core.LabelGPUs, core.LabelInfiniBand,
	}
	return slices.DeleteFunc(append([]string{}, all...), func(feature string) bool {
		name, _, isLabel := strings.Cut(feature, "=")
		return isLabel && slices.Contains(hardware, name)
	})
}

// NodeReason returns why a node is out of service. In Slurm, to be off or on the way is no reason, nor is to be a future node.
func NodeReason(n *core.Node) string {
	if n.Future {
		return ""
	}
	return asIfOn(n).Why()
}

// OutOfService reports whether a node would accept no jobs even if it were on.
func OutOfService(n *core.Node) bool { return !n.Future && !asIfOn(n).Schedulable() }

func asIfOn(n *core.Node) *core.Node {
	if n.Power.State == core.Rebooting || (n.Power.State == "" && n.Power.Request == "") {
		return n
	}
	on := *n
	on.Power.State, on.Power.Request = "", ""
	return &on
}

// NotResponding reports whether a node is down, or has not come up yet.
func NotResponding(n *core.Node) bool {
	return !n.Future && (n.Down || n.Power.State == core.PoweringUp)
}

// NodeOrigin says how a node has come into the specification.
type NodeOrigin struct {
	Cloud   bool // it has a cloud block
	Dynamic bool // a command has created it
}

// DynamicNodes returns the nodes that commands have created.
func DynamicNodes(spec *core.ClusterSpec) map[string]bool {
	dynamic := map[string]bool{}
	for _, block := range spec.Nodes {
		if !block.Cloud.Dynamic {
			continue
		}
		names, _ := core.ExpandHosts(block.Nodes) // the controller has validated it
		for _, name := range names {
			dynamic[name] = true
		}
	}
	return dynamic
}

// NodeStatesOf returns the node's base state, followed by its flags.
func NodeStatesOf(n *core.Node, origin NodeOrigin, reservation *core.Reservation) []string {
	bare := core.Node{Down: n.Down || n.SetDown, Jobs: n.Jobs, Capacity: n.Capacity, Allocated: n.Allocated}
	drained := n.Drain && !n.SetDown && !n.Future
	states := []string{string(bare.State())}
	if n.Future {
		states[0] = "FUTURE"
	}
	for _, flag := range []struct {
		name string
		set  bool
	}{
		{"CLOUD", origin.Cloud && !n.Future},
		{"DRAIN", drained || len(n.Objections) > 0 || n.Claim.Check != "" || n.Power.Reboot.ASAP},
		{"DYNAMIC_NORM", origin.Dynamic},
		{"MAINTENANCE", reservation.Maintenance},
		{"POWER_DOWN", n.Power.Request == core.PowerDown},
		{"POWER_UP", n.Power.Request == core.PowerUp},
		{"POWERED_DOWN", n.Power.State == core.PoweredDown && !n.Future},
		{"REBOOT_REQUESTED", n.Power.Reboot.By != "" && n.Power.State == ""},
		{"REBOOT_ISSUED", n.Power.State == core.Rebooting},
		{"RESERVED", reservation.Name != ""},
		{"NOT_RESPONDING", NotResponding(n)},
		{"POWERING_UP", n.Power.State == core.PoweringUp},
		{"POWERING_DOWN", n.Power.State == core.PoweringDown},
	} {
		if flag.set {
			states = append(states, flag.name)
		}
	}
	return states
}
