package batch

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// resourceOptions say how much of everything a job needs.
func resourceOptions() []Option {
	return []Option{
		{
			Name: "nodes", Short: "N", Value: "MIN[-MAX]",
			Usage: "number of nodes (default: the fewest that hold the tasks)",
			set:   func(r *Request, v string) error { return r.setNodes(v) },
		},
		{
			Name: "ntasks", Short: "n", Value: "N", Usage: "number of tasks (default: one per node)",
			set: func(r *Request, v string) error { return setCount(&r.tasks, v, core.MaxTasksPerJob) },
		},
		{
			Name: "ntasks-per-node", Alias: "tasks-per-node", Value: "N",
			Usage: "tasks per node; a maximum if --ntasks is given",
			set:   func(r *Request, v string) error { return setCount(&r.tasksPerNode, v, core.MaxTasksPerJob) },
		},
		{
			Name: "cpus-per-task", Short: "c", Value: "N", Usage: "CPUs per task (default: 1)",
			set: func(r *Request, v string) error { return setCount(&r.spec.CPUsPerTask, v, core.MaxCPUsPerTask) },
		},
		{
			Name: "mincpus", Value: "N", Usage: "minimum CPUs per node",
			set: func(r *Request, v string) error { return setCount(&r.terms.CPUsPerNode, v, core.MaxCPUsPerTask) },
		},
		{
			Name: "overcommit", Short: "O", Variable: "SBATCH_OVERCOMMIT",
			Usage: "let all tasks on a node share the CPUs of one task",
			set:   func(r *Request, _ string) error { r.terms.Overcommit = true; return nil },
		},
		{
			Name: "mem", Value: "SIZE", Variable: "SBATCH_MEM_PER_NODE",
			Usage: "memory per node, in MiB or with K, M, G or T; 0 takes all (default: by --mem-per-cpu)",
			set:   func(r *Request, v string) error { return r.setMemory(&r.spec.MemoryMiB, v) },
		},
		{
			Name: "mem-per-cpu", Value: "SIZE", Variable: "SBATCH_MEM_PER_CPU",
			Usage: "memory per CPU, instead of --mem (default: the partition's)",
			set:   func(r *Request, v string) error { return r.setMemory(&r.spec.MemPerCPU, v) },
		},
		{
			Name: "exclusive", Value: "user|topo", Bare: "true", Variable: "SBATCH_EXCLUSIVE",
			Usage: "allocate whole nodes; with =user, share them only with your other jobs; with =topo, share no block of the topology (default: shared)",
			set:   func(r *Request, v string) error { return r.setExclusive(v) },
		},
		{
			Name: "oversubscribe", Short: "s", Usage: "share CPUs with other jobs if the partition allows; undoes --exclusive",
			set: func(r *Request, _ string) error { return r.setExclusive("oversubscribe") },
		},
		{
			Name: "gres", Value: "LIST", Variable: "SBATCH_GRES",
			Usage: "generic resources per node, such as gpu:2 or gpu:a100:2,nic:1",
			set:   func(r *Request, v string) error { return setGres(&r.spec.Gres, "", v) },
		},
		{
			Name: "gpus", Short: "G", Value: "[TYPE:]N", Variable: "SBATCH_GPUS", Usage: "total GPUs of the job",
			set: func(r *Request, v string) error { return setGres(&r.gpus, "gpu:", v) },
		},
		{
			Name: "gpus-per-node", Value: "[TYPE:]N", Variable: "SBATCH_GPUS_PER_NODE", Usage: "GPUs per node",
			set: func(r *Request, v string) error { return setGres(&r.gpusPerNode, "gpu:", v) },
		},
		{
			Name: "gpus-per-task", Value: "[TYPE:]N", Variable: "SBATCH_GPUS_PER_TASK", Usage: "GPUs per task",
			set: func(r *Request, v string) error { return setGres(&r.gpusPerTask, "gpu:", v) },
		},
		{
			Name: "tres-per-task", Value: "LIST", Variable: "SBATCH_TRES_PER_TASK",
			Usage: "CPUs and GPUs per task, such as cpu=4,gres/gpu=1",
			set:   func(r *Request, v string) error { return r.setPerTask(v) },
		},
		{
			Name: "ntasks-per-gpu", Alias: "ntasks-per-tres", Value: "N", Usage: "tasks per GPU, instead of --ntasks",
			set: func(r *Request, v string) error { return setCount(&r.tasksPerGPU, v, core.MaxTasksPerJob) },
		},
		{
			Name: "cpus-per-gpu", Value: "N", Variable: "SBATCH_CPUS_PER_GPU",
			Usage: "CPUs per GPU, instead of --cpus-per-task",
			set:   func(r *Request, v string) error { return setCount(&r.terms.CPUsPerGPU, v, core.MaxCPUsPerTask) },
		},
		{
			Name: "mem-per-gpu", Value: "SIZE", Variable: "SBATCH_MEM_PER_GPU",
			Usage: "memory per GPU, instead of --mem",
			set:   func(r *Request, v string) error { return r.setMemory(&r.terms.MemPerGPU, v) },
		},
		{
			Name: "spread-job", Variable: "SBATCH_SPREAD_JOB",
			Usage: "spread the tasks over as many nodes as are available at the start",
			set:   func(r *Request, _ string) error { r.terms.Spread = true; return nil },
		},
		{
			Name: "wait-all-nodes", Value: "0|1", Variable: "SBATCH_WAIT_ALL_NODES",
			Usage: "accepted for compatibility: a job always starts after all its nodes are ready",
			set:   func(_ *Request, v string) error { var all bool; return setChoice(&all, v, "0", "1") },
		},
		{Name: "stepmgr", set: nothing, Usage: "manage the job's steps on its first node (default)"},
		{
			Name: "use-min-nodes", Variable: "SBATCH_USE_MIN_NODES",
			Usage: "use the fewest nodes that --nodes allows",
			set:   nothing,
		},
	}
}

