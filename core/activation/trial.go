package activation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// maxTrialPartitions bounds the time that an activation takes.
const maxTrialPartitions = 8

// tryJobs returns an error if an admission rule reports a failure for a trial job and accepts none. The result
// depends on the specification, so it must not decide whether an active rule starts.
func (r *Registry) tryJobs(ctx context.Context, view *state.View, p *plugin.Plugin) (failure error) {
	inputs := p.Manifest().Inputs
	if !slices.Contains(inputs, abi.InputSubmitted) || p.Manifest().Kind != abi.KindAdmission {
		return nil
	}
	defer p.Reset() // trial jobs do not count toward the circuit breaker
	for _, job := range trialJobs(view) {
		given := plugin.GivenFields(&job)
		view.Rules().Assign(&job.Spec)
		request := r.admissionRequest(view, &candidate{user: job.Spec.User, job: &job}, inputs)
		request.Job, request.Data, request.Trial = plugin.Submission(&job), r.Data(p), true
		request.Job.Given = given
		if slices.Contains(inputs, abi.InputEnvironment) {
			request.Job.Environment = job.Payload.Environment
		}
		ruling, err := p.Admit(ctx, request)
		if err != nil || ruling.Admitted {
			return err
		}
		if ruling.Failed {
			failure = fmt.Errorf("it accepts no trial job: %s", ruling.Message)
		}
	}
	return failure
}

// trialJobs returns a batch job without options, and for some partitions one with the options that sites require.
func trialJobs(view *state.View) []core.Submission {
	spec, user := view.Rules().Spec(), "trial"
	if at := slices.IndexFunc(spec.Users, func(u core.User) bool { return u.Name != "root" }); at >= 0 {
		user = spec.Users[at].Name
	}
	jobs := []core.Submission{{
		Spec: core.JobSpec{
			Name: "trial.sh", User: user, UID: 60000, GID: 60000, Nodes: 1, Tasks: 1, CPUsPerTask: 1, WorkDir: "/home/" + user,
			Output: "slurm-%j.out", Origin: &core.Origin{Command: "/home/" + user + "/trial.sh", Host: "localhost"},
		},
		Payload: core.Payload{
			Script: []byte("#!/bin/sh\ntrue\n"), Environment: []string{"USER=" + user, "HOME=/home/" + user, "PATH=/usr/bin:/bin"},
		},
		Options: []string{},
	}}
	for _, p := range spec.Partitions[:min(len(spec.Partitions), maxTrialPartitions)] {
		job := jobs[0]
		job.Spec.Partition, job.Spec.TimeLimit, job.Spec.MemoryMiB = p.Name, 10*time.Minute, 1024
		job.Options = []string{"nodes", "ntasks", "cpus-per-task", "job-name", "output"}
		view.Rules().Assign(&job.Spec)
		job.Spec.Account = cmp.Or(job.Spec.Account, "trial")
		jobs = append(jobs, job)
	}
	return jobs
}
