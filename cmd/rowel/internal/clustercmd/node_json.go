package clustercmd

import (
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
)

// nodeOutput is one node.
type nodeOutput struct {
	Name         string              `json:"name"`
	State        core.NodeState      `json:"state"`
	Address      string              `json:"address"`
	Labels       map[string]string   `json:"labels"`
	CPUs         uint32              `json:"cpus"`
	CPUsAlloc    uint32              `json:"cpus_allocated"`
	MemoryMiB    uint64              `json:"memory_mib"`
	MemoryAlloc  uint64              `json:"memory_allocated_mib"`
	Jobs         uint32              `json:"jobs"`
	Version      string              `json:"version"`
	OS           string              `json:"os"`
	Down         bool                `json:"down"`
	DownReason   *string             `json:"down_reason"`
	Drain        bool                `json:"drain"`
	DrainReason  *string             `json:"drain_reason"`
	DrainedBy    *string             `json:"drained_by"`
	Unfit        []failedCheckOutput `json:"unfit"`      // failing health checks
	ClaimedBy    *string             `json:"claimed_by"` // health check with exclusive use of the node
	RegisteredAt *time.Time          `json:"registered_at"`
	ChangedAt    *time.Time          `json:"changed_at"`  // last change of down or drain
	Certificate  *view.Certificate   `json:"certificate"` // of the agent; null if unknown or without TLS
}

func toNodeOutput(n *core.Node, cert core.CertificateStatus) nodeOutput {
	out := nodeOutput{
		Name: n.Name, State: n.State(), Address: n.Address, Labels: n.Labels,
		CPUs: n.Capacity.CPUs, CPUsAlloc: n.Allocated.CPUs,
		MemoryMiB: n.Capacity.MemoryMiB, MemoryAlloc: n.Allocated.MemoryMiB,
		Jobs: n.Jobs, Version: n.Version, OS: n.OS,
		Down: n.Down, DownReason: view.OrNull(n.DownReason),
		Drain: n.Drain, DrainReason: view.OrNull(n.DrainReason), DrainedBy: view.OrNull(n.DrainedBy),
		Unfit: toFailedChecks(n.Objections), ClaimedBy: view.OrNull(n.Claim.Check),
		RegisteredAt: view.TimeOrNull(n.RegisteredAt), ChangedAt: view.TimeOrNull(n.ChangedAt),
		Certificate: view.ToCertificate(cert),
	}
	if out.Labels == nil {
		out.Labels = map[string]string{}
	}
	return out
}
