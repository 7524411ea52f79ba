package agent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/gpu"
	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
	"github.com/rowelhq/rowel/core/agent/internal/topology"
	"github.com/rowelhq/rowel/core/wire"
)

// Hardware says how the agent finds and divides the node's CPUs, memory and GPUs.
type Hardware struct {
	Root              string // the directory that contains sys and proc; empty: /
	ReservedCPUs      string // a list such as "0-1" that jobs do not get
	ReservedMemoryMiB uint64 // subtracted from the memory that is offered
	GPUVendor         string // "nvidia", "amd" or "intel"; empty: detected
	IsolateGPUs       *bool  // block other jobs' GPUs with the devices cgroup; nil: if that works
	GPUUUIDs          bool   // name GPUs by UUID in the vendors' variables

	GPULinks *GPULinks // nil: detected
}

// GPULinks are the configured links between a node's GPUs.
type GPULinks struct {
	Counts [][]int // from each GPU to each other; empty: detected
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
	isolated  bool   // jobs cannot open each other's GPUs
	imexMajor uint32 // of the channels' devices; 0: jobs get none
	lacks     []string
	vendors   []string // of the GPUs that were found
	awaited   []gpu.GPU

	files        *sysfs.Root // used only during detection
	hybrid       bool        // cores differ in their threads, and the scheduler counts one for each
	gpuMemoryMiB uint64      // that the kernel counts as memory
}

// inspect measures what was not configured. After an error, only the files of its result are valid.
func inspect(cfg Config) (*machine, error) {
	m := &machine{Hardware: cfg.Hardware, capacity: cfg.Capacity, labels: map[string]string{}}
	maps.Copy(m.labels, cfg.Labels)
	m.Root = cmp.Or(m.Root, "/")
	m.files = sysfs.Open(m.Root)
	if err := m.inspectCPUs(); err != nil {
		return m, err
	}
	if err := m.inspectMemory(); err != nil {
		return m, err
	}
	if mib, known := tmpMiB(); known {
		m.label(core.LabelTmp, mib)
	}
	if m.hasInfiniBand() {
		m.label(core.LabelInfiniBand, 1)
	}
	if err := m.inspectIMEX(cfg.Mounts.IMEXChannels); err != nil {
		return m, err
	}
	m.awaited = awaitedGPUs(cfg, m.files) // first, so that AwaitLateDriver notices a driver that loads during the search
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
	ids, err := topology.Usable(m.files)
	if err != nil {
		return core.Errorf(core.Invalid, "invalid agent.hardware_root: %w", err)
	}
	allowed := topology.Allowed()
	m.simulated = slices.ContainsFunc(ids, func(id uint32) bool { return !slices.Contains(allowed, id) })
	cpus := topology.Read(m.files, slices.DeleteFunc(ids, func(id uint32) bool { return slices.Contains(reserved, id) }))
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
	// The scheduler takes all cores to be equally wide. By the widest, it would count too few.
	if m.hybrid = topology.Hybrid(m.files) && node.ThreadsPerCore() == 1; m.hybrid {
		m.label(core.LabelThreads, 1)
		m.label(core.LabelCores, uint64(max(1, min(len(cpus.FirstThreads()), int(m.capacity.CPUs))/cpus.Sockets())))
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

func (m *machine) inspectMemory() error {
	mib, gpuMiB, err := measureMemory(m.files)
	if m.capacity.MemoryMiB == 0 {
		if err != nil {
			return fmt.Errorf("measure memory: %w", err)
		}
		m.capacity.MemoryMiB, m.gpuMemoryMiB = mib, gpuMiB
	}
	if m.ReservedMemoryMiB >= m.capacity.MemoryMiB {
		return core.Errorf(core.Invalid, "no memory left for jobs: agent.reserved_memory is %d MiB of the node's %d MiB",
			m.ReservedMemoryMiB, m.capacity.MemoryMiB)
	}
	m.capacity.MemoryMiB -= m.ReservedMemoryMiB
	return nil
}

func (m *machine) inspectGPUs(offerNone bool) error {
	found, warnings := gpu.Find(m.files, m.GPUVendor)
	for _, g := range found {
		m.vendors = append(m.vendors, g.Vendor)
	}
	if slices.Contains(m.vendors, gpu.NVIDIA) || slices.Contains(m.vendors, gpu.AMD) {
		m.label(core.LabelGPUs, 1)
	}
	if !offerNone {
		m.lacks = append(m.lacks, warnings...)
	}
	for _, card := range m.awaited {
		m.lacks = append(m.lacks, fmt.Sprintf("GPU %s cannot be used until its driver is loaded", card.Address))
	}
	if gres := m.capacity.Gres; !offerNone && (gres == "" || gres.Count(core.GresShard) > 0 && gres.Count(core.GresGPU) == 0) {
		m.capacity.Gres = gres.Plus(gpu.Gres(found))
	}
	m.devices = gpu.NewInventory(m.capacity.Gres, found, m.GPUVendor, m.awaited...)
	if !offerNone {
		var configured gpu.Links
		if m.GPULinks != nil {
			configured = m.GPULinks.Counts
		}
		m.lacks = append(m.lacks, m.devices.Link(m.files, configured)...)
	}
	if m.GPUUUIDs {
		m.devices.NameByUUID()
	}
	lacksDriver := len(m.awaited) > 0 && int(m.capacity.Gres.Count(core.GresGPU)) > len(found)
	if m.mustIsolate() && (lacksDriver || !m.devices.CanIsolate()) { // no error of the configuration, so systemd starts the agent again
		return core.Errorf(core.Unavailable, "agent.isolate_gpus requires the device files of all GPUs (%d offered, %d detected): "+
			"load the driver", m.capacity.Gres.Count("gpu"), len(found))
	}
	m.divideGPUs()
	m.withdraw(m.devices.Faulty)
	return nil
}

// divideGPUs spreads the shards over the GPUs. They are then no devices of their own.
func (m *machine) divideGPUs() {
	configured := m.capacity.Gres.Count(core.GresShard)
	if m.capacity = m.capacity.Divided(); m.capacity.Shards == "" {
		if configured > 0 && m.capacity.Gres.Count(core.GresGPU) > 0 {
			m.lacks = append(m.lacks, "shards give no access to GPUs: agent.gres needs at least one for each GPU of their type")
		}
		return
	}
	m.devices.Devices = slices.DeleteFunc(m.devices.Devices, func(d *wire.Device) bool { return d.GetName() == core.GresShard })
	if left := configured - m.capacity.Gres.Count(core.GresShard); left > 0 {
		m.lacks = append(m.lacks, fmt.Sprintf("%d of %d shards are not offered: use a multiple of the number of GPUs in agent.gres",
			left, configured))
	}
}

// withdraw takes GPUs out of the capacity, with their shards.
func (m *machine) withdraw(gpus core.Gres) {
	for _, item := range gpus.Items() {
		for _, layout := range m.capacity.Shards.Items() {
			if layout.Type == item.Type {
				one, _ := core.ParseGres(strings.TrimSuffix(core.GresShard+":"+item.Type, ":") + ":1") // a GPU has this type
				gpus = gpus.Plus(one.Times(item.Count * uint32(layout.PerGPU)))
			}
		}
	}
	m.capacity.Gres = m.capacity.Gres.Minus(gpus)
	m.capacity = m.capacity.Divided()
}
