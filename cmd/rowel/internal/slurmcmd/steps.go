package slurmcmd

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// namesRecord reports whether ref names the record: a job's reference names the job and all its steps.
func namesRecord(ref jobflag.StepRef, r view.Record) bool {
	return refersTo(ref.Job, r.Job) && (ref.Step == nil || r.Step != nil && r.Step.ID == *ref.Step)
}

// selectRecords keeps the records that refs name, or all if there are no refs.
func selectRecords(records []view.Record, refs []jobflag.StepRef) []view.Record {
	return slices.DeleteFunc(records, func(r view.Record) bool {
		return len(refs) > 0 && !slices.ContainsFunc(refs, func(ref jobflag.StepRef) bool { return namesRecord(ref, r) })
	})
}

// runningSteps returns the running steps of jobs, each job's batch script first.
func runningSteps(c *cli.Context, from *client.Client, jobs []*core.Job, measureBatch bool) ([]view.Record, error) {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *core.Job) bool { return !j.State.Allocated() })
	list, err := remote.Steps(c, from, jobs, client.StepFilter{Running: true, Batch: measureBatch})
	var records []view.Record
	for _, job := range jobs {
		records = append(records, view.StepRecords(job, list.Steps)...)
	}
	return records, err
}

// namedSteps returns the running steps that refs name, or all if there are no refs.
func namedSteps(c *cli.Context, from *client.Client, refs []jobflag.StepRef, measureBatch bool) ([]view.Record, error) {
	var filter client.JobFilter
	for _, ref := range refs {
		filter.IDs = append(filter.IDs, ref.Job.ID)
	}
	jobs, err := from.Jobs(c.Context, filter)
	if err != nil {
		return nil, err
	}
	records, err := runningSteps(c, from, jobs, measureBatch)
	return selectRecords(records, refs), err
}

// showSteps implements "scontrol show step [JOB[.STEP]]".
func showSteps(c *cli.Context, args []string) error {
	refs, err := jobflag.ParseStepRefs(args)
	if err != nil {
		return err
	}
	return remote.Do(c, func(from *client.Client) error {
		records, err := namedSteps(c, from, refs, false)
		if err != nil {
			return err
		}
		if len(records) == 0 && len(refs) > 0 {
			return &command.ExitError{
				Code: core.ExitFailure, Err: fmt.Errorf("job step %s not found: sacct lists finished steps", refs[0]),
			}
		}
		for _, r := range records {
			s := r.Step
			fmt.Fprintf(c.App.Writer, "StepId=%s UserId=%d StartTime=%s TimeLimit=%s\n   State=%s Partition=%s NodeList=%s\n"+
				"   Nodes=%d CPUs=%d Tasks=%d Name=%s\n   TRES=%s\n\n",
				r.ID(), r.Job.Spec.UID, notation.Time(s.StartedAt), notation.TimeLimit(s.TimeLimit),
				s.State, r.Job.Spec.Partition, view.Printable(s.Nodes),
				s.NodeCount, s.CPUs, s.Tasks, view.Printable(s.Name), view.StepTRES(s))
		}
		return nil
	})
}
