package plugin

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Submission is what an admission rule is shown of a job.
func Submission(s *core.Submission) abi.Submission {
	spec := &s.Spec
	shown := abi.Submission{
		JobName: spec.Name, Partition: spec.Partition, Comment: spec.Comment, Account: spec.Account, QOS: spec.QOS,
		Nodes: spec.Nodes, Tasks: spec.Tasks, CPUsPerTask: spec.CPUsPerTask,
		MemoryMiB: spec.MemoryMiB, MemPerCPU: spec.MemPerCPU,
		TimeSeconds: uint64(spec.TimeLimit / time.Second), Nice: spec.Nice,
		WorkDir: spec.WorkDir, Output: spec.Output, Error: spec.Error,
		Script: string(s.Payload.Script), Argv: s.Payload.Argv,
	}
	if spec.Array != nil {
		shown.Array, shown.ArrayElements = spec.Array.Description, spec.Array.Indices.Len()
	}
	return shown
}

// Amend returns the job as an admission rule changes it. The result may ask for what
// no job may: whoever takes it must call Validate.
func Amend(spec core.JobSpec, set *abi.Amendment) core.JobSpec {
	if set == nil {
		return spec
	}
	replace(&spec.Name, set.JobName)
	terms := *spec.On()
	if set.Partition != nil {
		spec.Partition, terms.Partitions = core.SplitPartitions(*set.Partition)
	}
	if set.MemoryMiB != nil || set.MemPerCPU != nil {
		terms.MemPerGPU = 0 // it would override both
	}
	if on := spec.On(); terms.Partitions != on.Partitions || terms.MemPerGPU != on.MemPerGPU {
		spec.Terms = &terms
	}
	replace(&spec.Account, set.Account)
	replace(&spec.QOS, set.QOS)
	replace(&spec.Comment, set.Comment)
	replace(&spec.Nodes, set.Nodes)
	replace(&spec.Tasks, set.Tasks)
	replace(&spec.CPUsPerTask, set.CPUsPerTask)
	replace(&spec.MemoryMiB, set.MemoryMiB)
	replace(&spec.MemPerCPU, set.MemPerCPU)
	replace(&spec.Nice, set.Nice)
	if set.TimeSeconds != nil {
		// What is longer than any job may run stays so, and does not wrap around.
		spec.TimeLimit = time.Duration(min(*set.TimeSeconds, uint64(core.MaxTimeLimit/time.Second)+1)) * time.Second
	}
	return spec
}

func replace[T any](field *T, with *T) {
	if with != nil {
		*field = *with
	}
}
