package client

import (
	"context"
	"crypto/rand"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// NewRequestKey returns an idempotency key for one submission. Repeating a submission with the same key, through any
// controller, queues no job twice.
func NewRequestKey() string {
	// The time prefix keeps concurrent keys adjacent in the state, which makes applying them a fifth faster.
	return strconv.FormatInt(time.Now().UnixMilli(), 36) + rand.Text()[:18]
}

// Submitted is the result of a submission.
type Submitted struct {
	core.Submitted
	Notes []string // messages for the user, such as those of admission plugins
}

// Submit queues all of the jobs or none, and returns their IDs in order. The key, from [NewRequestKey], makes retries
// safe: after an error of kind [core.Unknown], call Submit again with the same key. A submission of over 1,000 jobs that
// is interrupted can leave cancelled jobs, which have never started.
//
// Concurrent calls are batched into shared requests. If ctx ends first, jobs may still be read after Submit returns,
// so do not modify them.
func (c *Client) Submit(ctx context.Context, key string, jobs []core.Submission) (Submitted, error) {
	request := &wire.SubmitRequest{RequestKey: key, Options: givenOptions(jobs...)}
	for i := range jobs {
		request.Jobs = append(request.Jobs, wire.FromSubmission(&jobs[i]))
	}
	var result Submitted
	err := attemptCall(ctx, c, wireconnect.JobServiceSubmitProcedure, func(ctx context.Context, e *endpoint) error {
		response, err := e.batcher.Submit(ctx, request)
		if err != nil {
			return err
		}
		result.Duplicate, result.Notes = response.GetDuplicate(), response.GetNotes()
		result.Jobs = result.Jobs[:0]
		for _, id := range response.GetIds() {
			result.Jobs = append(result.Jobs, core.JobID(id))
		}
		return nil
	})
	return result, err
}

// givenOptions returns the options of each job, or nil unless all are known.
func givenOptions(jobs ...core.Submission) (options []*wire.GivenOptions) {
	for i := range jobs {
		if jobs[i].Options == nil {
			return nil
		}
		options = append(options, &wire.GivenOptions{Names: jobs[i].Options})
	}
	return options
}

// JobFilter selects jobs to list. The zero value selects all unfinished jobs.
type JobFilter struct {
	IDs    []core.JobID // an array's ID selects all its records
	Users  []string
	States []core.JobState
	All    bool // include finished jobs that are still in the replicated state
	Stale  bool // allow a stale read

	OmitHidden bool // omit the jobs of [Client.HiddenPartitions]
}

// Jobs lists jobs: running first, then pending by priority, then the rest.
func (c *Client) Jobs(ctx context.Context, f JobFilter) ([]*core.Job, error) {
	list, err := c.ListJobs(ctx, f, false)
	return list.Jobs, err
}

// JobSummaries is [Client.Jobs], but much faster for a long queue. Pending jobs may lack Message, Coded, Awaits, ModifyIndex,
// RequeuedBy and, in their Spec, Comment, WorkDir, Output, Error, Origin and all Terms but Partitions, GresPerJob and
// GresPerTask. Jobs may share a Spec, so do not modify it.
func (c *Client) JobSummaries(ctx context.Context, f JobFilter) ([]*core.Job, error) {
	list, err := c.ListJobs(ctx, f, true)
	return list.Jobs, err
}

// JobList is the result of [Client.ListJobs].
type JobList struct {
	Jobs []*core.Job

	// UnknownOrder names a policy that takes pending jobs in an order that it does not report, if there is one.
	UnknownOrder string
}

// ListJobs is [Client.Jobs], or with summary [Client.JobSummaries].
func (c *Client) ListJobs(ctx context.Context, f JobFilter, summary bool) (list JobList, _ error) {
	request := &wire.ListJobsRequest{
		External: true,
		Stale:    f.Stale, Users: f.Users, All: f.All, Ids: rpc.FromJobIDs(f.IDs), States: convertAll(f.States, wire.FromState), Summary: summary,
		OmitHidden: f.OmitHidden,
	}
	response, err := callJobList(ctx, c, request)
	if err != nil {
		return list, err
	}
	list.UnknownOrder = response.GetUnknownOrder()
	list.Jobs, err = toJobs(response.GetJobs())
	if rows := response.GetRows(); err == nil && rows != nil {
		list.Jobs, err = expandRows(list.Jobs, rows)
	}
	return list, err
}

// Job returns the records that ref names (several for an array). While any of them is unfinished, it also returns
// their script or command.
func (c *Client) Job(ctx context.Context, ref core.JobRef, stale bool) ([]*core.Job, *core.Payload, error) {
	request := &wire.GetJobRequest{Ref: wire.FromJobRef(ref), Stale: stale, OwnScript: true, External: true}
	response, err := callJobGet(ctx, c, request)
	if err != nil {
		return nil, nil, err
	}
	jobs, err := toJobs(response.GetJobs())
	if response.GetPayload() == nil {
		return jobs, nil, err
	}
	return jobs, wire.ToPayload(response.GetPayload()), err
}