// nothing is what an option sets that asks for what is so anyway.
func nothing(*Request, string) error { return nil }

func setCount(to *uint32, text string, most uint64) error {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 || n > most {
		return fmt.Errorf("invalid value %.80q: use a whole number from 1 to %d", text, most)
	}
	*to = uint32(n)
	return nil
}

// setNodeCounts reads a list such as "2,4" or "2-8:2".
func (r *Request) setNodeCounts(text string) error {
	counts, err := core.ParseArray(text)
	if err != nil || counts.MaxAtOnce != 0 || counts.Indices.Len() > core.MaxNodesPerJob {
		return fmt.Errorf("invalid list of node counts %.80q: write it as 2,4 or 2-8:2", text)
	}
	r.nodeCounts = slices.Collect(counts.Indices.All())
	r.nodes, r.mostNodes = r.nodeCounts[0], r.nodeCounts[len(r.nodeCounts)-1]
	if r.nodes == 0 || r.mostNodes > core.MaxNodesPerJob {
		return fmt.Errorf("invalid list of node counts %.80q: use whole numbers from 1 to %d", text, core.MaxNodesPerJob)
	}
	return nil
}

// setNodes reads "4", "2-4" or a list.
func (r *Request) setNodes(text string) error {
	if r.nodeCounts = nil; strings.ContainsAny(text, ",:") {
		return r.setNodeCounts(text)
	}
	least, most, isRange := strings.Cut(text, "-")
	if err := setCount(&r.nodes, least, core.MaxNodesPerJob); err != nil {
		return err
	}
	if r.mostNodes = r.nodes; !isRange {
		return nil
	}
	if err := setCount(&r.mostNodes, most, core.MaxNodesPerJob); err != nil {
		return err
	}
	if r.mostNodes < r.nodes {
		return fmt.Errorf("invalid node range %.80q: the maximum is less than the minimum", text)
	}
	return nil
}

// setMemory sets one of the ways to ask for memory and clears the others: Apply refuses
// two in one place, and a later place has its own way.
func (r *Request) setMemory(to *uint64, text string) error {
	mib, err := notation.ParseMemory(text)
	r.spec.MemoryMiB, r.spec.MemPerCPU, r.terms.MemPerGPU = 0, 0, 0
	*to = mib
	return err
}

// setPerTask reads "cpu=4,gres/gpu:a100=1". Slurm has taken colons and equals signs.
func (r *Request) setPerTask(text string) error {
	for item := range strings.SplitSeq(strings.NewReplacer("=", ":", "gres:", "gres/").Replace(text), ",") {
		kind, rest, _ := strings.Cut(item, ":")
		var err error
		switch kind {
		case "cpu":
			err = setCount(&r.spec.CPUsPerTask, rest, core.MaxCPUsPerTask)
		case "gres/gpu":
			err = setGres(&r.gpusPerTask, "gpu:", cmp.Or(rest, "1"))
		default:
			err = fmt.Errorf("unsupported resource %.80q: use cpu=N or gres/gpu=[TYPE:]N", kind)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// setGres reads a list whose items each lack a prefix.
func setGres(to *core.Gres, prefix, text string) (err error) {
	if prefix != "" {
		text = prefix + strings.ReplaceAll(text, ",", ","+prefix)
	}
	*to, err = core.ParseGres(text)
	return err
}

// setExclusive also accepts the values of a flag, which SBATCH_EXCLUSIVE and SLURM_EXCLUSIVE can have.
func (r *Request) setExclusive(text string) error {
	r.spec.Exclusive, r.terms.ExclusiveUser, r.terms.Oversubscribe = false, false, false
	r.terms.ExclusiveTopology = false
	switch word := strings.ToLower(text); {
	case word == "user":
		r.terms.ExclusiveUser = true
	case word == "topo":
		r.terms.ExclusiveTopology = true
	case word == "mcs":
		return fmt.Errorf("%s is not supported: use --exclusive or --exclusive=user", word)
	case word == "oversubscribe":
		r.terms.Oversubscribe = true
	case word == "false" || word == "no" || word != "" && strings.Trim(word, "0") == "":
	case word == "true" || word == "yes" || word == "exclusive" || strings.Trim(word, "0123456789") == "":
		r.spec.Exclusive = true
	default:
		return fmt.Errorf("invalid value %.80q: use --exclusive, --exclusive=user or --exclusive=topo", text)
	}
	return nil
}
