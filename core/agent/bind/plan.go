package bind

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/wire"
)

// Task is the binding of one task, to be applied between fork and exec.
type Task struct {
	CPUs        []int // affinity; nil: inherit
	MemoryMode  int   // for set_mempolicy; 0: inherit
	MemoryNodes []int
	Set         []string // NAME=value
	Unset       []string // names; disjoint from Set
	Notice      string   // lines for the task's standard error, each with its newline
}

// cpu is one hardware thread.
type cpu struct{ id, core, socket, numa int }

// planner holds the input and the result of planning one step on one node.
type planner struct {
	host    host
	node    string
	job     *wire.Share
	options *wire.TaskBinding
	ranks   []uint32

	jobCPUsPerTask int

	cpus  []cpu   // of the step; none if the node offers more CPUs than it has
	bound [][]cpu // of each task; nil: not bound
	tasks []Task
}

// Plan returns the binding of each of a step's local tasks, in the order of ranks. nodeEnvironment is the job's
// environment on this node. The caller must run in the job's cgroup. A nil share stands for all that the job has.
func Plan(nodeEnvironment []string, share *wire.StepShare, options *wire.TaskBinding, ranks []uint32) ([]Task, error) {
	return plan(host{cpus: allowedCPUs(), memoryNodes: allowedMemoryNodes()}, nodeEnvironment, share, options, ranks)
}

func plan(h host, environment []string, share *wire.StepShare, options *wire.TaskBinding, ranks []uint32) ([]Task, error) {
	encoded, _ := environ.Lookup(environment, shareVariable)
	job, err := decodeShare(encoded)
	if err != nil || len(ranks) == 0 {
		return nil, err
	}
	p := &planner{host: h, job: job, options: options, ranks: ranks}
	p.node, _ = environ.Lookup(environment, "SLURMD_NODENAME")
	perTask, _ := environ.Lookup(environment, "ROWEL_CPUS_PER_TASK")
	p.jobCPUsPerTask, _ = strconv.Atoi(perTask)
	p.bound, p.tasks = make([][]cpu, len(ranks)), make([]Task, len(ranks))
	p.cpus = p.jobCPUs()
	gpus := gpusOf(job)
	if len(share.GetCpus()) > 0 {
		p.cpus = at(p.cpus, share.GetCpus())
	}
	p.cpus = slices.Compact(p.cpus) // the agent pads narrow cores
	if share != nil {
		gpus = at(gpus, share.GetGpus())
	}
	if err := p.bindCPUs(); err != nil {
		return nil, fmt.Errorf("--cpu-bind: %w", err)
	}
	if err := p.bindMemory(); err != nil {
		return nil, fmt.Errorf("--mem-bind: %w", err)
	}
	if err := p.bindGPUs(gpus); err != nil {
		return nil, fmt.Errorf("--gpu-bind: %w", err)
	}
	if shards := share.GetShards(); shards > 0 {
		p.set(twins("SHARDS_ON_NODE", strconv.Itoa(int(shards)))...)
	} else if share != nil && job.GetShards() > 0 {
		p.unset("SHARDS_ON_NODE")
	}
	p.set(shareVariable + "=" + encoded)
	return p.tasks, nil
}

// jobCPUs returns the job's CPUs. The agent may have moved the job to other CPUs since its environment was made;
// those take the places of the ones it lost.
func (p *planner) jobCPUs() []cpu {
	cpus := make([]cpu, len(p.job.GetCpus()))
	var lost []int
	for i, id := range p.job.GetCpus() {
		cpus[i] = cpu{
			id: int(id), core: column(p.job.GetCores(), i, i),
			socket: column(p.job.GetSockets(), i, 0), numa: column(p.job.GetNumaNodes(), i, 0),
		}
		if !slices.Contains(p.host.cpus, int(id)) {
			lost = append(lost, i)
		}
	}
	if !p.job.GetConfined() || p.job.GetSimulated() {
		return cpus
	}
	for _, id := range p.host.cpus {
		if len(lost) > 0 && !slices.Contains(p.job.GetCpus(), uint32(id)) {
			cpus[lost[0]].id, lost = id, lost[1:]
		}
	}
	return cpus
}

func column(values []uint32, i, fallback int) int {
	if i < len(values) {
		return int(values[i])
	}
	return fallback
}

// at returns the items at these positions, in their own order.
func at[T any](items []T, positions []uint32) (chosen []T) {
	for i, item := range items {
		if slices.Contains(positions, uint32(i)) {
			chosen = append(chosen, item)
		}
	}
	return chosen
}

// set gives all tasks these variables.
func (p *planner) set(variables ...string) {
	for i := range p.tasks {
		p.tasks[i].Set = append(p.tasks[i].Set, variables...)
	}
}

// unset removes variables, named without SLURM_ or ROWEL_, from all tasks.
func (p *planner) unset(names ...string) {
	for i := range p.tasks {
		for _, name := range names {
			p.tasks[i].Unset = append(p.tasks[i].Unset, "SLURM_"+name, "ROWEL_"+name)
		}
	}
}

// report adds the line that verbose prints for a CPU or memory binding.
func (p *planner) report(task int, title string, ids []int) {
	mask := formatMask(ids)
	if len(ids) > 0 {
		mask += " set"
	}
	p.tasks[task].Notice += fmt.Sprintf("%s - %s, task %2d %2d: mask %s\n", title, p.node, p.ranks[task], task, mask)
}

// distinct returns the values of one attribute of CPUs, in order of appearance.
func distinct(cpus []cpu, of func(cpu) int) (values []int) {
	seen := map[int]bool{}
	for _, c := range cpus {
		if value := of(c); !seen[value] {
			seen[value], values = true, append(values, value)
		}
	}
	return values
}

// having returns the CPUs whose attribute is one of the values.
func having(cpus []cpu, of func(cpu) int, values []int) (chosen []cpu) {
	for _, c := range cpus {
		if slices.Contains(values, of(c)) {
			chosen = append(chosen, c)
		}
	}
	return chosen
}

func idOf(c cpu) int     { return c.id }
func coreOf(c cpu) int   { return c.core }
func socketOf(c cpu) int { return c.socket }
func numaOf(c cpu) int   { return c.numa }

// common returns the IDs that are in both lists, nil if there are none.
func common(ids, allowed []int) (both []int) {
	for _, id := range ids {
		if slices.Contains(allowed, id) {
			both = append(both, id)
		}
	}
	return both
}
