package shim

import (
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/internal/jobenv"
	"github.com/rowelhq/rowel/core/wire"
)

// Description holds what the variables of a running job are derived from. Only Job is required.
type Description struct {
	Job       *core.Job
	Submitted []string // the environment of the submission
	Addresses []string // of the job's nodes, in their order
	Threads   []uint32 // per core on the job's nodes, in their order
	Slurm     *wire.SlurmSettings

	Components []Description // of a heterogeneous job, in order; their Submitted and Slurm are not read

	forHook bool // a prolog or epilog also gets the variables that have their default values
}

// Variables returns what a process outside of a job's nodes must know to start tasks on them.
func Variables(job *core.Job, addresses []string) []string {
	return Description{Job: job, Addresses: addresses}.Variables()
}

// Variables returns the variables that are the same on all nodes of the job.
func (d Description) Variables() []string {
	v := identify(d.Job)
	d.describeNodes(&v)
	d.describeTasks(&v)
	d.describeRequest(&v)
	d.describeComponents(&v)
	if name := d.Slurm.GetClusterName(); name != "" {
		v.set("CLUSTER_NAME", name)
	}
	if start := d.Job.StartedAt; !start.IsZero() {
		end := start.Add(jobenv.UnlimitedRunTime)
		if limit := d.Job.Spec.TimeLimit; limit != core.Unlimited {
			end = start.Add(limit + d.Job.Paused().Earlier)
		}
		v.set("JOB_START_TIME", strconv.FormatInt(start.Unix(), 10))
		v.set("JOB_END_TIME", strconv.FormatInt(end.Unix(), 10))
	}
	restarts := d.restartsInSlurm() + d.Job.Restarts()
	d.setDefaulted(&v, "RESTART_COUNT", number(uint64(restarts)), restarts == 0)
	return v
}

// restartsInSlurm returns how often an imported job was requeued before its move. Its script may resume from a
// checkpoint only if the count is above 0.
func (d Description) restartsInSlurm() uint32 {
	if _, imported := environ.Lookup(d.Submitted, importedVariable); !imported {
		return 0
	}
	text, _ := environ.Lookup(d.Submitted, "SLURM_RESTART_COUNT")
	count, _ := strconv.ParseUint(text, 10, 16) // unset means 0
	return uint32(count)
}

// usualVariables is enough room for the variables of most jobs.
const usualVariables = 112

// variables is a list of NAME=value.
type variables []string

// set adds a variable under both prefixes: SLURM_JOB_ID and ROWEL_JOB_ID.
func (v *variables) set(name, value string) {
	*v = append(*v, "SLURM_"+name+"="+value, "ROWEL_"+name+"="+value)
}

// setDefaulted adds a variable that Slurm leaves unset while it has its default value.
func (d Description) setDefaulted(v *variables, name, value string, isDefault bool) {
	if isDefault && !d.forHook {
		*v = append(*v, "ROWEL_"+name+"="+value)
	} else {
		v.set(name, value)
	}
}

// identify returns the variables that follow from the job's record alone.
func identify(job *core.Job) variables {
	spec, v := job.Spec, make(variables, 0, usualVariables)
	v.set("JOB_ID", job.ID.String())
	v.set("JOBID", job.ID.String())
	v = append(v, "ROWEL_ATTEMPT="+number(uint64(job.Attempt))) // steps address their messages with it
	v.set("JOB_NAME", spec.LaunchName())
	v.set("JOB_USER", spec.User)
	v.set("JOB_UID", number(uint64(spec.UID)))
	v.set("JOB_GID", number(uint64(spec.GID)))
	v.set("JOB_PARTITION", spec.Partition)
	for _, named := range [][2]string{
		{"JOB_ACCOUNT", spec.Account},
		{"JOB_QOS", spec.QOS},
		{"JOB_RESERVATION", spec.On().Reservation},
		{"JOB_LICENSES", string(spec.On().Licenses)},
	} {
		if named[1] != "" {
			v.set(named[0], named[1])
		}
	}
	v = append(v, hook.Hints(spec.On().Hints)...)
	if job.ArrayID == 0 {
		return v
	}
	v.set("ARRAY_JOB_ID", job.ArrayID.String())
	v.set("ARRAY_TASK_ID", number(uint64(job.ArrayIndex)))
	if spec.Array != nil && !spec.Array.Indices.Empty() {
		ranges, step := spec.Array.Indices.Ranges(), uint32(1)
		if len(ranges) == 1 {
			step = ranges[0].Step
		}
		v.set("ARRAY_TASK_COUNT", number(uint64(spec.Array.Indices.Len())))
		v.set("ARRAY_TASK_MIN", number(uint64(spec.Array.Indices.First())))
		v.set("ARRAY_TASK_MAX", number(uint64(ranges[len(ranges)-1].Last)))
		v.set("ARRAY_TASK_STEP", number(uint64(step)))
	}
	return v
}

