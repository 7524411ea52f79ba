package step

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/agent/internal/pmi"
	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/agent/internal/tmpdir"
	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/wire"
)

// pidVariables hold a task's own PID.
var pidVariables = []string{"SLURM_TASK_PID", "ROWEL_TASK_PID"}

// twins returns Slurm's variables with their ROWEL_ twins, from names and values in turn.
func twins(pairs ...any) (variables []string) {
	for pair := range slices.Chunk(pairs, 2) {
		assignment := fmt.Sprintf("%v=%v", pair[0], pair[1])
		variables = append(variables, "SLURM_"+assignment, "ROWEL_"+assignment)
	}
	return variables
}

// stepVariables returns what describes a step on all its nodes.
func stepVariables(order *wire.StartTasks) []string {
	launch, nodes := order.GetStep(), order.GetNodes()
	size := twins("NTASKS", order.GetTotal(), "NPROCS", order.GetTotal())
	set := twins("STEP_NUM_TASKS", order.GetTotal(), "STEP_NUM_NODES", len(nodes), "STEP_NODELIST", strings.Join(nodes, ","))
	if launch == nil {
		return append(size, set...)
	}
	perNode := core.FoldCounts(launch.GetTaskCounts())
	set = append(set, twins("STEP_TASKS_PER_NODE", perNode)...)
	set = append(set, "SLURM_STEP_NODELIST="+core.FoldHostsInOrder(nodes))
	if id := launch.GetContext().GetStep(); launch.GetShare() != nil {
		set = append(set, twins("STEP_ID", id, "STEPID", id)...)
		set = append(set, fmt.Sprint("SLURM_SRUN_COMM_PORT=", stepPort(launch.GetContext().GetJob(), id)))
	}
	if launch.GetOptions().GetInteractive() { // the steps that it starts take their size from the job
		return set
	}
	set = slices.Concat(size, set, twins("TASKS_PER_NODE", perNode, "NNODES", len(nodes)))
	if launch.GetJob() != 0 {
		set = append(set, heterogeneousVariables(order)...)
	}
	return append(set, launch.GetVariables()...)
}

// stepPort returns a port number that differs between nearby jobs and steps. Programs listen on it to find each other, so
// nothing else does, and it lies above Linux's ephemeral ports.
func stepPort(job uint64, step uint32) uint64 {
	const first, count, stepsPerJob = 61000, 4523, 67 // count is prime
	return first + (job%count*stepsPerJob+uint64(step))%count
}

// PartNodesVariable lists the nodes of a task's own part in a heterogeneous step.
const PartNodesVariable = "ROWEL_STEP_PART_NODELIST"

// heterogeneousVariables present a heterogeneous step as Slurm does: as one job with the leader's ID and the step's nodes.
// The ROWEL_ twins go on describing the component that has the node.
func heterogeneousVariables(order *wire.StartTasks) []string {
	launch, nodes := order.GetStep(), order.GetNodes()
	list := core.FoldHostsInOrder(nodes)
	own := nodes
	if parts := launch.GetParts(); len(parts) == len(nodes) {
		part := parts[order.GetNodeIndex()]
		first, _ := slices.BinarySearch(parts, part)
		end, _ := slices.BinarySearch(parts, part+1)
		own = nodes[first:max(first, end)]
	}
	leader := fmt.Sprint(launch.GetContext().GetJob())
	return []string{
		"SLURM_JOB_ID=" + leader, "SLURM_JOBID=" + leader, fmt.Sprint("SLURM_JOB_NUM_NODES=", len(nodes)),
		"SLURM_JOB_NODELIST=" + list, "SLURM_NODELIST=" + list, "SLURM_STEP_NODELIST=" + list,
		PartNodesVariable + "=" + strings.Join(own, ","),
	}
}

// environment returns what all tasks of the step on this node get.
func (c *crew) environment() []string {
	ranks := make([]string, len(c.localRanks()))
	for i, rank := range c.localRanks() {
		ranks[i] = fmt.Sprint(rank)
	}
	set := append(stepVariables(c.order), twins("NODEID", c.order.GetNodeIndex(), "GTIDS", strings.Join(ranks, ","))...)
	if share := c.order.GetStep().GetShare(); share != nil {
		set = append(set, twins("CPUS_ON_NODE", len(share.GetCpus()))...)
		set = append(set, steplink.ManagerVariable+"="+cmp.Or(os.Getenv(steplink.ManagerVariable), steplink.ViaAgent))
	}
	unset := pidVariables
	if !c.interactive() {
		unset = append([]string{"ROWEL_IMPLIED"}, unset...)
	}
	return amended(pmi.WithoutInherited(c.order.GetEnvironment()), unset, set)
}

// amended returns an environment without the names in unset, and with the variables in set. The last value of a name
// counts.
func amended(environment, unset, set []string) []string {
	seen := make(map[string]bool, len(environment)+len(set))
	result := make([]string, 0, len(environment)+len(set))
	add := func(variables []string) {
		for _, variable := range slices.Backward(variables) {
			if name, _, _ := strings.Cut(variable, "="); !seen[name] {
				result, seen[name] = append(result, variable), true
			}
		}
	}
	add(set)
	for _, name := range unset {
		seen[name] = true
	}
	add(environment)
	slices.Reverse(result)
	return result
}

// FileLimit returns the soft limit on open files of the shell that started this process. Go has raised the process's own.
func FileLimit() uint64 { return spawn.FileLimit().Cur }

// personal variables are the caller's wherever its tasks run.
var personal = []string{"HOME", "USER", "LOGNAME", "SHELL", "PATH", "TMPDIR", "SLURM_SUBMIT_DIR", "ROWEL_SUBMIT_DIR"}

// placedHere returns a caller's environment with what is different on this node: its name, the
// job's share of it, its temporary directory there.
func placedHere(callers, ours []string) []string {
	theirs := map[string]string{}
	for _, variable := range callers {
		name, value, _ := strings.Cut(variable, "=")
		theirs[name] = value
	}
	var here []string
	known := map[string]bool{}
	for _, variable := range ours {
		name, _, _ := strings.Cut(variable, "=")
		_, given := theirs[name]
		if given && slices.Contains(personal, name) {
			continue
		}
		here, known[name] = append(here, variable), true
	}
	for _, variable := range callers {
		if name, _, _ := strings.Cut(variable, "="); !known[name] && !hook.OfNode(variable) && !ofShare(name) {
			here = append(here, variable)
		}
	}
	// The job's directory on the caller's node has the same path here, unless the nodes differ in their tmp_dir.
	if dir := theirs["TMPDIR"]; dir != "" && dir == theirs["SLURM_TMPDIR"] && !tmpdir.IsPrivate(dir) {
		here = amended(here, nil, []string{"TMPDIR=" + cmp.Or(environ.Get(ours, "SLURM_TMPDIR"), tmpdir.Shared)})
	}
	return here
}

// PrepareTmpDir returns a task's environment with a TMPDIR that it can use, and why that is not the one that it had. A
// container has its own file system, and is left alone.
func PrepareTmpDir(environment []string, directory string) ([]string, error) {
	if !tmpdir.IsInherited(environment) || containerenv.Read(environment).Asked() {
		return environment, nil
	}
	return tmpdir.Prepare(environment, directory)
}

// ofShare reports whether a variable describes the job's GPUs on one node. Another node may have none.
func ofShare(name string) bool {
	prefix, rest, _ := strings.Cut(name, "_")
	return (prefix == "SLURM" || prefix == "ROWEL") && (rest == "JOB_GPUS" || rest == "GPUS_ON_NODE" || rest == "SHARDS_ON_NODE")
}
