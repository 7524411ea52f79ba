package batch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// count makes the job's nodes, tasks and GPUs out of what was given of them, as sbatch
// does: tasks without nodes run on as many as it takes.
func (r *Request) count(spec *core.JobSpec, terms *core.Terms) (notes []string, err error) {
	listed, err := r.listedNodes()
	if err != nil {
		return nil, err
	}
	if all := r.tasksOfGPUs(); r.tasks > 0 && r.tasksPerGPU > 0 && r.tasks+r.tasksPerGPU <= all {
		notes = append(notes, fmt.Sprintf("%d tasks would leave a GPU idle: --ntasks-per-gpu raises them to %d", r.tasks, all))
		r.tasks = all
	}
	nodes, most, tasks := r.nodes, r.mostNodes, r.tasks
	if len(r.nodeCounts) > 0 {
		nodes = r.smallestNodeCount(uint32(len(listed)))
		most = nodes
		notes = append(notes, fmt.Sprintf("of the listed node counts, the job gets %d: give a range to leave the choice to the scheduler", nodes))
	}
	offersChoice := nodes > 0 && len(listed) > int(most)
	if nodes > 0 && !offersChoice {
		nodes = max(nodes, uint32(len(listed)))
	}
	if tasks == 0 {
		tasks = r.tasksOfGPUs()
	}
	forGPUs := over(r.gpus.Count("gpu"), cmp.Or(r.spec.Gres.Count("gpu"), r.gpusPerNode.Count("gpu")))
	if nodes == 0 {
		nodes = max(1, uint32(len(listed)), over(tasks, r.tasksPerNode), forGPUs)
		most = max(nodes, tasks, r.gpus.Count("gpu"))
	}
	nodes = max(nodes, min(r.nodesForGPUsOfTasks(tasks), most))
	if forGPUs > 0 { // no other count gives that total
		nodes = min(max(nodes, forGPUs), most)
		most = nodes
	}
	switch {
	case tasks == 0:
		tasks = uint32(min(uint64(nodes)*uint64(cmp.Or(r.tasksPerNode, r.tasksOfLayout())), core.MaxTasksPerJob+1))
	case tasks < nodes:
		notes = append(notes, fmt.Sprintf("%d nodes are too many for %d tasks: the node count is reduced to %[2]d", nodes, tasks))
		nodes, most = tasks, tasks
		if len(listed) > int(nodes) && !offersChoice {
			terms.NodeList = strings.Join(listed[:nodes], ",")
		}
	default:
		most = min(most, max(tasks, r.gpus.Count("gpu")))
	}
	spec.Nodes, spec.Tasks, terms.TasksPerNode = nodes, tasks, r.tasksPerNode
	if most > nodes {
		spec.MaxNodes = min(most, core.MaxNodesPerJob)
	}
	return notes, r.countGPUs(spec, terms)
}

// nodesForGPUsOfTasks returns how many nodes with the GPUs per node hold the tasks' own GPUs, 0 if one of them is not given.
func (r *Request) nodesForGPUsOfTasks(tasks uint32) uint32 {
	perNode, perTask := cmp.Or(r.spec.Gres.Count("gpu"), r.gpusPerNode.Count("gpu")), r.gpusPerTask.Count("gpu")
	if perTask == 0 {
		return 0
	}
	return over(tasks, perNode/perTask)
}

// smallestNodeCount returns the first of --nodes's counts that has room for the tasks, and for the required nodes if any has.
func (r *Request) smallestNodeCount(listed uint32) uint32 {
	needed := over(r.tasks, r.tasksPerNode)
	if listed <= r.mostNodes {
		needed = max(needed, listed)
	}
	at, _ := slices.BinarySearch(r.nodeCounts, min(needed, r.mostNodes))
	return r.nodeCounts[at]
}

func (r *Request) listedNodes() ([]string, error) {
	if r.terms.NodeList == "" {
		return nil, nil
	}
	return core.ExpandHosts(r.terms.NodeList)
}