func (d Description) describeNodes(v *variables) {
	names, cpus := make([]string, len(d.Job.Placements)), make([]uint32, len(d.Job.Placements))
	for i, placement := range d.Job.Placements {
		names[i], cpus[i] = placement.Node, d.reportedCPUs(i)
	}
	list, plain := core.FoldHostsInOrder(names), strings.Join(names, ",")
	*v = append(*v, "SLURM_JOB_NODELIST="+list, "SLURM_NODELIST="+list,
		"ROWEL_JOB_NODELIST="+plain, "ROWEL_NODELIST="+plain)
	v.set("JOB_NUM_NODES", number(uint64(len(names))))
	v.set("NNODES", number(uint64(len(names))))
	v.set("JOB_CPUS_PER_NODE", core.FoldCounts(cpus))
	if len(d.Addresses) > 0 {
		*v = append(*v, "ROWEL_NODE_ADDRESSES="+strings.Join(d.Addresses, ","))
	}
}

// describeRequest repeats the options that are in the job's record.
func (d Description) describeRequest(v *variables) {
	spec, on := d.Job.Spec, d.Job.Spec.On()
	for _, count := range []struct {
		name  string
		value uint64
	}{
		{"MEM_PER_NODE", spec.MemoryMiB},
		{"MEM_PER_CPU", spec.MemPerCPU},
		{"MEM_PER_GPU", on.MemPerGPU},
		{"CPUS_PER_GPU", uint64(on.CPUsPerGPU)},
		{"NTASKS_PER_NODE", uint64(on.TasksPerNode)},
	} {
		if count.value > 0 {
			v.set(count.name, number(count.value))
		}
	}
	if size := on.Hints.Value(core.HintSegment); size != "" {
		v.set("JOB_SEGMENT_SIZE", size)
	}
	if on.Overcommit {
		v.set("OVERCOMMIT", "1")
	}
	if gpus := gpuRequest(on.GresPerTask); gpus != "" {
		v.set("GPUS_PER_TASK", gpus)
	}
	if gpus := gpuRequest(on.GresPerJob); gpus != "" && !d.submitted("NTASKS_PER_GPU") {
		v.set("GPUS", gpus)
	}
	if len(on.Dependencies) > 0 {
		v.set("JOB_DEPENDENCY", on.DependencyText())
	}
}

// gpuRequest returns the GPUs in a list as the --gpus options take them: "2" or "a100:2".
func gpuRequest(gres core.Gres) string {
	var gpus []string
	for item := range strings.SplitSeq(string(gres), ",") {
		if rest, isGPU := strings.CutPrefix(item, "gpu:"); isGPU {
			gpus = append(gpus, rest)
		}
	}
	return strings.Join(gpus, ",")
}

// submitted reports whether the client recorded an option in the environment, which it does under both prefixes.
func (d Description) submitted(name string) bool {
	_, slurm := environ.Lookup(d.Submitted, "SLURM_"+name)
	_, rowel := environ.Lookup(d.Submitted, "ROWEL_"+name)
	return slurm && rowel
}

func number(n uint64) string { return strconv.FormatUint(n, 10) }
