package agent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/internal/gpu"
	"github.com/rowelhq/rowel/core/agent/internal/topology"
)

// Hardware says how the agent finds and divides the node's CPUs, memory and GPUs.
type Hardware struct {
	Root              string // the directory that contains sys and proc; empty: /
	ReservedCPUs      string // a list such as "0-1" that jobs do not get
	ReservedMemoryMiB uint64 // subtracted from the memory that is offered
	GPUVendor         string // "nvidia", "amd" or "intel"; empty: detected
	IsolateGPUs       bool   // block other jobs' GPUs with the devices cgroup
}

// machine is what the agent found and offers.
type machine struct {
	Hardware
	capacity  core.Resources
	labels    map[string]string
	cpus      topology.CPUs // none: more are offered than exist, so jobs are not bound
	threads   uint32        // per core, as the scheduler counts them
	simulated bool          // cpus are not this machine's
	devices   *gpu.Inventory
	lacks     []string
}

// inspect measures what was not configured.
func inspect(cfg Config) (*machine, error) {
	m := &machine{Hardware: cfg.Hardware, capacity: cfg.Capacity, labels: map[string]string{}}
	maps.Copy(m.labels, cfg.Labels)
	m.Root = cmp.Or(m.Root, "/")
	if err := m.inspectCPUs(); err != nil {
		return nil, err
	}
	if err := m.inspectMemory(); err != nil {
		return nil, err
	}
	if mib, known := tmpMiB(); known {
		m.label(core.LabelTmp, mib)
	}
	return m, m.inspectGPUs(cfg.NoGres)
}

// label sets a label unless the configuration does.
func (m *machine) label(name string, value uint64) {
	if _, configured := m.labels[name]; !configured {
		m.labels[name] = strconv.FormatUint(value, 10)
	}
}

func (m *machine) inspectCPUs() error {
	reserved, err := core.ParseCPUList(m.ReservedCPUs)
	if err != nil {
		return err
	}
	ids := topology.Allowed()
	if m.Root != "/" {
		allowed := ids
		if ids, err = topology.Online(m.Root); err != nil {
			return core.Errorf(core.Invalid, "invalid agent.hardware_root: %w", err)
		}
		m.simulated = slices.ContainsFunc(ids, func(id uint32) bool { return !slices.Contains(allowed, id) })
	}
	cpus := topology.Read(m.Root, slices.DeleteFunc(ids, func(id uint32) bool { return slices.Contains(reserved, id) }))
	if len(cpus) == 0 {
		return core.Errorf(core.Invalid, "no CPUs left for jobs: reduce agent.reserved_cpus (%q)", m.ReservedCPUs)
	}
	m.capacity.CPUs = cmp.Or(m.capacity.CPUs, uint32(len(cpus)))
	node := core.Node{Labels: m.labels}
	if threads, cores := int(node.ThreadsPerCore()), cpus.FirstThreads(); threads > cpus.ThreadsPerCore() {
		cpus = cpus.Regroup(threads)
	} else if threads == 1 && int(m.capacity.CPUs) <= len(cores) {
		cpus = cores // each CPU that is offered is a whole core
	}
	m.label(core.LabelThreads, uint64(cpus.ThreadsPerCore()))
	m.label(core.LabelSockets, uint64(cpus.Sockets()))
	m.label(core.LabelNUMANodes, uint64(cpus.NUMANodes()))
	m.threads = node.ThreadsPerCore()
	m.label(core.LabelCores, uint64(max(1, m.capacity.CPUs/m.threads/node.Sockets())))
	if int(m.capacity.CPUs) <= len(cpus) {
		m.cpus = cpus
	} else if len(reserved) > 0 {
		return core.Errorf(core.Invalid, "agent.cpus is %d, but agent.reserved_cpus leaves %d: reduce one of them",
			m.capacity.CPUs, len(cpus))
	}
	return nil
}

func (m *machine) inspectMemory() (err error) {
	if m.capacity.MemoryMiB == 0 {
		if m.capacity.MemoryMiB, err = measureMemory(); err != nil {
			return fmt.Errorf("measure memory: %w", err)
		}
	}
	if m.ReservedMemoryMiB >= m.capacity.MemoryMiB {
		return core.Errorf(core.Invalid, "no memory left for jobs: agent.reserved_memory is %d MiB of the node's %d MiB",
			m.ReservedMemoryMiB, m.capacity.MemoryMiB)
	}
	m.capacity.MemoryMiB -= m.ReservedMemoryMiB
	return nil
}

func (m *machine) inspectGPUs(offerNone bool) error {
	found, err := gpu.Find(m.Root, m.GPUVendor)
	if err != nil {
		m.lacks = append(m.lacks, fmt.Sprintf("MIG instances not detected, whole cards are offered: %v", err))
	}
	if m.capacity.Gres == "" && !offerNone {
		m.capacity.Gres = gpu.Gres(found)
	}
	m.devices = gpu.NewInventory(m.capacity.Gres, found, m.GPUVendor)
	if m.IsolateGPUs && !m.devices.CanIsolate() {
		return core.Errorf(core.Invalid, "agent.isolate_gpus requires the device files of all GPUs (%d offered, %d detected): "+
			"load the driver before the agent starts", m.capacity.Gres.Count("gpu"), len(found))
	}
	return nil
}

// tryIsolation checks that cgroups can block GPUs, if that is configured.
func (a *Agent) tryIsolation() error {
	if !a.cfg.Hardware.IsolateGPUs {
		return nil
	}
	if !a.groups {
		return core.Errorf(core.Invalid, "agent.isolate_gpus requires cgroups: %s", a.lacks[0])
	}
	host, err := cgroup.Open(a.spool.Dir())
	if err == nil {
		err = host.TryLimits(cgroup.Limits{DeniedDevices: strings.Join(a.shares.devices.Denied(nil), ",")})
	}
	if err != nil {
		return core.Errorf(core.Invalid, "agent.isolate_gpus requires the devices cgroup: %w", err)
	}
	return nil
}
