package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// bindCPUs chooses each task's CPUs.
func (p *planner) bindCPUs() error {
	o, err := cpuGrammar().parse(p.options.GetCpuBind())
	if err != nil {
		return err
	}
	switch {
	case o.kind == "none":
	case len(p.cpus) == 0:
		p.bindOvercommitted(&o)
	case o.sets != nil:
		err = p.bindListed(&o)
	case o.kind == "rank":
		p.bindByRank(idOf)
	case o.kind == "rank_ldom":
		p.bindByRank(numaOf)
	default:
		p.bindGenerated(o.kind)
	}
	if err == nil {
		p.describeCPUs(o)
	}
	return err
}

// bindOvercommitted serves a job without CPUs of its own. Only a list of CPU IDs has a meaning then.
func (p *planner) bindOvercommitted(o *option) {
	if o.kind != "map_cpu" && o.kind != "mask_cpu" {
		return
	}
	for task := range p.bound {
		for _, id := range common(o.setOf(task), p.host.cpus) {
			p.bound[task] = append(p.bound[task], cpu{id: id})
		}
	}
}

func (p *planner) bindListed(o *option) error {
	of, unit := idOf, "CPUs"
	if strings.HasSuffix(o.kind, "_ldom") {
		of, unit = numaOf, "NUMA nodes"
	}
	for task := range p.bound {
		if p.bound[task] = having(p.cpus, of, o.setOf(task)); len(p.bound[task]) == 0 {
			return fmt.Errorf("CPU binding outside of job step allocation: task %d asks for %s %s, the step has %s "+
				"on %s; allocate the whole node, or use --cpu-bind=cores",
				p.ranks[task], unit, formatMask(o.setOf(task)), formatMask(distinct(p.cpus, of)), p.node)
		}
	}
	return nil
}

func (p *planner) bindByRank(of func(cpu) int) {
	usable := p.usableCPUs()
	units := slices.Sorted(slices.Values(distinct(usable, of)))
	for task := range p.bound {
		p.bound[task] = having(usable, of, []int{units[task%len(units)]})
	}
}

// bindGenerated distributes the step's CPUs and widens each task's to whole cores, sockets or NUMA nodes.
func (p *planner) bindGenerated(kind string) {
	usable := p.usableCPUs()
	if kind = cmp.Or(kind, p.defaultKind(usable)); kind == "" {
		if len(usable) < len(p.job.GetCpus()) {
			for task := range p.bound {
				p.bound[task] = usable
			}
		}
		return
	}
	of := map[string]func(cpu) int{"threads": idOf, "cores": coreOf, "sockets": socketOf, "ldoms": numaOf}[kind]
	for task, own := range p.distributor(usable, kind).assign(len(p.ranks), p.cpusPerTask(usable)) {
		p.bound[task] = having(usable, of, distinct(own, of))
	}
}

// cpusPerTask returns the step's --cpus-per-task, or else the job's if the usable CPUs suffice for that.
func (p *planner) cpusPerTask(usable []cpu) int {
	if p.options.GetCpusPerTask() == 0 && p.jobCPUsPerTask <= len(usable)/len(p.ranks) {
		return max(1, p.jobCPUsPerTask)
	}
	return max(1, int(p.options.GetCpusPerTask()))
}

// usableCPUs applies --threads-per-core, unless that leaves the tasks too few CPUs.
func (p *planner) usableCPUs() (usable []cpu) {
	limit, used := int(p.options.GetThreadsPerCore()), map[int]int{}
	for _, c := range p.cpus {
		if used[c.core]++; used[c.core] <= limit {
			usable = append(usable, c)
		}
	}
	perTask := p.cpusPerTask(usable)
	if p.options.GetTasksPerCore() == 1 && p.options.GetHint() == "" { // such a task may use all threads of its cores
		perTask = p.cpusPerTask(p.cpus)
	}
	if len(usable) < len(p.ranks)*perTask {
		return p.cpus
	}
	return usable
}

// defaultKind returns the binding that other options imply, or else Slurm's automatic one. Empty: the tasks share
// all usable CPUs. A single task is often a launcher's daemon or a multithreaded program, so it always gets all.
func (p *planner) defaultKind(usable []cpu) string {
	need := len(p.ranks) * p.cpusPerTask(usable)
	switch {
	case len(p.ranks) == 1:
		return ""
	case p.options.GetThreadsPerCore() > 0, p.options.GetHint() == "multithread":
		return "threads"
	case p.options.GetTasksPerCore() > 0:
		return "cores"
	case p.options.GetTasksPerSocket() > 0:
		return "sockets"
	case strings.Contains(p.options.GetDistribution(), ":") && (p.options.GetCpusPerTask() > 0 || p.cpusPerTask(usable) > 1):
		return "threads"
	case !p.job.GetConfined():
		return "" // the CPUs are not reserved, and several agents may share the machine
	case need == len(usable):
		return "threads"
	case need == len(distinct(usable, coreOf)):
		return "cores"
	case need == len(distinct(usable, socketOf)):
		return "sockets"
	}
	return ""
}

// describeCPUs fills in the tasks' affinity, variables and verbose output.
func (p *planner) describeCPUs(o option) {
	masks := make([]string, len(p.bound))
	bound := slices.ContainsFunc(p.bound, func(cpus []cpu) bool { return len(cpus) > 0 })
	title := "MASK"
	switch {
	case !bound:
		title, o.kind, o.text = "NONE", "none", ""
	case o.kind == "map_cpu":
		title = "MAP "
	case o.kind == "rank":
		title = "RANK"
	}
	for task, cpus := range p.bound {
		ids := slices.Sorted(slices.Values(distinct(cpus, idOf)))
		masks[task] = formatMask(ids)
		if o.verbose {
			p.report(task, "cpu-bind="+title, ids)
		}
		if !p.job.GetSimulated() {
			p.tasks[task].CPUs = common(ids, p.host.cpus)
		}
	}
	if title == "MASK" {
		o.kind, o.text = "mask_cpu", strings.Join(masks, ",")
	}
	if len(o.text) > maxListBytes {
		o.text = ""
	}
	if !bound && p.options.GetCpuBind() == "" || o.kind == "mask_cpu" && o.text == "" {
		p.unset("CPU_BIND", "CPU_BIND_VERBOSE", "CPU_BIND_TYPE", "CPU_BIND_LIST")
		return
	}
	p.set(o.variables("CPU_BIND")...)
}

// maxListBytes keeps the list of masks within the kernel's limit of 128 KiB for one variable.
const maxListBytes = 100 << 10
