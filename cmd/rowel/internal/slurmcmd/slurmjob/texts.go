package slurmjob

import (
	"cmp"
	"fmt"
)

// Text is an optional attribute that scontrol, squeue and the JSON show as the same text.
type Text struct {
	Key    string // in "scontrol show job", where it has a line of its own
	Column string // squeue's "NAME[,ALIAS] HEADING [LETTER]"
	Member any    // its name in JSON; a string, boxed once
	Of     func(*Job) string
}

// Texts has these attributes, in scontrol's order.
var Texts = [...]Text{
	{"CpusPerTres", "cpus-per-tres CPUS_PER_TRES", "cpus_per_tres", func(j *Job) string { return PerGPU(j.Spec.On().CPUsPerGPU) }},
	{"MemPerTres", "mem-per-tres MEM_PER_TRES", "memory_per_tres", func(j *Job) string { return PerGPU(j.Spec.On().MemPerGPU) }},
	{"TresBind", "tres-bind TRES_BIND", "tres_bind", (*Job).tresBinding},
	{"TresPerJob", "tres-per-job TRES_PER_JOB", "tres_per_job", func(j *Job) string { return GresRequest(j.Spec.On().GresPerJob) }},
	{"TresPerNode", "tres-per-node,gres TRES_PER_NODE b", "tres_per_node", func(j *Job) string { return GresRequest(j.Spec.Gres) }},
	{"TresPerTask", "tres-per-task TRES_PER_TASK", "tres_per_task", (*Job).TRESPerTask},
}

// SubmitLine returns the job's command line, if the caller may read it. That of an imported job is Slurm's.
func (j *Job) SubmitLine() string {
	imported, _ := j.Imported().Get("SubmitLine")
	return cmp.Or(j.Spec.From().Line, imported)
}

// tresBinding returns the requested binding, or the one that GPUs per task imply.
func (j *Job) tresBinding() string {
	if binding := j.Spec.From().GPUBinding; binding != "" {
		return "gres/gpu:" + binding
	}
	if n := j.Spec.On().GresPerTask.Count("gpu"); n > 0 {
		return fmt.Sprint("gres/gpu:per_task:", n)
	}
	return ""
}
