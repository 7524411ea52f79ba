package clustercmd

import (
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

// nodeOutput is one node.
type nodeOutput struct {
	Name         string              `json:"name"`                 // node name
	State        core.NodeState      `json:"state"`                // node state; see docs/states.md
	Address      string              `json:"address"`              // network address
	Labels       map[string]string   `json:"labels"`               // labels from the agent's configuration
	CPUs         uint32              `json:"cpus"`                 // total CPUs
	CPUsAlloc    uint32              `json:"cpus_allocated"`       // CPUs allocated to jobs
	MemoryMiB    uint64              `json:"memory_mib"`           // total memory
	MemoryAlloc  uint64              `json:"memory_allocated_mib"` // memory allocated to jobs
	Jobs         uint32              `json:"jobs"`                 // number of jobs on the node
	Version      string              `json:"version"`              // Rowel version of the agent
	OS           string              `json:"os"`                   // operating system
	Down         bool                `json:"down"`                 // the node is down
	DownReason   *string             `json:"down_reason"`          // why it is down
	Drain        bool                `json:"drain"`                // the node is draining or drained
	DrainReason  *string             `json:"drain_reason"`         // why it was drained
	DrainedBy    *string             `json:"drained_by"`           // user or component that drained it
	Unfit        []failedCheckOutput `json:"unfit"`                // failing health checks
	Faults       []faultOutput       `json:"faults"`               // the attempts of jobs that it has cost, by cause
	ClaimedBy    *string             `json:"claimed_by"`           // health check with exclusive use of the node
	Power        *string             `json:"power"`                // powering_down, powered_down, powering_up or rebooting; null: on
	PowerRequest *string             `json:"power_request"`        // an operator's order that waits: up, down or resume
	Cloud        bool                `json:"cloud"`                // the specification has a cloud block for it
	RebootBy     *string             `json:"reboot_by"`            // user or automation whose reboot has not finished
	RegisteredAt *time.Time          `json:"registered_at"`        // time of registration
	ChangedAt    *time.Time          `json:"changed_at"`           // last change of down or drain
	Certificate  *view.Certificate   `json:"certificate"`          // the agent's certificate; null if unknown or without TLS
}

func toNodeOutput(n *core.Node, cert core.CertificateStatus, cloud bool) nodeOutput {
	out := nodeOutput{
		Name: n.Name, State: n.State(), Address: n.Address, Labels: n.Labels,
		CPUs: n.Capacity.CPUs, CPUsAlloc: n.BusyCPUs(),
		MemoryMiB: n.Capacity.MemoryMiB, MemoryAlloc: n.Allocated.MemoryMiB,
		Jobs: n.Jobs, Version: n.Version, OS: n.OS,
		Down: n.Down, DownReason: view.OrNull(n.DownReason),
		Drain: n.Drain, DrainReason: view.OrNull(n.DrainReason), DrainedBy: view.OrNull(n.DrainedBy),
		Faults: view.List(n.Faults, toFaultOutput),
		Unfit:  view.List(n.Objections, toFailedCheck), ClaimedBy: view.OrNull(n.Claim.Check),
		Power: view.OrNull(string(n.Power.State)), RebootBy: view.OrNull(n.Power.Reboot.By),
		PowerRequest: view.OrNull(string(n.Power.Request)), Cloud: cloud,
		RegisteredAt: view.TimeOrNull(n.RegisteredAt), ChangedAt: view.TimeOrNull(n.ChangedAt),
		Certificate: view.ToCertificate(cert),
	}
	if out.Labels == nil {
		out.Labels = map[string]string{}
	}
	return out
}
