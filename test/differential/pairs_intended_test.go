package differential

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// pairException is an intended difference from Slurm. docs/reference/differences.md is generated from the reasons.
type pairException struct {
	reason  string
	keys    string                         // a regular expression
	applies func(p *pair, key string) bool // nil: always
}

func (e pairException) explains(p *pair, key string) bool {
	return regexp.MustCompile(e.keys).MatchString(key) && (e.applies == nil || e.applies(p, key))
}

// These match the keys that follow from a step's CPUs, GPUs and task count.
const (
	stepCPUs  = `^sacct\.[01]\.(AllocCPUS|ReqCPUS|AllocTRES)$|^(step|second)\.SLURM_CPUS_ON_NODE$`
	stepGPUs  = `^sacct\.[01]\.AllocTRES$|^(step|second)\.(task\d+|SLURM_STEP_GPUS|SLURM_GPUS_ON_NODE)$`
	stepTasks = stepCPUs + `|` + stepGPUs + `|^sacct\.[01]\.NTasks$|^(step|second)\.SLURM_((STEP_)?TASKS_PER_NODE|STEP_NUM_TASKS|NTASKS|NPROCS|GTIDS)$`
	refusals  = `refused$|^pending$|^sacct\.(batch\.)?(State|ExitCode)$`
)

func onlyInRowel(p *pair, key string) bool { return p.slurm[key] == "" }

func onlyInSlurm(p *pair, key string) bool { return p.rowel[key] == "" }

func (p *pair) slurmSays(texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(p.slurm["messages"], text) })
}

func (p *pair) hasGPUs() bool { return p.has("--gres", "--gpus", "--gpus-per-node", "--gpus-per-task") }

// oneCPU reports whether Slurm shows a request of one CPU for a job that needs more.
func (p *pair) oneCPU() bool {
	return p.slurm["sacct.ReqCPUS"] == "1" && p.has("--overcommit", "--gpus")
}

// stepAsks reports whether a key is about the second step, and that has an option.
func (p *pair) stepAsks(key, option string) bool {
	second := strings.HasPrefix(key, "second.") || strings.HasPrefix(key, "sacct.1.")
	return second && strings.Contains(strings.Join(p.step, " "), option)
}

// inReservation reports whether a node list has a reserved node.
func inReservation(nodes string) bool { return strings.ContainsAny(nodes, "34") }

// fewer reports whether Slurm has given the step of a key fewer CPUs.
func fewer(p *pair, key string) bool {
	step := "sacct.0.AllocCPUS"
	if strings.HasPrefix(key, "second.") || strings.HasPrefix(key, "sacct.1.") {
		step = "sacct.1.AllocCPUS"
	}
	slurm, _ := strconv.Atoi(p.slurm[step])
	rowel, _ := strconv.Atoi(p.rowel[step])
	return slurm < rowel
}

