package shim

import (
	"strings"

	"github.com/rowelhq/rowel/core"
)

// describeTasks adds the number and size of the job's tasks. ROWEL_IMPLIED lists those of the two that the submission
// did not ask for, so that srun does not inherit them. Without word from the client, as from older ones and the API,
// a default value counts as not asked for.
func (d Description) describeTasks(v *variables) {
	spec := d.Job.Spec
	impliedTasks := spec.Tasks == spec.Nodes && spec.On().TasksPerNode == 0 && !d.submitted("NTASKS")
	impliedCPUs := spec.CPUsPerTask == 1 && !d.submitted("CPUS_PER_TASK")
	tasks := d.taskCount(impliedTasks)
	d.setDefaulted(v, "NTASKS", number(uint64(tasks)), impliedTasks)
	d.setDefaulted(v, "NPROCS", number(uint64(tasks)), impliedTasks)
	d.setDefaulted(v, "CPUS_PER_TASK", number(uint64(spec.CPUsPerTask)), impliedCPUs)

	perNode := make([]uint32, len(d.Job.Placements))
	for i := range perNode {
		if impliedTasks {
			perNode[i] = d.taskSlots(i)
		} else if placed := d.Job.Placements[i].Tasks; placed > 0 {
			perNode[i] = placed
		} else if perNode[i] = tasks / uint32(len(perNode)); uint32(i) < tasks%uint32(len(perNode)) {
			perNode[i]++
		}
	}
	v.set("TASKS_PER_NODE", core.FoldCounts(perNode))

	var implied []string
	if impliedTasks {
		implied = append(implied, "NTASKS")
	}
	if impliedCPUs {
		implied = append(implied, "CPUS_PER_TASK")
	}
	*v = append(*v, "ROWEL_IMPLIED="+strings.Join(implied, ","))
}

// taskCount returns the job's number of tasks. It grows with the nodes where the request counts tasks by node.
func (d Description) taskCount(implied bool) uint32 {
	spec, on, nodes := d.Job.Spec, d.Job.Spec.On(), uint32(len(d.Job.Placements))
	switch {
	case implied:
		return max(spec.Tasks, nodes)
	case on.Spread && spec.Tasks == spec.Nodes*on.TasksPerNode && !d.submitted("NTASKS"):
		for i := range d.Job.Placements {
			if !on.Overcommit && d.taskSlots(i) < on.TasksPerNode {
				return spec.Tasks
			}
		}
		return nodes * on.TasksPerNode
	}
	return spec.Tasks
}

// taskSlots returns how many tasks fit in the job's CPUs on one of its nodes. mpirun starts that many ranks there.
func (d Description) taskSlots(node int) uint32 {
	return max(1, d.usableCPUs(node)/max(1, d.Job.Spec.CPUsPerTask))
}

// reportedCPUs returns the job's CPUs on one of its nodes for its variables. One task per core leaves a task all threads.
func (d Description) reportedCPUs(node int) uint32 {
	if d.Slurm.GetOneTaskPerCore() && d.Job.Spec.On().Layout.IdleThreadMemory {
		return d.Job.Placements[node].CPUs
	}
	return d.usableCPUs(node)
}

// usableCPUs returns the job's CPUs on one of its nodes, without the threads that it leaves idle on whole cores.
func (d Description) usableCPUs(node int) uint32 {
	if node >= len(d.Threads) {
		return d.Job.Placements[node].CPUs
	}
	return d.Job.Spec.On().Layout.Usable(d.Job.Placements[node].CPUs, d.Threads[node])
}
