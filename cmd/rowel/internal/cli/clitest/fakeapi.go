package clitest

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"connectrpc.com/connect"
	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// FakeAPI answers as a controller would, with what a test put there, and remembers what
// it was asked.
type FakeAPI struct {
	Address string
	program Program

	mu            sync.Mutex // guards all below
	Jobs          []*core.Job
	Payload       *core.Payload
	Nodes         []*core.Node
	loads         map[string]*wire.NodeLoad
	Checks        []*wire.CheckReport // about the node that is shown
	Notes         []string            // of a node that is resumed
	ClusterStatus *wire.StatusResponse
	Members       []*wire.MemberStatus
	Output        []*wire.LogsResponse
	Truncated     bool
	Refuse        error         // by every call, if set
	JobsEnded     chan struct{} // closed: the jobs are over
	Shown         chan struct{} // closed at the first call for output

	LoseOutput bool // the output of every job is gone

	Submitted []*wire.Submission
	Listed    *wire.ListJobsRequest
	Asked     *wire.HistoryRequest
	Cancelled []string
	Controls  []string        // the other calls about jobs, in short
	Filter    *wire.JobFilter // of the last call about jobs
	Unknown   string          // the job that cannot be cancelled
	Drained   *wire.DrainRequest
	Resumed   *wire.ResumeRequest

	MemberCalls []string

	OnCancel func()

	Installed     *wire.InstallPluginHeader
	Activated     *wire.ActivatePluginRequest
	NothingBefore bool // rollback finds nothing to bring back
	NoPlugins     bool

	Spec []byte // the cluster's specification as JSON; nil: none

	Level, specLevel uint32 // the cluster's feature level, now and when Spec was replaced

	FairShares []*wire.FairShare // nil: one account with two users
}

// NewFakeAPI starts an empty controller, which serves until the test ends.
func (p Program) NewFakeAPI(t *testing.T) *FakeAPI {
	t.Helper()
	f := &FakeAPI{program: p, JobsEnded: make(chan struct{}), Shown: make(chan struct{})}
	close(f.JobsEnded)
	mux := http.NewServeMux()
	mux.Handle(wireconnect.NewJobServiceHandler(fakeJobs{FakeAPI: f}))
	mux.Handle(wireconnect.NewNodeServiceHandler(fakeNodes{f}))
	mux.Handle(wireconnect.NewClusterServiceHandler(fakeCluster{f}))
	mux.Handle(wireconnect.NewMemberServiceHandler(fakeMembers{f}))
	mux.Handle(wireconnect.NewPluginServiceHandler(fakePlugins{FakeAPI: f}))
	mux.Handle(wireconnect.NewCycleServiceHandler(fakeCycles{FakeAPI: f}))
	mux.Handle(wireconnect.NewSpecServiceHandler(fakeSpec{FakeAPI: f}))
	mux.Handle(wireconnect.NewStepServiceHandler(noSteps{}))
	mux.Handle(wireconnect.NewHistoryServiceHandler(fakeScripts{FakeAPI: f}))
	server := httptest.NewUnstartedServer(withoutIdempotencyKeys(mux))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	f.Address = strings.TrimPrefix(server.URL, "http://")
	return f
}

// noSteps is the service of a cluster whose jobs have no steps.
type noSteps struct {
	wireconnect.UnimplementedStepServiceHandler
}

func (noSteps) List(context.Context, *connect.Request[wire.ListStepsRequest]) (*connect.Response[wire.ListStepsResponse], error) {
	return connect.NewResponse(&wire.ListStepsResponse{}), nil
}

// fakeScripts has the script and the environment of unfinished jobs.
type fakeScripts struct {
	wireconnect.UnimplementedHistoryServiceHandler
	*FakeAPI
}

func (f fakeScripts) Script(_ context.Context, r *connect.Request[wire.ScriptRequest]) (*connect.Response[wire.JobScript], error) {
	defer f.Lock()()
	script, id := &wire.JobScript{}, wire.ToJobRef(r.Msg.GetRef()).ID
	isUnfinished := func(job *core.Job) bool { return job.ID == id && !job.State.Terminal() }
	if f.Payload != nil && slices.ContainsFunc(f.Jobs, isUnfinished) {
		script.Script = f.Payload.Script
		script.Environment = []byte(strings.Join(f.Payload.Environment, "\n") + "\n")
	}
	return connect.NewResponse(script), nil
}

// withoutIdempotencyKeys removes the key from the content type of a write, as a controller does.
func withoutIdempotencyKeys(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		contentType, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
		r.Header.Set("Content-Type", contentType)
		next.ServeHTTP(w, r)
	})
}

// Run runs the program against this controller.
func (f *FakeAPI) Run(t *testing.T, words ...string) Result {
	t.Helper()
	return f.program.Run(t, append([]string{"--address", f.Address}, words...)...)
}

// Lock locks the fields, and returns the function that unlocks them.
func (f *FakeAPI) Lock() func() {
	f.mu.Lock()
	return f.mu.Unlock
}

// ErrSaid is an error of the controller.
var ErrSaid = errors.New("what the controller said")

// WantOutput compares what a command line prints. Its words are separated by spaces.
func (f *FakeAPI) WantOutput(t *testing.T, line, want string) {
	t.Helper()
	if got := f.Run(t, strings.Fields(line)...).OK(t); got != want {
		t.Errorf("%s:\n got %q\nwant %q", line, got, want)
	}
}

// WantJSON compares the values at paths such as "jobs.0.name" in what a command line prints. A missing one is nil.
func (f *FakeAPI) WantJSON(t *testing.T, line string, want map[string]any) {
	t.Helper()
	var document any
	if err := json.Unmarshal([]byte(f.Run(t, strings.Fields(line)...).OK(t)), &document); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	for path, value := range want {
		got := document
		for key := range strings.SplitSeq(path, ".") {
			list, _ := got.([]any)
			members, _ := got.(map[string]any)
			if i, err := strconv.Atoi(key); err == nil && i < len(list) {
				got = list[i]
			} else {
				got = members[key]
			}
		}
		if got != value {
			t.Errorf("%s: %s is %#v, want %#v", line, path, got, value)
		}
	}
}

// WantOutputs runs a command with each set of options against f.
func WantOutputs(t *testing.T, f *FakeAPI, name string, outputs map[string]string) {
	t.Helper()
	for options, want := range outputs {
		if diff := cmp.Diff(want, f.Run(t, append([]string{name}, strings.Fields(options)...)...).OK(t)); diff != "" {
			t.Errorf("%s %s: %s", name, options, diff)
		}
	}
}
