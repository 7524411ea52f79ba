package queue

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestResizeDerivesWhatAnUpdateLeavesOpen(t *testing.T) {
	type size = core.JobSize
	type changes = core.SizeChanges
	mib, gres := func(n uint64) *uint64 { return &n }, func(g core.Gres) *core.Gres { return &g }
	for name, c := range map[string]struct {
		before  size
		omitted core.Omitted
		changes changes
		after   size
	}{
		"tasks":                  {size{Nodes: 1, Tasks: 1, CPUsPerTask: 2}, 0, changes{Tasks: most(4)}, size{Nodes: 1, Tasks: 4, CPUsPerTask: 2}},
		"tasks and CPUs":         {size{Nodes: 1, Tasks: 1, CPUsPerTask: 1}, 0, changes{Tasks: most(4), CPUs: most(9)}, size{Nodes: 1, Tasks: 4, CPUsPerTask: 3}},
		"and CPUs per task":      {size{Nodes: 1, Tasks: 1, CPUsPerTask: 1}, 0, changes{Tasks: most(4), CPUs: most(9), CPUsPerTask: most(2)}, size{Nodes: 1, Tasks: 4, CPUsPerTask: 2}},
		"CPUs":                   {size{Nodes: 1, Tasks: 1, CPUsPerTask: 2}, 0, changes{CPUs: most(5)}, size{Nodes: 1, Tasks: 3, CPUsPerTask: 2}},
		"tasks per node":         {size{Nodes: 2, Tasks: 3, CPUsPerTask: 1}, 0, changes{TasksPerNode: most(4)}, size{Nodes: 2, Tasks: 8, CPUsPerTask: 1, TasksPerNode: 4}},
		"nodes with one task":    {size{Nodes: 3, MaxNodes: 4, Tasks: 3, CPUsPerTask: 1}, 0, changes{Nodes: most(2)}, size{Nodes: 2, Tasks: 2, CPUsPerTask: 1}},
		"nodes with fixed tasks": {size{Nodes: 1, Tasks: 2, CPUsPerTask: 1, TasksPerNode: 2}, 0, changes{Nodes: most(3)}, size{Nodes: 3, Tasks: 6, CPUsPerTask: 1, TasksPerNode: 2}},
		"nodes for many tasks":   {size{Nodes: 1, Tasks: 8, CPUsPerTask: 1}, 0, changes{Nodes: most(2)}, size{Nodes: 2, Tasks: 8, CPUsPerTask: 1}},
		"tasks need more nodes":  {size{Nodes: 1, Tasks: 2, CPUsPerTask: 1, TasksPerNode: 2}, 0, changes{Tasks: most(5)}, size{Nodes: 3, Tasks: 5, CPUsPerTask: 1, TasksPerNode: 2}},
		"tasks on any nodes":     {size{Nodes: 1, Tasks: 1, CPUsPerTask: 1}, core.OmittedNodes, changes{Tasks: most(4)}, size{Nodes: 1, MaxNodes: 4, Tasks: 4, CPUsPerTask: 1}},
		"GPUs on any nodes":      {size{Nodes: 1, Tasks: 1, CPUsPerTask: 1}, core.OmittedNodes, changes{GresPerJob: gres("gpu:3")}, size{Nodes: 1, MaxNodes: 3, Tasks: 1, CPUsPerTask: 1, GresPerJob: "gpu:3"}},
		"fewer tasks than nodes": {size{Nodes: 4, Tasks: 4, CPUsPerTask: 1}, core.OmittedNodes, changes{Tasks: most(2)}, size{Nodes: 2, Tasks: 2, CPUsPerTask: 1}},
		"memory per CPU":         {size{Nodes: 1, Tasks: 3, CPUsPerTask: 1, MemoryMiB: 5}, core.OmittedNodes, changes{MemPerCPU: mib(7)}, size{Nodes: 1, Tasks: 3, CPUsPerTask: 1, MemPerCPU: 7}},
		"memory per node":        {size{Nodes: 1, Tasks: 1, CPUsPerTask: 1, MemPerCPU: 5}, 0, changes{MemoryMiB: mib(7)}, size{Nodes: 1, Tasks: 1, CPUsPerTask: 1, MemoryMiB: 7}},
		"more GPUs":              {size{Nodes: 1, Tasks: 1, CPUsPerTask: 1, Gres: "gpu:1", MemPerGPU: 5, CPUsPerGPU: 2}, 0, changes{Gres: gres("gpu:2")}, size{Nodes: 1, Tasks: 1, CPUsPerTask: 1, Gres: "gpu:2", MemPerGPU: 5, CPUsPerGPU: 2}},
		"no GPUs":                {size{Nodes: 1, Tasks: 1, CPUsPerTask: 1, Gres: "gpu:1", MemPerGPU: 5}, 0, changes{Gres: gres("")}, size{Nodes: 1, Tasks: 1, CPUsPerTask: 1}},
		"the same CPUs per task": {size{Nodes: 1, Tasks: 1, CPUsPerTask: 1, Gres: "gpu:1", CPUsPerGPU: 2}, 0, changes{CPUsPerTask: most(1)}, size{Nodes: 1, Tasks: 1, CPUsPerTask: 1, Gres: "gpu:1"}},
		"derived CPUs per task":  {size{Nodes: 1, Tasks: 1, CPUsPerTask: 1, Gres: "gpu:1", CPUsPerGPU: 2}, 0, changes{Tasks: most(1), CPUs: most(3)}, size{Nodes: 1, Tasks: 1, CPUsPerTask: 3, Gres: "gpu:1"}},
	} {
		spec := specWith()
		spec.Resize(c.before)
		spec.SetOmitted(c.omitted)
		resize(&spec, &c.changes)
		dbtest.Want(t, name, spec.Size(), c.after)
		dbtest.Want(t, name+": all memory", spec.On().AllMemory, false)
	}
	spec := specWith()
	spec.SetOmitted(core.OmittedNodes)
	resize(&spec, &changes{Nodes: most(1), MemoryMiB: mib(0)})
	dbtest.Want(t, "a count of nodes is no longer open", spec.Omits(core.OmittedNodes), false)
	dbtest.Want(t, "0 means all memory", spec.On().AllMemory, true)
}

func TestLimitOfAnArrayMeansNothingToAPlainJob(t *testing.T) {
	dbtest.Want(t, "array", applied(&core.JobChanges{MaxAtOnce: most(1)}, dbtest.Spec()).Array == nil, true)
}

func TestDryRunLeavesTheNextAttempt(t *testing.T) {
	q := Queue{Tx: dbtest.Begin()}
	job := dbtest.AddJob(q.Tx, core.JobCompleting)
	for _, dryRun := range []bool{true, false} {
		dbtest.Want(t, "refusal", core.CodeOf(q.updateNext(job, &core.UpdateJobs{Changes: core.JobChanges{Nice: most(1)}}, dryRun)), "")
		dbtest.Want(t, "unchanged", job.Paused().Next.Spec == nil, dryRun)
	}
}

func most(n uint32) *uint32 { return &n }

func specWith(changes ...func(*core.JobSpec)) core.JobSpec {
	spec := dbtest.Spec()
	for _, change := range changes {
		change(spec)
	}
	return *spec
}
