package clitest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

type fakeJobs struct {
	wireconnect.UnimplementedJobServiceHandler
	*FakeAPI
}

func (f fakeJobs) Submit(_ context.Context, r *connect.Request[wire.SubmitRequest]) (*connect.Response[wire.SubmitResponse], error) {
	defer f.Lock()()
	if r.Msg.GetTestOnly() {
		forecast := core.Explanation{Job: &core.Job{ID: 8, State: core.JobPending, Spec: &core.JobSpec{Partition: "main"}}, Nodes: 2, Need: core.Resources{CPUs: 4}, Expected: fakeStart}
		return connect.NewResponse(&wire.SubmitResponse{Forecast: wire.FromExplanation(&forecast)}), f.Refuse
	}
	f.Submitted = append(f.Submitted, r.Msg.GetJobs()...)
	return connect.NewResponse(&wire.SubmitResponse{Ids: []uint64{7}}), f.Refuse
}

func (f fakeJobs) List(_ context.Context, r *connect.Request[wire.ListJobsRequest]) (*connect.Response[wire.ListJobsResponse], error) {
	defer f.Lock()()
	f.Listed = r.Msg
	jobs := slices.DeleteFunc(f.wireJobs(), func(job *wire.Job) bool {
		return len(r.Msg.GetUsers()) > 0 && !slices.Contains(r.Msg.GetUsers(), job.GetSpec().GetUser())
	})
	return connect.NewResponse(&wire.ListJobsResponse{Jobs: jobs}), f.Refuse
}

func (f fakeJobs) Priorities(_ context.Context, r *connect.Request[wire.PrioritiesRequest]) (*connect.Response[wire.PrioritiesResponse], error) {
	defer f.Lock()()
	response := &wire.PrioritiesResponse{Weights: &wire.Factors{Base: core.BasePriority, Age: 1000, FairShare: 10_000}}
	for _, job := range f.wireJobs() {
		if job.GetState() == wire.JobState_JOB_STATE_PENDING && (len(r.Msg.GetUsers()) == 0 || slices.Contains(r.Msg.GetUsers(), job.GetSpec().GetUser())) {
			job.Priority = core.BasePriority + 5250
			response.Jobs = append(response.Jobs, &wire.JobPriority{Job: job, Factors: &wire.Factors{Base: core.BasePriority, Age: 250, FairShare: 5000}})
		}
	}
	return connect.NewResponse(response), f.Refuse
}

func (f fakeJobs) Get(context.Context, *connect.Request[wire.GetJobRequest]) (*connect.Response[wire.GetJobResponse], error) {
	defer f.Lock()()
	response := &wire.GetJobResponse{Jobs: f.wireJobs()}
	if f.Payload != nil {
		response.Payload = wire.FromPayload(f.Payload)
	}
	return connect.NewResponse(response), f.Refuse
}

func (f fakeJobs) Explain(context.Context, *connect.Request[wire.ExplainRequest]) (*connect.Response[wire.ExplainResponse], error) {
	defer f.Lock()()
	return connect.NewResponse(wire.FromExplanation(&core.Explanation{
		Job:    &core.Job{ID: 12, State: core.JobPending, Spec: &core.JobSpec{Name: "sweep", User: "ann", Partition: "gpu", Nodes: 2}},
		Reason: core.ReasonResources, Message: "waits until 2 nodes are free", Nodes: 2, Need: core.Resources{CPUs: 4, MemoryMiB: 1024},
		Total: 12, Free: 1, Ahead: 3, Expected: fakeStart, Rules: []core.RuleCount{
			{Rule: "are not in partition gpu", Nodes: 9, Examples: []string{"n1", "n2", "n3"}}, {Rule: "are drained or down", Nodes: 2, Examples: []string{"n10", "n11"}},
		},
	})), f.Refuse
}

func (f fakeJobs) Expected(context.Context, *connect.Request[wire.ExpectedRequest]) (*connect.Response[wire.ExpectedResponse], error) {
	defer f.Lock()()
	return connect.NewResponse(&wire.ExpectedResponse{Starts: []*wire.ExpectedStart{wire.FromExpectedStart(fakeStart)}}), f.Refuse
}

func (f fakeJobs) Cancel(_ context.Context, r *connect.Request[wire.CancelRequest]) (*connect.Response[wire.CancelResponse], error) {
	defer f.Lock()()
	response := &wire.CancelResponse{}
	f.Filter = r.Msg.GetFilter()
	for _, m := range r.Msg.GetRefs() {
		job := wire.ToJobRef(m).String()
		f.Cancelled = append(f.Cancelled, job)
		outcome := &wire.CancelOutcome{}
		if job == f.Unknown {
			outcome.Error = "there is no job " + job
		}
		response.Outcomes = append(response.Outcomes, outcome)
	}
	if f.OnCancel != nil {
		f.OnCancel()
	}
	return connect.NewResponse(response), f.Refuse
}

func (f fakeJobs) Hold(_ context.Context, r *connect.Request[wire.HoldRequest]) (*connect.Response[wire.ControlResponse], error) {
	return f.control(r.Msg.GetJobs(), fmt.Sprintf("hold releasable=%v", r.Msg.GetReleasable()))
}

func (f fakeJobs) Release(_ context.Context, r *connect.Request[wire.ReleaseRequest]) (*connect.Response[wire.ControlResponse], error) {
	return f.control(r.Msg.GetJobs(), "release")
}

func (f fakeJobs) Requeue(_ context.Context, r *connect.Request[wire.RequeueRequest]) (*connect.Response[wire.ControlResponse], error) {
	return f.control(r.Msg.GetJobs(), fmt.Sprintf("requeue hold=%v", r.Msg.GetHold()))
}

