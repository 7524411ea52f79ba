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
	hardware := []string{core.LabelSockets, core.LabelCores, core.LabelThreads, core.LabelNUMANodes, core.LabelTmp}
	return slices.DeleteFunc(append([]string{}, all...), func(feature string) bool {
		name, _, isLabel := strings.Cut(feature, "=")
		return isLabel && slices.Contains(hardware, name)
	})
}

// NodeStates returns the node's base state, followed by its flags.
func NodeStates(n *core.Node, cloud bool, reservation *core.Reservation) []string {
	bare := core.Node{Down: n.Down || n.SetDown, Jobs: n.Jobs, Capacity: n.Capacity, Allocated: n.Allocated}
	states := []string{string(bare.State())}
	if n.Future {
		states[0] = "FUTURE"
	}
	for _, flag := range []struct {
		name string
		set  bool
	}{
		{"CLOUD", cloud},
		{"DRAIN", n.Drain && !n.SetDown && !n.Future || len(n.Objections) > 0 || n.Claim.Check != "" || n.Power.Reboot.ASAP},
		{"MAINTENANCE", reservation.Maintenance},
		{"POWER_DOWN", n.Power.Request == core.PowerDown},
		{"POWER_UP", n.Power.Request == core.PowerUp},
		{"POWERED_DOWN", n.Power.State == core.PoweredDown},
		{"REBOOT_REQUESTED", n.Power.Reboot.By != "" && n.Power.State == ""},
		{"REBOOT_ISSUED", n.Power.State == core.Rebooting},
		{"POWERING_DOWN", n.Power.State == core.PoweringDown},
		{"POWERING_UP", n.Power.State == core.PoweringUp},
		{"RESERVED", reservation.Name != ""},
		{"NOT_RESPONDING", n.Down && !n.Future},
	} {
		if flag.set {
			states = append(states, flag.name)
		}
	}
	return states
}
