package batch

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core/wire"
)

// variableOptions lists input variables with their options. A later entry overrides an earlier one.
type variableOptions [][2]string

// stepInputs apply to every srun.
var stepInputs = variableOptions{
	{"SLURM_HINT", "hint"},
	{"SLURM_THREADS_PER_CORE", "threads-per-core"},
	{"SLURM_NTASKS_PER_CORE", "ntasks-per-core"},
	{"SLURM_NTASKS_PER_SOCKET", "ntasks-per-socket"},
	{"SLURM_CPU_BIND", "cpu-bind"},
	{"SLURM_MEM_BIND", "mem-bind"},
	{"SLURM_GPU_BIND", "gpu-bind"},
	{"SLURM_TRES_BIND", "tres-bind"},
	{"SLURM_GRES_FLAGS", "gres-flags"},
	{"SLURM_DISTRIBUTION", "distribution"},
	{"SLURM_MPI_TYPE", "mpi"},
	{"SRUN_CPUS_PER_TASK", "cpus-per-task"},
	{"SLURM_EXACT", "exact"},
	{"SLURM_EXCLUSIVE", "exclusive"},
	{"SLURM_OVERLAP", "overlap"},
	{"SLURM_WHOLE", "whole"},
	{"SLURM_OVERCOMMIT", "overcommit"},
	{"SLURM_IMMEDIATE", "immediate"},
	{"SLURM_TIMELIMIT", "time"},
	{"SLURM_KILL_BAD_EXIT", "kill-on-bad-exit"},
	{"SLURM_WAIT", "wait"},
	{"SLURM_GRES", "gres"},
	{"SLURM_LABELIO", "label"},
	{"SLURM_UNBUFFEREDIO", "unbuffered"},
	{"SLURM_OPEN_MODE", "open-mode"},
	{"SLURM_STDINMODE", "input"},
	{"SLURM_STDOUTMODE", "output"},
	{"SLURM_STDERRMODE", "error"},
	{"SLURM_WORKING_DIR", "chdir"},
	{"SLURM_REMOTE_CWD", "chdir"},
	{"SLURM_EXPORT_ENV", "export"},
	{"SRUN_EXPORT_ENV", "export"},
	{"SLURM_PROLOG", "prolog"},
	{"SLURM_EPILOG", "epilog"},
	{"SLURM_TASK_PROLOG", "task-prolog"},
	{"SLURM_TASK_EPILOG", "task-epilog"},
	{"SLURM_DEBUG", "verbose"},
	{"SRUN_INPUT", "input"},
	{"SRUN_OUTPUT", "output"},
	{"SRUN_ERROR", "error"},
	{"SLURM_BCAST", "bcast"},
	{"SLURM_BCAST_EXCLUDE", "bcast-exclude"},
	{"SLURM_COMPRESS", "compress"},
	{"SLURM_SEND_LIBS", "send-libs"},
	{"SLURM_DISABLE_STATUS", "disable-status"},
	{"ROWEL_X11", "x11"},
	{"SLURM_OOMKILLSTEP", "oom-kill-step"},
	{"SLURM_OOM_KILL_STEP", "oom-kill-step"},
}

// sizeInputs describe a job. A step inherits them as far as layout allows; a new job takes them as options.
var sizeInputs = variableOptions{
	{"SLURM_NPROCS", "ntasks"},
	{"SLURM_NTASKS", "ntasks"},
	{"SLURM_NTASKS_PER_NODE", "ntasks-per-node"},
	{"SLURM_JOB_NUM_NODES", "nodes"},
	{"SLURM_NNODES", "nodes"},
	{"SLURM_CPUS_PER_GPU", "cpus-per-gpu"},
	{"SLURM_GPUS_PER_TASK", "gpus-per-task"},
	{"SLURM_NTASKS_PER_GPU", "ntasks-per-gpu"},
	{"SLURM_MEM_PER_NODE", "mem"},
	{"SLURM_MEM_PER_CPU", "mem-per-cpu"},
	{"SLURM_MEM_PER_GPU", "mem-per-gpu"},
}