var intendedInPairs = []pairException{
	{
		"Jobs lack `SLURM_CONF`, and the variables by which Slurm's commands pass on defaults: `SLURM_GET_USER_ENV`, " +
			"`SLURM_OOM_KILL_STEP` and `SLURM_TRES_BIND`. They have `SLURM_CPU_BIND` only if tasks are bound.",
		`\.SLURM_(CONF|GET_USER_ENV|OOM_KILL_STEP|TRES_BIND|CPU_BIND\w*)$`, onlyInSlurm,
	},
	{
		"`srun` and `sbatch` give a job the same variables, such as `SLURM_JOB_GPUS`, `SLURM_MEM_PER_CPU` and `SLURM_HINT`. " +
			"Slurm sets some with only one of them, or neither.",
		`\.SLURM_(TMPDIR|RLIMIT_\w+|UMASK|JOB_GPUS|MEM_PER_(CPU|NODE)|HINT|GPUS_PER_TASK|NTASKS_PER_(GPU|TRES)|THREADS_PER_CORE|DISTRIBUTION)$`, onlyInRowel,
	},
	{
		"`SLURM_DISTRIBUTION` is `block` by default. Slurm says `cyclic` for one task per node, which is the same layout.",
		`\.SLURM_DISTRIBUTION$`, func(p *pair, key string) bool { return p.slurm[key] == "cyclic" && !p.has("--distribution") },
	},
	{
		"A step's `--hint` sets no `SLURM_THREADS_PER_CORE`, and `--hint=multithread` no `SLURM_NTASKS_PER_CORE`.",
		`\.SLURM_(THREADS|NTASKS)_PER_CORE$`, func(p *pair, key string) bool { return p.stepAsks(key, "--hint") || p.slurm[key] == "65535" },
	},
	{
		"Listings show the request as the job keeps it: `--ntasks-per-core=1` as one thread per core, several GPU options as the one that " +
			"decides, and no `--cpus-per-task=1` or `--ntasks-per-gpu`. `--mem=0` requests no memory in `ReqTRES` and `ReqMem`. " +
			"`ReqCPUS` has a task's CPUs for each node, where Slurm shows 1 with `--overcommit` or `--gpus`.",
		`^(scontrol|squeue|sacct)\.`, func(p *pair, key string) bool {
			_, field, _ := strings.Cut(strings.ToLower(strings.ReplaceAll(key, "-", "")), ".")
			memory, _ := p.value("--mem")
			switch field {
			case "reqb:s:c:t", "ntaskspern:b:s:c":
				return p.has("--ntasks-per-core") || p.has("--gpus-per-task") && p.has("--gpus-per-node")
			case "tresperjob", "trespernode":
				return p.has("--gres") && p.has("--gpus-per-node") || p.has("--gpus") && p.has("--gres", "--gpus-per-node", "--gpus-per-task")
			case "tresbind":
				return p.has("--gpus-per-task") && p.has("--gres", "--gpus-per-node")
			case "trespertask":
				return strings.HasPrefix(p.slurm[key], "cpu=1") || p.has("--gpus-per-task") && p.has("--gres", "--gpus-per-node")
			case "reqtres", "reqmem":
				return memory == "0" || p.oneCPU()
			case "reqcpus":
				return p.oneCPU()
			case "mincpus", "mincpusnode", "cpuspertask", "cpus/task":
				return p.has("--gpus-per-task") && p.has("--cpus-per-gpu", "--gpus-per-node")
			case "minmemorynode":
				return p.has("--mem-per-gpu") && p.rowel[key] == "0"
			}
			return field == "ntaskspertres"
		},
	},
	{
		"Where a job leaves the choice of nodes open, the totals that follow from it can differ",
		`NODELIST$|TOPOLOGY_ADDR$|NodeList$|BatchHost$`, func(p *pair, _ string) bool {
			slurm, rowel := p.slurm["scontrol.NodeList"], p.rowel["scontrol.NodeList"]
			return inReservation(slurm) == inReservation(rowel)
		},
	},
	{
		"A job in a `FLEX` reservation may start on other nodes although the reservation's are free.",
		`NODELIST$|TOPOLOGY_ADDR$|NodeList$|BatchHost$`, func(p *pair, _ string) bool {
			return p.has("--reservation") && strings.Contains(p.reservations[1], "FLEX")
		},
	},
	{
		"Where reservations overlap, the reason may name a maintenance in one system and another job in the other. " +
			"A job that an overlap leaves too few nodes waits; Slurm may refuse it.",
		`^(pending|refused)$`, func(p *pair, key string) bool {
			waits := func(f facts) bool { return strings.HasPrefix(f["pending"], "ReqNodeNotAvail") }
			return waits(p.rowel) && (waits(p.slurm) || p.has("--reservation") && p.slurmSays("configuration is not available"))
		},
	},
	{
		"With `--ntasks-per-core=1`, `SLURM_JOB_CPUS_PER_NODE` counts cores, and each CPU of `--cpus-per-gpu` is a core. Slurm counts threads.",
		stepCPUs + `|JOB_CPUS_PER_NODE$|^script\.SLURM_(CPUS_ON_NODE|TASKS_PER_NODE)$`, func(p *pair, key string) bool {
			return p.site.threaded() && p.has("--ntasks-per-core") && (p.has("--cpus-per-gpu") || !strings.HasPrefix(key, "sacct"))
		},
	},
	{
		"A step's `SLURM_CPUS_ON_NODE` has the CPUs that it holds. Slurm rounds them up to whole cores, or to the job's `--cpus-per-gpu`.",
		`^second\.SLURM_CPUS_ON_NODE$`, func(p *pair, _ string) bool {
			return (p.site.threaded() || p.has("--cpus-per-gpu")) && p.slurm["sacct.1.AllocCPUS"] == p.rowel["sacct.1.AllocCPUS"]
		},
	},
	{
		"An exclusive job's memory per CPU counts for all CPUs",
		`(?i)alloc`, func(p *pair, _ string) bool {
			return p.site.threaded() && p.has("--exclusive") && p.has("--threads-per-core") && p.has("--cpus-per-task")
		},
	},
	{
		"`--ntasks` overrides `--ntasks-per-gpu` unless a GPU of the job would stay idle, and a step's `--gres=none` the job's " +
			"amounts per GPU. In Slurm, it is the other way round.",
		stepTasks + `|NumTasks$|^step\.refused$`, func(p *pair, key string) bool {
			contradicts := p.has("--ntasks") && p.slurm["squeue.NumTasks"] != p.rowel["squeue.NumTasks"]
			return p.has("--ntasks-per-gpu") && (p.stepAsks(key, "--ntasks=") || contradicts) ||
				p.has("--cpus-per-gpu", "--mem-per-gpu") && p.stepAsks(key, "--gres=none")
		},
	},
	{
		"An `srun` that submits its job runs that job's tasks. Slurm runs one for `--gpus` with `--gpus-per-task`, " +
			"and with `--cpus-per-task` alone as many as the allocated cores hold.",
		stepTasks, func(p *pair, _ string) bool {
			return p.command == "srun" && !p.has("--ntasks", "--ntasks-per-node") && p.slurm["sacct.0.NTasks"] != p.rowel["sacct.0.NTasks"] &&
				(p.has("--cpus-per-task") || p.has("--gpus") && p.has("--gpus-per-task"))
		},
	},
	{
		"With `--overcommit`, a step's `--cpus-per-task` and `--hint` apply as without it. In Slurm, its CPUs or memory differ.",
		stepCPUs, func(p *pair, key string) bool {
			return p.has("--overcommit") && (p.stepAsks(key, "--cpus-per-task") || p.stepAsks(key, "--hint") || p.has("--cpus-per-task") && p.stepAsks(key, "--ntasks"))
		},
	},
	{
		"A job with `--time-min` keeps its full limit if that fits. Slurm's backfill can leave it at the minimum.",
		`(?i)timelimit$`, func(p *pair, _ string) bool {
			return p.has("--time-min") && strings.HasSuffix(p.slurm["sacct.Timelimit"], ":05:00")
		},
	},
	{
		"With `--chdir`, all relative file names of `srun` start there. Slurm's `srun` opens a file without a task's number in its own directory.",
		`^files$`, func(p *pair, _ string) bool {
			return p.command == "srun" && p.has("--chdir") && p.has("--error", "--output")
		},
	},
	{
		"Steps of an exclusive job that requests no GPUs get those of its nodes. Slurm gives them none.",
		stepGPUs, func(p *pair, _ string) bool { return p.has("--exclusive") && !p.hasGPUs() },
	},
	{
		"The step of an `srun` that submits its job, and one that fills its nodes, holds all of the job's CPUs and memory. " +
			"Slurm leaves out what no task uses, and counts no CPU with `--overcommit`.",
		stepCPUs, func(p *pair, key string) bool {
			whole := p.command == "srun" && p.has("--exclusive", "--cpus-per-gpu")
			return whole && p.has("--mem-per-gpu") || fewer(p, key) && (whole || p.has("--overcommit") || p.has("--cpus-per-task") && !p.has("--ntasks", "--ntasks-per-node"))
		},
	},
	{
		"A step's `--ntasks-per-node` sets its task count. Slurm ignores the option if the job has more tasks.",
		stepTasks + `|NTASKS_PER_NODE$`, func(p *pair, key string) bool { return p.stepAsks(key, "--ntasks-per-node") },
	},
	{
		"`--gpus` are spread evenly over a job's nodes. Slurm fills the first.",
		stepGPUs + `|^script\.(task0|SLURM_GPUS_ON_NODE)$|JOB_GPUS$|^sacct\.batch\.AllocTRES$`,
		func(p *pair, _ string) bool { return p.has("--gpus") && p.slurm["squeue.NumNodes"] != "1" },
	},
	{
		"`--gres=gpu` overrides `--gpus-per-node` for a job and its steps. In Slurm, steps follow `--gpus-per-node`.",
		stepGPUs, func(p *pair, _ string) bool { return p.has("--gres") && p.has("--gpus-per-node") },
	},
	{
		"GPU options are accepted if one request satisfies them all. Slurm refuses some, such as `--gpus-per-task` without a task count, " +
			"`--ntasks-per-gpu` with `--ntasks-per-node` or `--cpus-per-task`, and amounts per GPU without a GPU. " +
			"With `--gpus-per-task` and whole cores or `--overcommit`, it may never start the job or its step.",
		refusals, func(p *pair, key string) bool {
			return onlyInSlurm(p, key) && (p.has("--ntasks-per-gpu") || p.has("--cpus-per-gpu", "--mem-per-gpu") && !p.hasGPUs() ||
				p.has("--gpus-per-task") && (p.slurmSays("without either", "mutually exclusive") ||
					p.has("--overcommit", "--hint", "--threads-per-core", "--ntasks-per-core")) ||
				p.has("--cpus-per-gpu") && p.has("--ntasks-per-socket"))
		},
	},
	{
		"A step runs on sibling threads if its job has too few cores, and on part of a job's `--gpus` if it has fewer nodes. Slurm refuses it.",
		`refused$`, func(p *pair, key string) bool {
			cores := p.stepAsks(key, "--hint") || p.has("--threads-per-core", "--ntasks-per-core", "--hint")
			return onlyInSlurm(p, key) && (cores && p.slurmSays("More processors") || p.has("--gpus") && p.slurmSays("Invalid generic"))
		},
	},
	{
		"A step with too many tasks for the job's `--cpus-per-task`, such as `srun -n4` in a job of `-n1 -c4`, does not inherit it.",
		`^second\.refused$`, func(p *pair, key string) bool {
			return onlyInSlurm(p, key) && p.has("--cpus-per-task") && p.slurmSays("More processors")
		},
	},
}
