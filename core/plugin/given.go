package plugin

import (
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// optionFields maps the options that can set a field to its default value to that field's ABI name.
var optionFields = map[string]string{
	"nodes":               "nodes",
	"ntasks":              "ntasks",
	"cpus-per-task":       "cpus_per_task",
	"job-name":            "job_name",
	"chdir":               "chdir",
	"output":              "output",
	"time":                "time_seconds",
	"nice":                "nice",
	"oversubscribe":       "exclusive",
	"open-mode":           "append",
	"no-kill":             "no_kill",
	"kill-on-invalid-dep": "kill_on_invalid_dep",
	"mail-type":           "mail_type",
	"mem":                 "mem_mib",
	"mem-per-cpu":         "mem_per_cpu_mib",
	"mem-per-gpu":         "mem_per_gpu_mib",
}

// GivenFields returns the sorted ABI names of the fields that the submitter set, before the cluster fills in its
// defaults. A value that differs from the default is given whatever s.Options says, so a client cannot hide it.
func GivenFields(s *core.Submission) []string {
	job := Submission(s)
	defaults := clientDefaults(s, &job)
	given := AmendedFields(sdk.Changes(&defaults, &job))
	hasMemory := job.MemoryMiB > 0 || job.MemPerCPU > 0 || job.MemPerGPU > 0 // one memory option overrides the others
	for _, option := range s.Options {
		isOverridden := hasMemory && strings.HasPrefix(option, "mem")
		if field := optionFields[option]; field != "" && !isOverridden {
			given = append(given, field)
		}
	}
	if slices.Contains(given, "max_nodes") || slices.Contains(given, "nodes") {
		given = slices.DeleteFunc(given, func(field string) bool { return field == "max_nodes" })
		given = append(given, "nodes")
		if job.MaxNodes > 0 {
			given = append(given, "max_nodes")
		}
	}
	slices.Sort(given)
	return slices.Compact(given)
}

// clientDefaults returns the values that the command line would have filled in for this job.
func clientDefaults(s *core.Submission, job *abi.Submission) abi.Submission {
	d := abi.Submission{CPUsPerTask: 1, Tasks: job.Nodes * max(1, job.TasksPerNode)}
	var tasks uint32
	if job.Tasks != d.Tasks || slices.Contains(s.Options, "ntasks") {
		tasks = job.Tasks
	}
	d.Nodes = max(1, uint32(len(s.Spec.Where().Listed())))
	if job.TasksPerNode > 0 {
		d.Nodes = max(d.Nodes, (tasks+job.TasksPerNode-1)/job.TasksPerNode)
	}
	if most := max(tasks, abi.Count(job.GresPerJob, "gpu")); most > d.Nodes {
		d.MaxNodes = min(most, core.MaxNodesPerJob)
	}
	hasDefaultName := slices.Contains([]string{"wrap", "sbatch", "interactive"}, job.JobName)
	hasCommandName := len(job.Argv) > 0 && job.JobName == path.Base(job.Argv[0])
	if s.Options != nil || hasDefaultName || hasCommandName {
		d.JobName = job.JobName
	}
	if s.Options != nil || slices.Contains(s.Payload.Environment, "SLURM_SUBMIT_DIR="+job.WorkDir) {
		d.WorkDir = job.WorkDir
	}
	if job.Output == "slurm-%j.out" || job.Output == "slurm-%A_%a.out" {
		d.Output = job.Output
	}
	return d
}

// AmendedFields returns the ABI names of the fields that an amendment sets.
func AmendedFields(set abi.Amendment) (names []string) {
	fields := reflect.ValueOf(&set).Elem()
	for i, name := range amendmentNames() {
		if !fields.Field(i).IsNil() {
			names = append(names, name)
		}
	}
	return names
}

// amendmentNames returns the ABI names of an Amendment's fields, by index.
var amendmentNames = sync.OnceValue(func() (names []string) {
	for field := range reflect.TypeFor[abi.Amendment]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		names = append(names, name)
	}
	return names
})

// ChangedFields returns the ABI names of the fields in which two jobs differ.
func ChangedFields(before, after *core.Submission) []string {
	a := Submission(before)
	a.Partition = strings.Join(before.Spec.Partitions(), ",")
	b := Submission(after)
	b.Partition = strings.Join(after.Spec.Partitions(), ",")
	changed := AmendedFields(sdk.Changes(&a, &b))
	if !slices.Equal(before.Payload.Environment, after.Payload.Environment) {
		changed = append(changed, "environment")
	}
	return changed
}
