package agent

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/gpu"
	"github.com/rowelhq/rowel/core/agent/internal/layout"
	"github.com/rowelhq/rowel/core/agent/internal/topology"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// shares assigns the node's CPUs and devices to jobs. The controller only counts them.
type shares struct {
	*machine
	confined bool // jobs get a cpuset

	mu   sync.Mutex                    // guards held
	held map[spool.Attempt]*wire.Share // each is immutable
}

func newShares(m *machine) *shares { return &shares{machine: m, held: map[spool.Attempt]*wire.Share{}} }

// demand is what a job was granted on this node, and how it wants that arranged.
type demand struct {
	core.Resources
	layout       core.CPULayout
	cpusPerTask  uint32
	remote       bool   // the job's first node is another
	shared       bool   // other jobs may have the same CPUs
	shardsOfGPUs uint32 // see layout.ShardsOfGPUs
}

func demandOf(job *core.Job, node string) demand {
	return demand{
		Resources: job.ShareOf(node), layout: job.Spec.On().Layout, cpusPerTask: job.Spec.CPUsPerTask,
		remote: len(job.Placements) > 0 && job.Placements[0].Node != node, shared: job.PlacedBy().JobsPerCPU > 0,
		shardsOfGPUs: layout.ShardsOfGPUs(job.Spec, job.ShareOf(node)).Count(core.GresShard),
	}
}

// take assigns a job its share, and returns the other jobs whose CPUs changed to make room. If less is free than
// was granted, as after a change of the node's capacity, the job gets no CPUs of its own and the free devices.
func (s *shares) take(attempt spool.Attempt, d demand) (share *wire.Share, moved []spool.Attempt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	share = &wire.Share{
		Devices: s.pickDevices(d), HidesGpus: s.capacity.Gres.Count("gpu") > 0, GpuVendors: s.devices.Vendors,
		Confined: s.confined || s.simulated, Simulated: s.simulated, Isolated: s.isolated,
		Remote: d.remote, SharesCpus: d.shared, Shards: d.shardsOfGPUs, GrantedCpus: d.CPUs,
		NodeMemoryMib: s.capacity.MemoryMiB, NodeCpus: s.capacity.CPUs,
		Strict: true, // it selects today's behaviour in the programs of 0.7.0
	}
	for _, held := range d.Shards.Items() {
		share.Shards, share.SharedGpu = uint32(held.Count), uint32(held.Device)
	}
	if s.isolated {
		share.DeniedDevices = s.devices.Denied(share.Devices)
	}
	if s.ReservedMemoryMiB > 0 {
		share.DefaultMemoryMib = s.capacity.MemoryMiB
	}
	cpus, moved := s.pickCPUs(d, share.Devices)
	setCPUs(share, cpus)
	s.held[attempt] = share
	return share, moved
}

func (s *shares) pickDevices(d demand) (chosen []*wire.Device) {
	for _, item := range s.devicesFor(d) {
		if shared, _ := s.sharedGPU(d); shared != nil && item.Name == core.GresGPU {
			chosen = append(chosen, shared)
			continue
		}
		free := slices.DeleteFunc(slices.Clone(s.devices.Devices), func(device *wire.Device) bool {
			return device.GetName() != item.Name || device.GetType() != item.Type || s.isHeld(device)
		})
		links, spread := s.devices.Links, d.layout.Sockets > 1
		if item.Name != core.GresGPU {
			links, spread = nil, false
		}
		chosen = append(chosen, gpu.Pick(free, links, int(item.Count), spread)...)
	}
	slices.SortFunc(chosen, compareDevices)
	return chosen
}

func (s *shares) isHeld(device *wire.Device) bool {
	for _, share := range s.held {
		if slices.ContainsFunc(share.GetDevices(), func(d *wire.Device) bool { return compareDevices(d, device) == 0 }) {
			return true
		}
	}
	return false
}

func compareDevices(a, b *wire.Device) int {
	return cmp.Or(strings.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetIndex(), b.GetIndex()))
}