func (f fakeJobs) Suspend(_ context.Context, r *connect.Request[wire.SuspendJobsRequest]) (*connect.Response[wire.ControlResponse], error) {
	return f.control(r.Msg.GetJobs(), "suspend")
}

func (f fakeJobs) Resume(_ context.Context, r *connect.Request[wire.ResumeJobsRequest]) (*connect.Response[wire.ControlResponse], error) {
	return f.control(r.Msg.GetJobs(), "resume")
}

func (f fakeJobs) Signal(_ context.Context, r *connect.Request[wire.SignalJobsRequest]) (*connect.Response[wire.ControlResponse], error) {
	return f.control(r.Msg.GetJobs(), fmt.Sprintf("signal %d %v", r.Msg.GetSignal(), r.Msg.GetScope()))
}

func (f fakeJobs) Update(_ context.Context, r *connect.Request[wire.UpdateRequest]) (*connect.Response[wire.ControlResponse], error) {
	c := r.Msg.GetChanges()
	return f.control(r.Msg.GetJobs(), fmt.Sprintf("update name=%s time=%d priority=%d limit=%d",
		c.GetName(), c.GetTimeLimitSeconds(), c.GetPriority(), c.GetMaxAtOnce()))
}

// control notes a call about jobs.
func (f fakeJobs) control(jobs *wire.JobSelection, what string) (*connect.Response[wire.ControlResponse], error) {
	defer f.Lock()()
	f.Filter = jobs.GetFilter()
	response := &wire.ControlResponse{}
	for _, m := range jobs.GetRefs() {
		job := wire.ToJobRef(m).String()
		what += " " + job
		outcome := &wire.CancelOutcome{}
		if job == f.Unknown {
			outcome.Error = "there is no job " + job
		} else {
			response.Changed++
		}
		response.Outcomes = append(response.Outcomes, outcome)
	}
	f.Controls = append(f.Controls, what)
	return connect.NewResponse(response), f.Refuse
}

// Wait answers once the channel JobsEnded is closed.
func (f fakeJobs) Wait(ctx context.Context, _ *connect.Request[wire.WaitRequest]) (*connect.Response[wire.WaitResponse], error) {
	if err := f.untilEnded(ctx); err != nil {
		return nil, err
	}
	defer f.Lock()()
	return connect.NewResponse(&wire.WaitResponse{Done: true, Jobs: f.wireJobs()}), f.Refuse
}

// Logs sends what there is and, if asked to follow, ends with the channel JobsEnded.
func (f fakeJobs) Logs(ctx context.Context, r *connect.Request[wire.LogsRequest], stream *connect.ServerStream[wire.LogsResponse]) error {
	unlock := f.Lock()
	output, refuse := f.Output, f.Refuse
	if f.LoseOutput {
		refuse = connect.NewError(connect.CodeNotFound, ErrSaid)
	}
	select {
	case <-f.Shown:
	default:
		close(f.Shown)
	}
	unlock()
	for _, chunk := range output {
		if only := r.Msg.GetStream(); only != wire.OutputStream_OUTPUT_STREAM_UNSPECIFIED && only != chunk.GetStream() {
			continue
		}
		if err := stream.Send(chunk); err != nil {
			return err
		}
	}
	if r.Msg.GetFollow() && refuse == nil {
		return f.untilEnded(ctx)
	}
	return refuse
}

func (f fakeJobs) History(_ context.Context, r *connect.Request[wire.HistoryRequest]) (*connect.Response[wire.HistoryResponse], error) {
	defer f.Lock()()
	f.Asked = r.Msg
	return connect.NewResponse(&wire.HistoryResponse{Jobs: f.wireJobs(), Truncated: f.Truncated}), f.Refuse
}

func (f fakeJobs) Ended(context.Context, *connect.Request[wire.EndedRequest]) (*connect.Response[wire.EndedResponse], error) {
	return connect.NewResponse(&wire.EndedResponse{}), nil
}

func (f fakeJobs) Report(_ context.Context, r *connect.Request[wire.ReportRequest]) (*connect.Response[wire.ReportResponse], error) {
	defer f.Lock()()
	sum := &wire.ReportSum{Name: "alice", Jobs: 4, Failed: 1, CpuSeconds: 36000, GpuSeconds: 3600, UsedCpuSeconds: 18000, WaitSeconds: 240, LongestWaitSeconds: 200}
	report := &wire.ReportResponse{
		Since: r.Msg.GetSince(), Until: timestamppb.New(Now), Cpus: 100, All: sum, Users: []*wire.ReportSum{sum}, Accounts: []*wire.ReportSum{{}},
		Partitions: []*wire.ReportSum{{Name: "main"}}, Step: durationpb.New(time.Hour), Busy: []float64{10, 20}, Waiting: []float64{0, 3},
	}
	if f.Jobs != nil {
		report.Waits = []*wire.Job{wire.FromJob(f.Jobs[0])}
	}
	return connect.NewResponse(report), f.Refuse
}

// fakeStart is of the job that waits.
var fakeStart = core.ExpectedStart{Job: 12, At: Now.Add(time.Hour), Nodes: []string{"n10", "n12"}}

func (f *FakeAPI) untilEnded(ctx context.Context) error {
	select {
	case <-f.JobsEnded:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (f *FakeAPI) wireJobs() []*wire.Job {
	var jobs []*wire.Job
	for _, j := range f.Jobs {
		jobs = append(jobs, wire.FromJob(j))
	}
	return jobs
}
