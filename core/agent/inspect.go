package agent

import (
	"crypto/rand"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/wire"
)

// Inspection is the JSON output of node inspect. It describes what an agent would offer on this machine.
type Inspection struct {
	CPUs         uint32            `json:"cpus"`           // offered to jobs
	MemoryMiB    uint64            `json:"memory_mib"`     // offered to jobs
	GPUMemoryMiB uint64            `json:"gpu_memory_mib"` // in NUMA nodes of GPUs; not offered
	Gres         core.Gres         `json:"gres"`           // generic resources
	Labels       map[string]string `json:"labels"`         // configured and detected
	GPUs         []InspectedGPU    `json:"gpus"`           // offered to jobs
	LeftOut      []InspectedGPU    `json:"left_out"`       // detected but not offered
	Lacks        []string          `json:"lacks"`          // warnings, such as limits that are not enforced
}

// InspectedGPU is a card, a partition or a MIG instance.
type InspectedGPU struct {
	Index     *uint32        `json:"index"`      // as in SLURM_JOB_GPUS; null: not offered
	Vendor    string         `json:"vendor"`     // nvidia, amd or intel; empty: unknown
	Type      string         `json:"type"`       // as a generic resource
	Address   string         `json:"address"`    // PCI address of its card; empty: not detected
	UUID      string         `json:"uuid"`       // empty: unknown
	VisibleID string         `json:"visible_id"` // in the vendor's variable, without isolation; empty: the index
	NUMANodes []uint32       `json:"numa_nodes"` // that it is attached to
	Shards    int            `json:"shards"`     // 0: it cannot be shared
	Links     map[uint32]int `json:"links"`      // number of NVLink or XGMI links to each other GPU that has any, by its index
	Reason    string         `json:"reason"`     // why it is left out
}

// Inspect detects the hardware as New does, and creates and removes a cgroup to learn which limits work. It uses no
// spool, so it can run beside an agent. save writes the files and command output that were read to a new or empty
// directory, which Hardware.Root accepts. It works also after an error.
func Inspect(cfg Config) (in *Inspection, save func(dir string) error, err error) {
	m, err := inspect(cfg)
	if err != nil {
		return nil, m.files.Save, err
	}
	in = &Inspection{
		CPUs: m.capacity.CPUs, MemoryMiB: m.capacity.MemoryMiB, GPUMemoryMiB: m.gpuMemoryMiB, Gres: m.capacity.Gres,
		Labels: m.labels, GPUs: []InspectedGPU{}, LeftOut: []InspectedGPU{},
		Lacks: append(m.unenforced(cfg.Groups), m.lacks...),
	}
	for _, d := range m.devices.Devices {
		if d.GetName() == core.GresGPU {
			in.GPUs = append(in.GPUs, m.describe(d))
		}
	}
	for g, reason := range m.devices.LeftOut(m.files, m.GPUVendor) {
		in.LeftOut = append(in.LeftOut, InspectedGPU{
			Vendor: g.Vendor, Type: g.Type, Address: g.Address, UUID: g.UUID, NUMANodes: append([]uint32{}, g.NUMA...), Reason: reason,
			Links: map[uint32]int{},
		})
	}
	return in, m.files.Save, nil
}

func (m *machine) describe(d *wire.Device) InspectedGPU {
	found := m.devices.GPU(d)
	g := InspectedGPU{
		Index: &d.Index, Vendor: d.GetVendor(), Type: d.GetType(), Address: found.Address, UUID: found.UUID,
		VisibleID: d.GetVisibleId(), NUMANodes: append([]uint32{}, d.GetNumaNodes()...), Links: map[uint32]int{},
	}
	for _, other := range m.devices.Devices {
		if count := m.devices.Links.Count(d.GetIndex(), other.GetIndex()); count > 0 && other.GetName() == core.GresGPU {
			g.Links[other.GetIndex()] = count
		}
	}
	layout := m.capacity.Shards.Items()
	if i := slices.IndexFunc(layout, func(item core.ShardItem) bool { return item.Type == g.Type }); i >= 0 {
		g.Shards = layout[i].PerGPU
	}
	return g
}

// unenforced lists the limits that this process could not put on jobs.
func (m *machine) unenforced(use GroupUse) []string {
	lacks, owner := []string{}, rand.Text() // not the spool, whose agent sweeps its cgroups
	var host *cgroup.Host
	lack := "cgroups are disabled: memory, CPU and process limits of jobs are not enforced"
	if use != GroupsOff {
		host, lack = cgroup.Probe(owner)
	}
	if lack != "" {
		lacks = append(lacks, lack)
	}
	if use == GroupsExpected && (host == nil || slices.Contains(host.Lacks(), "memory")) {
		lacks = append(lacks, takesNoJobs)
	}
	if len(m.cpus) == 0 || m.simulated {
		lacks = append(lacks, "jobs are not bound to CPUs: the node offers CPUs that this machine does not have")
	}
	if lack, err := m.isolate(owner, host != nil); err != nil {
		lacks = append(lacks, "the agent would not start: "+err.Error())
	} else if lack != "" {
		lacks = append(lacks, lack)
	}
	if m.capacity.Shards != "" {
		lacks = append(lacks, "the memory of a shared GPU is not isolated")
	}
	return lacks
}
