package slurmcli

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// NamesRecord reports whether ref names the record: a job's reference names the job and all its steps.
func NamesRecord(ref jobflag.StepRef, r view.Record) bool {
	return jobflag.RefersTo(ref.Job, r.Job) && (ref.Step == nil || r.Step != nil && r.Step.ID == *ref.Step)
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
	ids := jobflag.IDs(jobflag.JobsOf(refs))
	jobs, err := from.Jobs(c.Context, client.JobFilter{IDs: ids.Numbers()})
	if err != nil {
		return nil, err
	}
	jobs = ids.Select(jobs)
	records, err := RunningSteps(c, from, jobs, measureBatch)
	return SelectRecords(records, refs), err
}