func (s *shares) pickCPUs(d demand, devices []*wire.Device) (cpus topology.CPUs, moved []spool.Attempt) {
	if len(s.cpus) == 0 {
		return nil, nil
	}
	request := topology.Request{Count: int(d.CPUs), PerSocket: int(d.layout.TasksPerSocket) * int(d.cpusPerTask)}
	for _, device := range devices {
		if !d.layout.IgnoreGPUs {
			request.Near = append(request.Near, device.GetNumaNodes()...)
		}
	}
	whole := d.layout.HoldsCores() && s.threads > 1 && d.CPUs%s.threads == 0
	if used := int(d.layout.UsedThreads(s.threads)); whole {
		request.Count, request.PerSocket = int(d.CPUs/s.threads), (request.PerSocket+used-1)/used
	}
	if sockets := int(d.layout.Sockets); sockets > 1 && request.PerSocket == 0 {
		request.PerSocket = (request.Count + sockets - 1) / sockets
	}
	if cpus = s.pickHybrid(d, request); cpus != nil {
		return cpus, nil
	}
	if d.shared {
		if cpus = s.pickShared(request, whole); cpus != nil {
			return cpus, nil
		}
	}
	if whole && int(d.CPUs) < len(s.cpus) {
		if moves, possible := s.cpus.Defragment(s.taken(), request.Count); possible {
			moved = s.move(moves)
			return s.threadsOf(s.cpus.PickCores(s.taken(), request)), moved
		}
	}
	request.Count = int(d.CPUs)
	if d.shared {
		return s.pickShared(request, false), nil
	}
	return s.cpus.Pick(s.taken(), request), nil
}

// threadsOf lists the CPUs of cores. The step manager expects equally wide cores, so a narrower one repeats its last.
func (s *shares) threadsOf(cores []topology.CPUs) (cpus topology.CPUs) {
	for _, threads := range cores {
		for i := range int(s.threads) {
			cpus = append(cpus, threads[min(i, len(threads)-1)])
		}
	}
	return cpus
}

func (s *shares) taken() map[uint32]bool {
	taken := map[uint32]bool{}
	for _, share := range s.held {
		for _, id := range share.GetCpus() {
			taken[id] = true
		}
	}
	return taken
}

// move replaces CPUs in the shares that have them, and returns those shares' jobs.
func (s *shares) move(moves map[uint32]topology.CPU) (moved []spool.Attempt) {
	for attempt, share := range s.held {
		ids := slices.Clone(share.GetCpus())
		for i, id := range ids {
			if to, isMoved := moves[id]; isMoved {
				ids[i] = to.ID
			}
		}
		if !slices.Equal(ids, share.GetCpus()) {
			share = proto.CloneOf(share)
			setCPUs(share, s.cpus.Filter(func(c topology.CPU) bool { return slices.Contains(ids, c.ID) }))
			s.held[attempt], moved = share, append(moved, attempt)
		}
	}
	return moved
}

func setCPUs(share *wire.Share, cpus topology.CPUs) {
	share.Cpus, share.Cores, share.Sockets, share.NumaNodes = nil, nil, nil, nil
	for _, c := range cpus {
		share.Cpus, share.Cores = append(share.Cpus, c.ID), append(share.Cores, c.Core)
		share.Sockets, share.NumaNodes = append(share.Sockets, c.Socket), append(share.NumaNodes, c.NUMA)
	}
}

// of returns a job's current share, nil if it has none.
func (s *shares) of(attempt spool.Attempt) *wire.Share {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held[attempt]
}

// keep records the share that an earlier agent process gave a job.
func (s *shares) keep(attempt spool.Attempt, share *wire.Share) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held[attempt] = share
}

func (s *shares) release(attempt spool.Attempt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.held, attempt)
}

// takeShare assigns a job its share, and tells the shims of the jobs that had to move.
func (a *Agent) takeShare(attempt spool.Attempt, d demand) *wire.Share {
	a.awaitRelease(attempt, d)
	share, moved := a.shares.take(attempt, d)
	a.startEnergy(attempt, d.CPUs)
	for _, other := range moved {
		j := a.registry.find(other)
		if j == nil {
			continue
		}
		j.mu.Lock() // reading the share under it keeps concurrent moves in order
		if j.moved = a.shares.of(other); j.moved != nil && j.shim != nil {
			_ = j.shim.Move(other, j.moved)
		}
		j.mu.Unlock()
		a.logger.Debug("job moved to other CPUs to free a core", "job", other.Job)
	}
	return share
}
