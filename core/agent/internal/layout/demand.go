package layout

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Demand is a request that fits the idle job, with all defaults filled in.
type Demand struct {
	// Warnings say where the step differs from the request.
	Warnings []string

	pool    *Pool
	request *wire.StepRequest
	shape   *wire.StepShape
	selection
	gres

	tasks      uint32 // 0: it follows from the nodes
	fill       bool   // with tasks 0: as many as fit
	exact      bool   // only the CPUs that the tasks need
	holds      bool   // it waits for its resources and keeps other such steps off them
	wholeCores bool
	competes   bool // with another demand of its step for the pool's nodes
}

// gres is what a step needs of generic resources. At most one kind of GPU request is set.
type gres struct {
	perNode, perTask []core.GresItem // GPUs
	perStep          core.GresItem
	other            core.Gres // on each node
	allGPUs          bool      // no request: the step sees the job's GPUs
}

// Admit turns a request, which it takes over, into a demand. An error says why the job can never run it.
func (p *Pool) Admit(request *wire.StepRequest) (*Demand, error) {
	var refusal error
	threads := request.GetThreadsPerCore()
	for _, shape := range p.shapes(request) {
		// srun takes one task per core for one thread per core, which in such a job holds only for tasks of one CPU.
		request.ThreadsPerCore = threads
		if p.nodes[0].Layout.SiblingThreads && request.GetTasksPerCore() == 1 && shape.GetCpusPerTask() > 1 {
			request.ThreadsPerCore = 0
		}
		// Where the job has too few CPUs for whole cores, tasks use sibling threads.
		for _, wholeCores := range []bool{true, false} {
			if wholeCores && request.GetThreadsPerCore() == 0 && request.GetTasksPerCore() == 0 {
				continue
			}
			d, err := p.newDemand(request, shape)
			if err == nil {
				d.wholeCores = wholeCores
				if _, err = p.plan(d, false); err == nil {
					request.Nodes, request.Exclude = nil, nil // they may be long, and the step may wait
					return d, nil
				}
			}
			refusal = err
		}
	}
	return nil, p.explain(refusal)
}

// shapes returns the sizes to try for a request. Everything that Slurm inherits from the job is binding.
func (p *Pool) shapes(request *wire.StepRequest) []*wire.StepShape {
	asked, job := cmp.Or(request.GetAsked(), &wire.StepShape{}), request.GetInherited()
	if request.GetOutside() {
		job = nil
	}
	full := proto.CloneOf(asked)
	sizesItself := asked.GetTasks() > 0 || asked.GetTasksPerNode() > 0 ||
		asked.GetTasksPerGpu() > 0 && asked.GetGres()+asked.GetGresPerStep() != "" ||
		asked.GetGresPerStep() != "" && asked.GetGresPerTask() != "" ||
		request.GetDistribution() == wire.Distribution_DISTRIBUTION_ARBITRARY && len(request.GetNodes()) > 0
	if !sizesItself {
		full.Tasks = job.GetTasks()
	}
	if asked.Gres == nil && asked.GetGresPerStep() == "" && asked.GetGresPerTask() == "" && asked.GetTasksPerGpu() == 0 {
		full.GresPerTask, full.TasksPerGpu = job.GetGresPerTask(), job.GetTasksPerGpu()
	}
	if asked.GetCpusPerTask() == 0 && asked.GetCpusPerGpu() == 0 {
		full.CpusPerGpu, full.CpusPerTask = job.GetCpusPerGpu(), job.GetCpusPerTask()
	}
	if job != nil && asked.MemoryMib == nil && asked.GetMemoryPerCpuMib() == 0 && asked.GetMemoryPerGpuMib() == 0 {
		full.MemoryMib, full.MemoryPerCpuMib, full.MemoryPerGpuMib = job.MemoryMib, job.MemoryPerCpuMib, job.MemoryPerGpuMib
	}
	if asked.GetTasks() == 0 || full.GetCpusPerTask() == asked.GetCpusPerTask() {
		return []*wire.StepShape{full}
	}
	narrow := proto.CloneOf(full) // Slurm 24.11 refuses what only this fits, but scripts for 0.4.0 rely on it
	narrow.CpusPerTask = 0
	return []*wire.StepShape{full, narrow}
}

