package client

import (
	"context"
	"crypto/rand"
	"strconv"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// NewRequestKey returns a key for one submission. Repeating a submission with the same
// key, through any controller, queues nothing twice. Keys begin with the time, so that those of one moment are
// neighbours in the state: to apply a submission takes a fifth less than if they were all chance.
func NewRequestKey() string {
	return strconv.FormatInt(time.Now().UnixMilli(), 36) + rand.Text()[:18]
}

// Submitted is what a controller says of a submission.
type Submitted struct {
	core.Submitted
	Notes []string // what admission rules tell who submits
}

// Submit queues jobs, all or none, and returns their IDs in order. It repeats itself
// with the same key until it is known to be done. Calls that wait at the same time share requests. When ctx ends, jobs
// may still be read for a moment: do not change them.
func (c *Client) Submit(ctx context.Context, key string, jobs []core.Submission) (Submitted, error) {
	request := &wire.SubmitRequest{RequestKey: key}
	for i := range jobs {
		request.Jobs = append(request.Jobs, wire.FromSubmission(&jobs[i]))
	}
	var result Submitted
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.joint.submit(ctx, request)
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

// JobFilter narrows a list of jobs. The zero value lists all that are not over.
type JobFilter struct {
	IDs    []core.JobID // an array's ID gives all its records
	Users  []string
	States []core.JobState
	All    bool // also those that are over and still kept
	Stale  bool // whatever the controller that is asked has
}

// Jobs lists jobs: running first, then pending by priority, then the rest.
func (c *Client) Jobs(ctx context.Context, f JobFilter) ([]*core.Job, error) {
	request := &wire.ListJobsRequest{Stale: f.Stale, Users: f.Users, All: f.All, Ids: rpc.FromJobIDs(f.IDs), States: states(f.States)}
	var jobs []*core.Job
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Jobs.List(ctx, connect.NewRequest(request))
		if err != nil {
			return err
		}
		jobs, err = toJobs(response.Msg.GetJobs())
		return err
	})
	return jobs, err
}

// Job returns the records that ref names, several for an array, and what they run while
// any of them is not over.
func (c *Client) Job(ctx context.Context, ref core.JobRef, stale bool) ([]*core.Job, *core.Payload, error) {
	var (
		jobs    []*core.Job
		payload *core.Payload
	)
	request := &wire.GetJobRequest{Ref: wire.FromJobRef(ref), Stale: stale}
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Jobs.Get(ctx, connect.NewRequest(request))
		if err != nil {
			return err
		}
		if response.Msg.GetPayload() != nil {
			payload = wire.ToPayload(response.Msg.GetPayload())
		}
		jobs, err = toJobs(response.Msg.GetJobs())
		return err
	})
	return jobs, payload, err
}

// Wait blocks until every record that ref names is over, through changes of leader.
func (c *Client) Wait(ctx context.Context, ref core.JobRef) ([]*core.Job, error) {
	request := &wire.WaitRequest{Ref: wire.FromJobRef(ref), TimeoutSeconds: 30}
	for {
		var response *connect.Response[wire.WaitResponse]
		err := c.call(ctx, true, func(ctx context.Context, s *stubs) (err error) {
			response, err = s.Jobs.Wait(ctx, connect.NewRequest(request))
			return err
		})
		if err != nil {
			return nil, err
		}
		if response.Msg.GetDone() {
			return toJobs(response.Msg.GetJobs())
		}
	}
}

// Logs gives a job's output to each as it comes. With follow it goes on until the job is
// over; a change of leader in between loses and repeats nothing.
func (c *Client) Logs(ctx context.Context, ref core.JobRef, which wire.OutputStream, follow bool, each func(wire.OutputStream, []byte) error) error {
	request := &wire.LogsRequest{Ref: wire.FromJobRef(ref), Follow: follow, Stream: which}
	var refused error // by each: nothing to try again
	for {
		before := request.GetStdoutOffset() + request.GetStderrOffset()
		err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
			stream, err := s.Jobs.Logs(ctx, connect.NewRequest(request))
			if err != nil {
				return err
			}
			defer stream.Close()
			for stream.Receive() {
				chunk := stream.Msg()
				if refused = each(chunk.GetStream(), chunk.GetData()); refused != nil {
					return nil
				}
				next := chunk.GetOffset() + uint64(len(chunk.GetData()))
				if chunk.GetStream() == wire.OutputStream_OUTPUT_STREAM_STDERR {
					request.StderrOffset = next
				} else {
					request.StdoutOffset = next
				}
			}
			return stream.Err()
		})
		progressed := request.GetStdoutOffset()+request.GetStderrOffset() > before
		if refused != nil {
			return refused
		}
		if err != nil && progressed && core.KindOf(err) == core.Unavailable && ctx.Err() == nil {
			continue
		}
		return err
	}
}
