package runcmd

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// runInNewJob allocates a job with a component for each part, and runs them as its only step, attached to this process.
func runInNewJob(c *cli.Context, requests batch.Components, parts []*part, sender batch.Submitter) (err error) {
	for i, p := range parts {
		if p.step, err = p.request.JobStep(p.argv, sender); err != nil {
			return blame(c, err, i, len(parts))
		}
		p.request.Command = p.argv[0]
	}
	if err := joinParts(c, parts); err != nil {
		return err
	}
	last := parts[len(parts)-1]
	name := filepath.Base(last.argv[0])
	if last.step.Input.Reader != nil && len(parts) == 1 {
		job, _, err := last.request.Submission(core.Payload{Argv: last.argv}, name, sender)
		if err == nil {
			err = checkInputTask(c, last.step.Input, job.Spec.Tasks)
		}
		if err != nil {
			return err
		}
	}
	return withAllocation(c, requests, name, func(ctx context.Context, submission *core.Submission, job *core.Job, variables []string) (int, bool, error) {
		a, err := allocationOf(job, variables)
		if err != nil {
			return core.ExitFailure, false, err
		}
		for i, p := range parts {
			environment, tasks, nodes := submission.Payload.Environment, job.Spec.Tasks, len(job.Placements)
			if i > 0 {
				if environment, err = p.request.JobEnvironment(sender); err != nil {
					return core.ExitFailure, false, blame(c, err, i, len(parts))
				}
			}
			if environment = append(environment, variables...); len(parts) > 1 {
				environment = batch.ComponentEnvironment(environment, p.component)
				count, _ := strconv.ParseUint(lastValue(environment, "ROWEL_NTASKS"), 10, 32) // every job has it
				tasks, nodes = uint32(count), len(a.components[i])
			}
			// Each node of a range brings its own tasks.
			p.step.Environment, p.step.Options.Request.Asked.Tasks = environment, max(tasks, uint32(nodes))
			if len(parts) == 1 && job.Spec.Exclusive && p.request.FillsNodes() {
				p.step.Options.Request.Asked.Tasks = 0 // the step manager decides, as within a job
			}
		}
		code, err := a.runStep(ctx, c, parts)
		return code, !a.cancelled, err
	})
}

// findAllocation returns the allocation of a running job; an empty job is this process's. For another job it asks the
// controllers, and puts that job's variables into the sender's environment.
func findAllocation(c *cli.Context, job string, sender *batch.Submitter) (a *allocation, err error) {
	if job == "" || insideJob() && job == cmp.Or(os.Getenv("ROWEL_JOB_ID_HET_GROUP_0"), os.Getenv("ROWEL_JOB_ID")) {
		return allocationFrom(os.Getenv)
	}
	ref, err := jobflag.ParseRef(job)
	if err != nil {
		return nil, err
	}
	err = remote.Do(c, func(client *api.Client) error {
		jobs, _, err := client.Job(c.Context, ref, false)
		if core.KindOf(err) == core.NotFound {
			return slurmcli.AllocationError{Err: err, Job: job}
		} else if err != nil {
			return err
		}
		// The number of an array is also that of one of its elements.
		i := slices.IndexFunc(jobs, func(j *core.Job) bool { return len(jobs) == 1 || j.ID == ref.ID })
		if i < 0 || jobs[i].State != core.JobRunning {
			err := core.Errorf(core.Conflict, "job %s is not running: steps can only be started in a running job", job)
			return slurmcli.AllocationError{Err: err, Job: job, Record: jobs[max(i, 0)]}
		}
		variables, err := jobVariables(c.Context, client, jobs[i], nil)
		if err != nil {
			return err
		}
		sender.Environment = append(batch.WithoutOuterJob(sender.Environment), variables...)
		if a, err = allocationOf(jobs[i], variables); err != nil {
			return err
		}
		if a.foreign = true; len(jobs) == 1 && a.components != nil {
			a.named = new(jobs[i].Spec.On().HetOffset)
		}
		return nil
	})
	return a, err
}