func (p *Pool) newDemand(request *wire.StepRequest, shape *wire.StepShape) (*Demand, error) {
	if shape.GetTasks() > core.MaxTasksPerJob || shape.GetTasksPerNode() > core.MaxTasksPerJob ||
		shape.GetTasksPerGpu() > core.MaxTasksPerJob || len(request.GetNodes()) > core.MaxTasksPerJob {
		return nil, errTooManyTasks
	}
	if max(shape.GetMemoryMib(), shape.GetMemoryPerCpuMib(), shape.GetMemoryPerGpuMib()) > core.MaxMemoryMiB {
		return nil, fmt.Errorf("%s: no node has that much", noMemory)
	}
	d := &Demand{pool: p, request: request, shape: shape, tasks: shape.GetTasks()}
	d.holds = !request.GetOverlap()
	d.exact = !request.GetWhole() && (request.GetExact() || shape.GetCpusPerTask() > 0 || shape.GetCpusPerGpu() > 0)
	if err := d.readGres(); err != nil {
		return nil, err
	}
	if d.tasks == 0 && d.perStep.Count > 0 {
		if perTask := count(d.perTask); perTask > 0 {
			d.tasks = max(1, d.perStep.Count/perTask)
		} else {
			d.tasks = uint32(min(uint64(d.perStep.Count)*uint64(shape.GetTasksPerGpu()), core.MaxTasksPerJob+1))
		}
	}
	if d.tasks == 0 && shape.GetTasksPerNode() == 0 && shape.GetCpusPerTask() > 0 {
		d.fill, d.exact = true, false
	}
	return d, p.selectNodes(d)
}

var errTooManyTasks = fmt.Errorf("too many tasks: a step can have %d", core.MaxTasksPerJob)

func (d *Demand) readGres() error {
	var lists [3]core.Gres
	for i, text := range []string{d.shape.GetGres(), d.shape.GetGresPerTask(), d.shape.GetGresPerStep()} {
		var err error
		if lists[i], err = core.ParseGres(text); err != nil {
			return err
		}
	}
	d.perNode, d.other = splitGres(lists[0])
	d.perTask, _ = splitGres(lists[1])
	perStep, _ := splitGres(lists[2])
	if len(perStep) > 1 {
		return fmt.Errorf("%s: --gpus of a step takes one GPU type; use --gpus-per-node", noGres)
	} else if len(perStep) == 1 {
		d.perStep = perStep[0]
	}
	none := d.shape.Gres != nil && lists[0] == ""
	d.allGPUs = !none && len(d.perNode) == 0 && len(d.perTask) == 0 && len(perStep) == 0
	// GPUs of a named type are chosen first, so that a request for any type does not take them.
	slices.Reverse(d.perNode)
	slices.Reverse(d.perTask)
	return nil
}

func count(items []core.GresItem) (n uint32) {
	for _, item := range items {
		n += item.Count
	}
	return n
}

// cpuUnit returns how many adjacent CPUs of a node the step takes together.
func (d *Demand) cpuUnit(n *node) int {
	if d.wholeCores {
		return int(n.ThreadsPerCore)
	}
	return 1
}

// cpusFor returns how many CPUs a number of tasks need on a node, counting the idle threads of their cores.
func (d *Demand) cpusFor(n *node, tasks uint32) uint64 {
	cpus := d.withIdleThreads(n, uint64(tasks)*uint64(max(1, d.shape.GetCpusPerTask())))
	if perCore := uint64(d.request.GetTasksPerCore()); d.wholeCores && perCore > 0 {
		return max(cpus, ceilDiv(uint64(tasks), perCore)*uint64(d.cpuUnit(n)))
	}
	return cpus
}

// withIdleThreads adds to the CPUs that a step uses on a node the other threads of their cores.
func (d *Demand) withIdleThreads(n *node, used uint64) uint64 {
	unit := uint64(d.cpuUnit(n))
	return ceilDiv(used, min(unit, uint64(cmp.Or(d.request.GetThreadsPerCore(), uint32(unit))))) * unit
}

func ceilDiv(n, size uint64) uint64 { return (n + size - 1) / size }
