package wire

import (
	"errors"

	"github.com/rowelhq/rowel/core"
)

// FromResources returns the message of r, never nil.
func FromResources(r core.Resources) *Resources {
	return &Resources{Cpus: r.CPUs, MemoryMib: r.MemoryMiB, Gres: string(r.Gres), Shards: string(r.Shards)}
}

// ToResources returns the resources in m, none if it is nil.
func ToResources(m *Resources) core.Resources {
	return core.Resources{CPUs: m.GetCpus(), MemoryMiB: m.GetMemoryMib(), Gres: core.Gres(m.GetGres()), Shards: core.Shards(m.GetShards())}
}

// FromNode returns the node's message.
func FromNode(n *core.Node) *Node {
	return &Node{
		Name:         n.Name,
		Address:      n.Address,
		Labels:       n.Labels,
		Capacity:     FromResources(n.Capacity),
		Allocated:    FromResources(n.Allocated),
		Jobs:         n.Jobs,
		Agent:        n.Agent,
		BootId:       n.BootID,
		Version:      n.Version,
		Os:           n.OS,
		Down:         n.Down,
		DownReason:   n.DownReason,
		Drain:        n.Drain,
		DrainReason:  n.DrainReason,
		DrainedBy:    n.DrainedBy,
		SetDown:      n.SetDown,
		RegisteredAt: FromTime(n.RegisteredAt),
		ChangedAt:    FromTime(n.ChangedAt),
		LastBusyAt:   FromTime(n.LastBusyAt),
		ModifyIndex:  n.ModifyIndex,
		Objections:   fromObjections(n.Objections),
		Claim:        fromClaim(n.Claim),
		Power:        fromPower(&n.Power),
	}
}

// ToNode returns the node in m.
func ToNode(m *Node) (*core.Node, error) {
	registeredAt, err := ToTime(m.GetRegisteredAt())
	if err != nil {
		return nil, err
	}
	changedAt, err := ToTime(m.GetChangedAt())
	if err != nil {
		return nil, err
	}
	lastBusyAt, err := ToTime(m.GetLastBusyAt())
	if err != nil {
		return nil, err
	}
	objections, err := toObjections(m.GetObjections())
	if err != nil {
		return nil, err
	}
	claim, err := toClaim(m.GetClaim())
	if err != nil {
		return nil, err
	}
	power, err := toPower(m.GetPower())
	if err != nil {
		return nil, err
	}
	return &core.Node{
		Name:         m.GetName(),
		Address:      m.GetAddress(),
		Labels:       m.GetLabels(),
		Capacity:     ToResources(m.GetCapacity()),
		Allocated:    ToResources(m.GetAllocated()),
		Jobs:         m.GetJobs(),
		Agent:        m.GetAgent(),
		BootID:       m.GetBootId(),
		Version:      m.GetVersion(),
		OS:           m.GetOs(),
		Down:         m.GetDown(),
		DownReason:   m.GetDownReason(),
		Drain:        m.GetDrain(),
		DrainReason:  m.GetDrainReason(),
		DrainedBy:    m.GetDrainedBy(),
		SetDown:      m.GetSetDown(),
		RegisteredAt: registeredAt,
		ChangedAt:    changedAt,
		LastBusyAt:   lastBusyAt,
		ModifyIndex:  m.GetModifyIndex(),
		Objections:   objections,
		Claim:        claim,
		Power:        power,
	}, nil
}

// FromMember returns the member's message.
func FromMember(m core.Member) *Member {
	return &Member{ServerId: m.ServerID, Name: m.Name, ApiAddress: m.APIAddress, Version: m.Version}
}

// ToMember returns the member in m, a zero one if it is nil.
func ToMember(m *Member) core.Member {
	return core.Member{
		ServerID:   m.GetServerId(),
		Name:       m.GetName(),
		APIAddress: m.GetApiAddress(),
		Version:    m.GetVersion(),
	}
}

// FromOutage converts an outage to its message.
func FromOutage(o *core.Outage) *Outage {
	return &Outage{
		Number: o.Number, Node: o.Node, Start: FromTime(o.Start), End: FromTime(o.End), Down: o.Down, Unreachable: o.Unreachable,
		Reason: o.Reason, By: o.By, Capacity: FromResources(o.Capacity),
	}
}

// ToOutage is the inverse of FromOutage.
func ToOutage(m *Outage) (core.Outage, error) {
	start, badStart := ToTime(m.GetStart())
	end, badEnd := ToTime(m.GetEnd())
	return core.Outage{
		Number: m.GetNumber(), Node: m.GetNode(), Start: start, End: end, Down: m.GetDown(), Unreachable: m.GetUnreachable(),
		Reason: m.GetReason(), By: m.GetBy(), Capacity: ToResources(m.GetCapacity()),
	}, errors.Join(badStart, badEnd)
}
