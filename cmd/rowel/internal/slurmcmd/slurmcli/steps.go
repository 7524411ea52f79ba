package slurmcli

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// RefersTo reports whether ref names the job, its whole array or heterogeneous job, or one of its elements.
func RefersTo(ref core.JobRef, j *core.Job) bool {
	if ref.Offset != nil {
		return ref.ID == j.HetLeader() && *ref.Offset == j.Spec.On().HetOffset
	}
	if ref.Index == nil {
		return ref.ID == j.ID || ref.ID == j.WholeID()
	}
	if j.ArrayMaster() {
		return ref.ID == j.ArrayID && j.ArrayPending.Contains(*ref.Index)
	}
	return ref.ID == j.ArrayID && *ref.Index == j.ArrayIndex
}

// NamesRecord reports whether ref names the record: a job's reference names the job and all its steps.
func NamesRecord(ref jobflag.StepRef, r view.Record) bool {
	return RefersTo(ref.Job, r.Job) && (ref.Step == nil || r.Step != nil && r.Step.ID == *ref.Step)
}

// SelectRecords keeps the records that refs name, or all if there are no refs.
func SelectRecords(records []view.Record, refs []jobflag.StepRef) []view.Record {
	return slices.DeleteFunc(records, func(r view.Record) bool {
		return len(refs) > 0 && !slices.ContainsFunc(refs, func(ref jobflag.StepRef) bool { return NamesRecord(ref, r) })
	})
}

// RunningSteps returns the running steps of jobs, each job's batch script first.
func RunningSteps(c *cli.Context, from *client.Client, jobs []*core.Job, measureBatch bool) ([]view.Record, error) {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *core.Job) bool { return !j.State.Allocated() })
	list, err := remote.Steps(c, from, jobs, client.StepFilter{Running: true, Batch: measureBatch})
	var records []view.Record
	for _, job := range jobs {
		records = append(records, view.StepRecords(job, list.Steps)...)
	}
	return records, err
}

// NamedSteps returns the running steps that refs name, or all if there are no refs.
func NamedSteps(c *cli.Context, from *client.Client, refs []jobflag.StepRef, measureBatch bool) ([]view.Record, error) {
	var filter client.JobFilter
	for _, ref := range refs {
		filter.IDs = append(filter.IDs, ref.Job.ID)
	}
	jobs, err := from.Jobs(c.Context, filter)
	if err != nil {
		return nil, err
	}
	records, err := RunningSteps(c, from, jobs, measureBatch)
	return SelectRecords(records, refs), err
}
