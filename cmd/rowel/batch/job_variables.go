package batch

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// JobVariables returns the variables that record a new job's options for its steps, as NAME=value. They are part of
// the submission's environment; salloc also gives them to its shell.
func (r *Request) JobVariables() []string {
	variables := r.optionVariables()
	maps.Copy(variables, r.contained)
	return variableList(variables)
}

// optionVariables returns the options that cannot be read from the job's record, each under both prefixes.
func (r *Request) optionVariables() map[string]string {
	variables := r.binding.variables(r.terms.Layout)
	count := func(n uint32) string { return strings.TrimLeft(strconv.FormatUint(uint64(n), 10), "0") }
	gpus := func(list core.Gres) string { return strings.ReplaceAll(string(list), "gpu:", "") }
	options := map[string]string{
		"NTASKS": count(r.tasks), "NTASKS_PER_GPU": count(r.tasksPerGPU),
		"GPUS": gpus(r.gpus), "GPUS_PER_NODE": gpus(r.gpusPerNode), "GPUS_PER_TASK": gpus(r.gpusPerTask),
	}
	if r.tasks == 0 {
		options["NTASKS"] = count(cmp.Or(r.tasksOfGPUs(), r.tasksOfShape()))
	}
	options["NTASKS_PER_TRES"] = options["NTASKS_PER_GPU"]
	if slices.Contains(r.given, "cpus-per-task") {
		options["CPUS_PER_TASK"] = count(r.spec.CPUsPerTask)
	}
	options["TRES_PER_TASK"] = notation.TRESPerTask(options["CPUS_PER_TASK"], r.gpusPerTask)
	if slices.Contains(r.given, "open-mode") {
		if options["OPEN_MODE"] = "t"; r.terms.Append {
			options["OPEN_MODE"] = "a"
		}
	}
	for name, value := range options {
		if value != "" {
			variables["SLURM_"+name], variables["ROWEL_"+name] = value, value
		}
	}
	return variables
}

// exportVariable records sbatch's --export. The job gets it as SLURM_EXPORT_ENV, which srun reads.
const exportVariable = "ROWEL_EXPORT_ENV"

// The prefixes of the variables that only a job, or only a step, sets without a twin.
var (
	jobPrefixes = []string{
		"ROWEL_IMPLIED", "ROWEL_NTASKS", "ROWEL_NPROCS", "ROWEL_CPUS_PER_TASK", "ROWEL_RESTART_COUNT", exportVariable,
		"ROWEL_NODENAME", "SLURMD_NODENAME", "ROWEL_NODE_", "ROWEL_JOB_RECORD", "ROWEL_VISIBLE_GPUS", "ROWEL_HOOK_",
		"ROWEL_ATTEMPT",
	}
	stepPrefixes = []string{
		"SLURM_STEP", "ROWEL_STEP", "SLURM_PROCID", "SLURM_LOCALID", "SLURM_TASK_PID", "SLURM_GTIDS", "SLURM_CPU_BIND",
		"SLURM_MEM_BIND", "SLURM_LAUNCH_NODE_", "SLURM_SRUN_COMM_", "SLURM_PTY_", "SLURM_PMI", "PMI_", "PMIX_",
	}
)

// WithoutOuterJob returns an environment without the variables of the job and step that it belongs to, if any.
func WithoutOuterJob(environment []string) []string {
	return variableList(withoutOuterJob(variableMap(environment)))
}

// withoutOuterJob drops the variables of the job and step that a submission comes from. Most are recognized by having
// both prefixes, which a user's own SLURM_ variables do not.
func withoutOuterJob(variables map[string]string) map[string]string {
	var prefixes []string
	if variables["ROWEL_JOB_ID"] != "" {
		prefixes = jobPrefixes
	}
	if variables["SLURM_STEP_ID"] != "" {
		prefixes = slices.Concat(prefixes, stepPrefixes)
	}
	if variables["TMPDIR"] == variables["ROWEL_TMPDIR"] {
		delete(variables, "TMPDIR") // it is removed with that job
	}
	for name := range variables {
		twin, ours := strings.CutPrefix(name, "ROWEL_")
		if _, both := variables["SLURM_"+twin]; ours && both {
			delete(variables, name)
			delete(variables, "SLURM_"+twin)
		}
	}
	maps.DeleteFunc(variables, func(name, _ string) bool {
		inherited := slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		return describesComponents(name) || inherited && !strings.HasPrefix(name, "PMIX_MCA_") // these are the user's settings
	})
	return variables
}

func variableList(variables map[string]string) []string {
	list := make([]string, 0, len(variables))
	for name, value := range variables {
		list = append(list, name+"="+value)
	}
	slices.Sort(list)
	return list
}
