package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/retry"
)

const pollInterval = 10 * time.Millisecond

// Login is a user's attempt to log in to the node.
type Login struct {
	Spool      *spool.Spool
	UID        uint32
	User       string
	Connection string // as in SSH_CONNECTION; may be empty

	RequireSource bool // refuse a user with several jobs, unless one of them opened the connection

	// ClusterJobs lists the user's running jobs from a controller, by the user's name.
	ClusterJobs func(context.Context) ([]*core.Job, error)
}

// Choose returns the user's only job, else the one that opened the connection, else the newest.
func (l *Login) Choose(ctx context.Context) (Job, error) {
	jobs, err := l.jobs(ctx)
	if err != nil {
		return Job{}, err
	}
	if len(jobs) > 1 {
		if source, found := l.source(ctx, jobs); found {
			return source, nil
		}
		if l.RequireSource {
			return Job{}, core.Errorf(core.Denied,
				"you have %d jobs on this node: connect from one of them, or use srun --jobid=JOB --overlap --pty bash", len(jobs))
		}
	}
	return jobs[0], nil
}

// Adopt adds a process to the chosen job, and returns the session's variables. It waits for the job's prolog.
func (l *Login) Adopt(ctx context.Context, process procfs.Stat) ([]string, error) {
	job, err := l.Choose(ctx)
	if err != nil {
		return nil, err
	}
	for backoff := retry.New(pollInterval, time.Second, retry.NoJitter); ; {
		// Without a reply, the next listing shows what became of the job.
		reply, _ := Call(ctx, l.Spool, job.socket, Request{Op: OpAdopt, UID: l.UID, Job: job, Process: process})
		if reply.Error != "" {
			return nil, fmt.Errorf("cannot join job %d: %s", job.Attempt.Job, reply.Error)
		}
		if reply.Variables != nil {
			return reply.Variables, nil
		}
		time.Sleep(backoff.Next())
		jobs, err := l.jobs(ctx)
		if ctx.Err() != nil {
			return nil, core.Errorf(core.Unavailable,
				"job %d is not ready for logins: its prolog still runs, or an older version of Rowel started it", job.Attempt.Job)
		}
		i := indexOf(jobs, job)
		if i < 0 {
			return nil, cmp.Or(err, core.Errorf(core.Denied, "job %d is no longer running", job.Attempt.Job))
		}
		job = jobs[i]
	}
}

func indexOf(jobs []Job, job Job) int {
	return slices.IndexFunc(jobs, func(j Job) bool { return j.Attempt == job.Attempt })
}

// jobs returns at least one job that accepts sessions, newest first.
func (l *Login) jobs(ctx context.Context) (jobs []Job, _ error) {
	add := func(socket string, listed ...Job) {
		for _, job := range listed {
			if job.socket = socket; indexOf(jobs, job) < 0 {
				jobs = append(jobs, job)
			}
		}
	}
	list := Request{Op: OpList, UID: l.UID, User: l.User}
	shims, err := callShims(ctx, l.Spool, list)
	if err != nil {
		return nil, fmt.Errorf("%w; check that the agent uses this spool directory", err)
	}
	for name, reply := range shims {
		add(name, reply.Jobs...)
	}
	agent, err := Call(ctx, l.Spool, AgentSocket, list)
	if add(AgentSocket, agent.Jobs...); err != nil {
		err = errors.New("its agent is down, or does not run as root")
	} else if agent.Partial || !slices.ContainsFunc(jobs, func(j Job) bool { return !j.Closed }) {
		var running []*core.Job // the node may not have heard of a job that has just started
		running, err = l.ClusterJobs(ctx)
		for _, record := range running {
			if job := JobOf(record, false); record.Spec.UID == l.UID && slices.Contains(job.Nodes, agent.Node) {
				add(AgentSocket, job)
			}
		}
	}
	jobs = slices.DeleteFunc(jobs, func(j Job) bool { return j.Closed })
	switch {
	case len(jobs) == 0 && err != nil:
		return nil, core.Errorf(core.Unavailable, "no running job of yours was found on this node: %w", err)
	case len(jobs) == 0:
		return nil, core.Errorf(core.Denied, "you have no running job on this node; start one with salloc or sbatch")
	}
	slices.SortFunc(jobs, func(a, b Job) int {
		return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(b.Attempt.Job, a.Attempt.Job))
	})
	return jobs, nil
}

// source finds the job that opened the connection.
func (l *Login) source(ctx context.Context, jobs []Job) (_ Job, found bool) {
	if _, valid := clientSocket(l.Connection); !valid {
		return Job{}, false
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	owners := make(chan *Job, len(jobs))
	for _, job := range jobs {
		go func() {
			for _, socket := range slices.Compact([]string{job.socket, AgentSocket}) {
				trace := Request{Op: OpTrace, UID: l.UID, Job: job, Connection: l.Connection}
				if reply, _ := Call(ctx, l.Spool, socket, trace); reply.Owns {
					owners <- &job
					return
				}
			}
			owners <- nil
		}()
	}
	for range jobs {
		if job := <-owners; job != nil {
			return *job, true
		}
	}
	return Job{}, false
}
