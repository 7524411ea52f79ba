package mail

import (
	"context"
	"math"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/internal/jobenv"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/program"
)

const systemPath = "/usr/local/bin:/usr/bin:/bin:/usr/local/sbin:/usr/sbin:/sbin"

// environment completes a letter's variables with those that may take time to look up.
func (o *Office) environment(ctx context.Context, l letter) []string {
	variables := jobenv.Variables{"PATH=" + systemPath, "LANG=C.UTF-8"}
	if o.config.Commands != "" {
		daemon := program.Daemon{Commands: o.config.Commands, Socket: o.config.Socket}
		variables = jobenv.Merge([]string{"PATH=" + daemon.Commands + ":" + systemPath, "LANG=C.UTF-8"}, environ.List(daemon.Env(nil)))
	}
	if job := l.job; job != nil {
		variables.Set("CLUSTER_NAME", o.view().Rules().Spec().Slurm.ClusterName) // if it is set, jobs have it too
		variables.Set("JOB_GROUP", nameservice.System().GroupName(job.Spec.GID))
		o.setComponentNodes(&variables, job)
	}
	if l.final {
		variables = append(variables, jobenv.Exit(jobenv.Status(l.job.ExitCode, l.job.Signal), o.derivedStatus(ctx, l.job))...)
	}
	return jobenv.Merge(variables, l.environment)
}

// setComponentNodes gives the leader of a heterogeneous job the nodes of all components.
func (o *Office) setComponentNodes(variables *jobenv.Variables, job *core.Job) {
	if job.HetLeader() != job.ID {
		return
	}
	var names []string
	for id := range job.Components() {
		if component := o.view().Job(id); component != nil {
			names = append(names, component.NodeNames()...)
		}
	}
	variables.Set("HET_JOB_NODELIST", core.FoldHosts(names))
	variables.Set("PACK_JOB_NODELIST", core.FoldHosts(names))
}

// derivedStatus returns the highest wait status of a job's steps.
func (o *Office) derivedStatus(ctx context.Context, job *core.Job) (status uint32) {
	from := core.StepKey{Job: job.ID, Attempt: job.Attempt}
	for more := o.Steps != nil; more; {
		var steps []core.Step
		steps, more, _ = o.Steps.Steps(ctx, []core.JobID{job.ID}, from, math.MaxInt32) // the mail is sent all the same
		for _, step := range steps {
			if step.Attempt != job.Attempt || step.ID == core.BatchStep {
				return status
			}
			status, from.ID = max(status, jobenv.Status(step.ExitCode, step.Signal)), step.ID+1
		}
	}
	return status
}