// over returns how many parts of a size hold n, 0 if either is not given.
func over(n, size uint32) uint32 {
	if size == 0 {
		return 0
	}
	return (n + size - 1) / size
}

// tasksOfGPUs returns how many tasks follow from the GPUs, 0 if none do.
func (r *Request) tasksOfGPUs() uint32 {
	gpus := r.gpus.Count("gpu")
	if gpus == 0 {
		listed, _ := r.listedNodes() // checked when it was set
		gpus = cmp.Or(r.nodes, uint32(len(listed)), 1) * cmp.Or(r.spec.Gres.Count("gpu"), r.gpusPerNode.Count("gpu"))
	}
	if r.tasksPerGPU > 0 {
		return gpus * r.tasksPerGPU
	}
	return over(r.gpus.Count("gpu"), r.gpusPerTask.Count("gpu"))
}

// countGPUs keeps the one way to ask for GPUs that says the most. Of those for each node,
// for each task and for the job, guides teach to give several that agree.
func (r *Request) countGPUs(spec *core.JobSpec, terms *core.Terms) error {
	if r.binding.gpusPerSocket != "" && terms.Layout.Sockets == 0 {
		return fmt.Errorf("--gpus-per-socket requires --sockets-per-node")
	}
	if spec.Gres.Count("gpu") == 0 { // --gres takes precedence, as in Slurm
		spec.Gres = spec.Gres.Plus(cmp.Or(r.gpusPerNode, r.binding.gpusPerSocket.Times(terms.Layout.Sockets)))
	}
	perNode, tasksThere := spec.Gres.Count("gpu"), over(spec.Tasks, spec.Nodes)
	switch {
	case perNode > 0 && r.gpusPerTask.Count("gpu")*tasksThere > perNode:
		return fmt.Errorf("conflicting GPU counts: %d tasks on a node with %d GPUs per task exceed the %d GPUs per node",
			tasksThere, r.gpusPerTask.Count("gpu"), perNode)
	case perNode > 0 && r.gpus != "" && spec.MaxNodes == 0 && r.gpus.Count("gpu") != perNode*spec.Nodes:
		return fmt.Errorf("conflicting GPU counts: %d nodes with %d GPUs per node do not total %d GPUs",
			spec.Nodes, perNode, r.gpus.Count("gpu"))
	case perNode > 0:
	case r.gpusPerTask != "":
		terms.GresPerTask = r.gpusPerTask
	case r.gpus != "":
		terms.GresPerJob = r.gpus
	case r.tasksPerGPU > 0:
		terms.GresPerJob = core.Gres(fmt.Sprintf("gpu:%d", over(spec.Tasks, r.tasksPerGPU)))
	}
	gpus := terms.GresPerJob.Count("gpu")
	switch {
	case gpus > 0 && gpus < spec.Nodes:
		return fmt.Errorf("%d GPUs are too few for %d nodes: request at least one GPU per node", gpus, spec.Nodes)
	case r.gpusPerTask != "" && r.gpus != "" && r.gpus.Count("gpu") < r.gpusPerTask.Count("gpu")*spec.Tasks:
		return fmt.Errorf("conflicting GPU counts: %d tasks with %d GPUs per task exceed the job's %d GPUs",
			spec.Tasks, r.gpusPerTask.Count("gpu"), r.gpus.Count("gpu"))
	case perNode == 0 && r.gpusPerTask != "" && r.gpus.Count("gpu") > r.gpusPerTask.Count("gpu")*spec.Tasks:
		return fmt.Errorf("conflicting GPU counts: %d tasks with %d GPUs per task do not total the job's %d GPUs",
			spec.Tasks, r.gpusPerTask.Count("gpu"), r.gpus.Count("gpu"))
	case gpus > 0 && r.tasksPerGPU > 0:
		if terms.TasksPerGPU = r.tasksPerGPU; spec.MaxNodes > gpus {
			spec.MaxNodes = gpus
		}
	}
	return nil
}
