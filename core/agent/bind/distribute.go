package bind

import (
	"slices"
	"strings"
)

// distributor hands out CPUs to tasks by the second and third level of --distribution.
type distributor struct {
	cpus             []cpu
	domainOf         func(cpu) int // sockets, or NUMA nodes for --cpu-bind=ldoms
	domains          []int
	byDomain, byCore string // block, cyclic or fcyclic
	tasksPerDomain   int    // 0: any number
	tasksPerCore     int

	free        []cpu
	domainTasks map[int]int
	coreTasks   map[int]int
	coreThreads map[int]int // in use
	next        int         // position in domains
}

func (p *planner) distributor(usable []cpu, kind string) *distributor {
	d := &distributor{
		cpus: usable, domainOf: socketOf, byDomain: "cyclic",
		tasksPerDomain: int(p.options.GetTasksPerSocket()), tasksPerCore: int(p.options.GetTasksPerCore()),
	}
	switch p.options.GetHint() {
	case "compute_bound":
		d.byDomain = "block"
	case "memory_bound":
		d.domainOf = numaOf
	}
	if kind == "ldoms" {
		d.domainOf = numaOf
	}
	d.domains = distinct(usable, d.domainOf)
	methods, _, _ := strings.Cut(strings.ToLower(p.options.GetDistribution()), ",")
	levels := append(strings.Split(methods, ":"), "", "")
	if isMethod(levels[1]) {
		d.byDomain = levels[1]
	}
	if d.byCore = d.byDomain; isMethod(levels[2]) {
		d.byCore = levels[2]
	}
	cores := len(distinct(usable, coreOf))
	threads := (len(usable) + cores - 1) / cores
	if kind == "cores" && d.tasksPerCore == 0 && len(p.ranks)*((p.cpusPerTask(usable)+threads-1)/threads) <= cores {
		d.tasksPerCore = 1
	}
	return d
}

func isMethod(level string) bool { return level == "block" || level == "cyclic" || level == "fcyclic" }

// assign returns the CPUs of each task. When they run out, as with --overcommit, they are handed out again.
func (d *distributor) assign(tasks, cpusPerTask int) [][]cpu {
	cpusPerTask = min(cpusPerTask, len(d.cpus))
	assigned := make([][]cpu, tasks)
	for task := range assigned {
		if len(d.free) < cpusPerTask {
			d.free = slices.Clone(d.cpus)
			d.domainTasks, d.coreTasks, d.coreThreads = map[int]int{}, map[int]int{}, map[int]int{}
		}
		own := d.take(cpusPerTask)
		for _, domain := range distinct(own, d.domainOf) {
			d.domainTasks[domain]++
		}
		for _, core := range distinct(own, coreOf) {
			d.coreTasks[core]++
		}
		assigned[task] = own
	}
	return assigned
}

// take removes one task's CPUs from the free ones.
func (d *distributor) take(count int) (own []cpu) {
	open := d.open(count)
	for len(own) < count {
		want := count - len(own)
		if d.byDomain == "fcyclic" {
			want = 1
		}
		candidates := d.nextDomain(open, want)
		for range min(want, len(candidates)) {
			c := d.nextCPU(candidates, own)
			taken := func(other cpu) bool { return other == c }
			own = append(own, c)
			d.coreThreads[c.core]++
			candidates, open = slices.DeleteFunc(candidates, taken), slices.DeleteFunc(open, taken)
			d.free = slices.DeleteFunc(d.free, taken)
		}
	}
	return own
}

// open returns the free CPUs within the limits on tasks per core and socket. It drops limits that leave too few.
func (d *distributor) open(count int) []cpu {
	open := slices.Clone(d.free)
	limit := func(most int, tasks map[int]int, of func(cpu) int) {
		if most == 0 {
			return
		}
		if within := slices.DeleteFunc(slices.Clone(open), func(c cpu) bool { return tasks[of(c)] >= most }); len(within) >= count {
			open = within
		}
	}
	limit(d.tasksPerCore, d.coreTasks, coreOf)
	limit(d.tasksPerDomain, d.domainTasks, d.domainOf)
	return open
}

// nextDomain returns the open CPUs of the domain whose turn it is. The cyclic methods skip domains with fewer than
// want while another has enough.
func (d *distributor) nextDomain(open []cpu, want int) []cpu {
	if d.byDomain == "block" {
		d.next, want = 0, 1
	}
	for _, least := range []int{want, 1} {
		for i := range d.domains {
			position := (d.next + i) % len(d.domains)
			if cpus := having(open, d.domainOf, d.domains[position:position+1]); len(cpus) >= least {
				d.next = position + 1
				return cpus
			}
		}
	}
	return nil
}

func (d *distributor) nextCPU(candidates, own []cpu) cpu {
	if d.byCore == "block" {
		return candidates[0]
	}
	if d.byCore == "cyclic" && len(own) > 0 {
		if i := slices.IndexFunc(candidates, func(c cpu) bool { return c.core == own[len(own)-1].core }); i >= 0 {
			return candidates[i]
		}
	}
	if i := slices.IndexFunc(candidates, func(c cpu) bool { return d.coreThreads[c.core] == 0 }); i >= 0 {
		return candidates[i]
	}
	return slices.MinFunc(candidates, func(a, b cpu) int { return d.coreThreads[a.core] - d.coreThreads[b.core] })
}