// gpuInputs are the job's own, and say nothing new to a step, unless a script has changed them.
var gpuInputs = variableOptions{{"SLURM_GPUS", "gpus"}, {"SLURM_GPUS_PER_NODE", "gpus-per-node"}}

// jobInputs apply to an srun that submits a job.
var jobInputs = variableOptions{
	{"SLURM_ACCOUNT", "account"},
	{"SLURM_PARTITION", "partition"},
	{"SLURM_QOS", "qos"},
	{"SLURM_RESERVATION", "reservation"},
	{"SLURM_CONSTRAINT", "constraint"},
	{"SLURM_DEPENDENCY", "dependency"},
	{"SLURM_JOB_NAME", "job-name"},
	{"SLURM_SIGNAL", "signal"},
	{"SLURM_WCKEY", "wckey"},
	{"SLURM_NO_KILL", "no-kill"},
	{"SLURM_SPREAD_JOB", "spread-job"},
	{"SLURM_USE_MIN_NODES", "use-min-nodes"},
	{"SLURM_TRES_PER_TASK", "tres-per-task"},
	{"SLURM_CLUSTERS", "clusters"},
}

// ApplyRunVariables applies srun's input variables. The command line follows and overrides them.
func (r *Request) ApplyRunVariables(environment []string) error {
	values, inputs := variableMap(environment), stepInputs
	switch {
	case r.step:
		inputs = append(slices.Clone(inputs), [2]string{"SLURM_STEP_GRES", "gres"})
		for _, input := range gpuInputs {
			if !unchanged(values, input[0]) {
				inputs = append(inputs, input)
			}
		}
	case values["SLURM_JOB_ID"] != "": // they describe a job of another cluster
		return nil
	default:
		inputs = slices.Concat(sizeInputs, gpuInputs, jobInputs, inputs)
	}
	err := r.applyVariables(OnRun, inputs, values)
	r.fromVariables = len(r.given)
	return err
}

// unchanged reports whether a SLURM_ variable still has the value that Rowel gave it and its twin.
func unchanged(values map[string]string, name string) bool {
	return values[name] == values["ROWEL_"+strings.TrimPrefix(name, "SLURM_")]
}

func (r *Request) applyVariables(at Place, inputs variableOptions, values map[string]string) error {
	var options []Option
	for _, input := range inputs {
		value, set := values[input[0]]
		if !set {
			continue
		}
		if options == nil {
			options = sharedOptions()
		}
		o := &options[slices.IndexFunc(options, func(o Option) bool { return o.Name == input[1] && o.At(at) })]
		switch {
		case o.Lacks != "" && value == "":
			continue
		case o.Lacks != "":
			return fmt.Errorf("%s: %w", input[0], o.Refusal())
		case o.Value == "" && (value == "0" || value == "no"):
			continue
		case o.Value != "" && value == "" && o.Bare == "":
			continue
		case value == "":
			value = o.Bare
		}
		if err := r.Apply([]Setting{{o, value}}); err != nil {
			return fmt.Errorf("%s: %w", input[0], err)
		}
	}
	return nil
}

// inheritedShape returns what the variables of a job, or of an outer step, say about the size of a step. It leaves out
// the values that Rowel filled in because the job did not ask for any.
func inheritedShape(environment []string) (*wire.StepShape, error) {
	values := variableMap(environment)
	for name := range strings.SplitSeq(values["ROWEL_IMPLIED"], ",") {
		if unchanged(values, "SLURM_"+name) {
			delete(values, "SLURM_"+name)
		}
	}
	for _, pair := range [][2]string{{"SLURM_NPROCS", "SLURM_NTASKS"}, {"SLURM_JOB_NUM_NODES", "SLURM_NNODES"}} {
		if unchanged(values, pair[0]) {
			delete(values, pair[0])
		} else if _, set := values[pair[0]]; set && unchanged(values, pair[1]) {
			delete(values, pair[1])
		}
	}
	job := &Request{}
	inputs := append(slices.Clone(sizeInputs), [2]string{"SLURM_CPUS_PER_TASK", "cpus-per-task"})
	if err := job.applyVariables(OnRun, inputs, values); err != nil {
		return nil, err
	}
	return job.shape(), nil
}
