package runcmd

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// runInNewJob allocates a job and runs argv as its only step, attached to this process.
func runInNewJob(c *cli.Context, r *batch.Request, argv []string, sender batch.Submitter) error {
	s, err := r.JobStep(argv, sender)
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	name := filepath.Base(argv[0])
	r.Command = argv[0]
	if s.Input.Reader != nil {
		job, _, err := r.Submission(core.Payload{Argv: argv}, name, sender)
		if err == nil {
			err = checkInputTask(c, s.Input, job.Spec.Tasks)
		}
		if err != nil {
			return err
		}
	}
	return withAllocation(c, batch.Components{r}, name, func(ctx context.Context, submission *core.Submission, job *core.Job, variables []string) (int, error) {
		tasks := job.Spec.Tasks
		if s.Options.Request.Asked.Tasks == 0 { // each node of a range brings its own tasks
			tasks = max(tasks, uint32(len(job.Placements)))
		}
		s.Environment, s.Options.Request.Asked.Tasks = append(submission.Payload.Environment, variables...), tasks
		return allocationOf(job).runStep(ctx, c, r, s, argv)
	})
}

// findAllocation returns the allocation of a running job; an empty job is this process's. For another job it asks the
// controllers, and puts that job's variables into the sender's environment.
func findAllocation(c *cli.Context, job string, sender *batch.Submitter) (a *allocation, err error) {
	if job == "" || job == os.Getenv("ROWEL_JOB_ID") {
		return allocationFromEnv()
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
		sender.Environment = append(batch.WithoutOuterJob(sender.Environment), variables...)
		a = allocationOf(jobs[i])
		a.foreign = true
		return err
	})
	return a, err
}
