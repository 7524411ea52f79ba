package api

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// replica is a server over a real state, without a log behind it: what is proposed is
// applied at once. Two replicas can share a state, one leading.
type replica struct {
	t        testing.TB
	server   *Server
	store    *state.Store
	apply    *sync.Mutex
	leads    atomic.Bool
	leader   atomic.Pointer[Leader] // who leads if this one does not; follows sets it
	agents   fakeAgents
	full     error         // why no job is taken in
	hangs    chan struct{} // proposals wait for it, if it is set
	past     []*core.Job
	members  fakeMembers
	snapshot string // what TakeSnapshot gives
	foreign  bool   // snapshots are of another cluster
	address  string // TCP
	socket   string

	handler func() http.Handler // the server's, built once
	stop    func()              // ends the server with every request under way
}

// newReplica returns one that serves on TCP and on a socket.
func newReplica(t *testing.T, name string, store *state.Store, apply *sync.Mutex, insecure bool) *replica {
	t.Helper()
	r := unserved(t, name, store, apply, insecure)
	r.socket = filepath.Join(t.TempDir(), "s")
	r.serve()
	return r
}

// unserved returns a replica whose server has no listener.
func unserved(t testing.TB, name string, store *state.Store, apply *sync.Mutex, insecure bool) *replica {
	r := &replica{t: t, store: store, apply: apply}
	r.leads.Store(true)
	r.server = NewServer(Config{
		Names: newFakeNames(), Name: name, Insecure: insecure, MaxScriptBytes: 1 << 20,
		Replica: r, View: store.View, Agents: &r.agents, Plugins: fakePlugins{}, Members: &r.members, Snapshots: r, Cycles: fakeCycles{name},
		Forecast: foreseen(nil),
		Leader: func() Leader {
			if r.leads.Load() {
				return Leader{Self: true, Name: name}
			}
			if leader := r.leader.Load(); leader != nil {
				return *leader
			}
			return Leader{Changed: never}
		},
		History: fakePast{r},
		Ended:   func(history.Mark, int) ([]*core.Job, history.Mark, error) { return r.past, nil, nil },
		Heard:   func(string) (time.Time, core.Vitals, bool) { return time.Time{}, core.Vitals{}, false },
		Status:  func() *wire.StatusResponse { return &wire.StatusResponse{Name: name} },
		Admit:   func() error { return r.full },
		Refuse:  func(string) error { return nil },

		Answered: func(string, string, time.Duration) {},
		Logger:   hclog.NewNullLogger(),
	})
	r.handler = sync.OnceValue(r.server.Handler)
	return r
}

// fakePast is the history of a replica.
type fakePast struct{ *replica }

func (p fakePast) Query(ctx context.Context, f history.Filter) (found []*core.Job, _ bool, _ error) {
	return found, false, p.Each(ctx, f, func(job *core.Job) { found = append(found, job) })
}

func (p fakePast) Each(_ context.Context, f history.Filter, each func(*core.Job)) error {
	for _, job := range p.past {
		if f.Takes(job) {
			each(job)
		}
	}
	return nil
}

func (r *replica) serve() {
	t := r.t
	t.Helper()
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	unix, err := net.Listen("unix", r.socket)
	if err != nil {
		t.Fatal(err)
	}
	r.address = tcp.Addr().String()
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- r.server.Serve(ctx, tcp, unix) }()
	r.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-served; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	t.Cleanup(r.stop)
}

func (r *replica) TakeSnapshot(context.Context) (io.ReadCloser, int64, error) {
	return io.NopCloser(strings.NewReader(r.snapshot)), int64(len(r.snapshot)), nil
}

// UnpackSnapshot takes the plain bytes of a state for a snapshot.
func (r *replica) UnpackSnapshot(from io.Reader) (UnpackedSnapshot, error) {
	plain, err := io.ReadAll(from)
	if err == nil {
		_, err = state.ReadSnapshot(bytes.NewReader(plain))
	}
	if err != nil {
		return UnpackedSnapshot{}, core.Errorf(core.Invalid, "%w", err)
	}
	packed, err := deflate(plain)
	return UnpackedSnapshot{ClusterID: "c", Foreign: r.foreign, State: packed}, err
}

var never = make(chan struct{})

// follows makes the replica a follower of another one, and returns what ends that.
func (r *replica) follows(name, address string) (ends func(next Leader)) {
	changed := make(chan struct{})
	r.leads.Store(false)
	r.leader.Store(&Leader{Name: name, APIAddress: address, Changed: changed})
	return func(next Leader) {
		r.leader.Store(&next)
		close(changed)
	}
}

// alone returns a leading replica with a state of its own.
func alone(t *testing.T, insecure bool) *replica {
	return newReplica(t, "ctl-1", state.New(), &sync.Mutex{}, insecure)
}

func (r *replica) Propose(_ context.Context, command core.Command) (core.Result, error) {
	if r.hangs != nil {
		<-r.hangs
	}
	if !r.leads.Load() {
		return nil, core.Errorf(core.NotLeader, "not the leader")
	}
	data, err := wire.EncodeCommand(command)
	if err != nil {
		return nil, err
	}
	r.apply.Lock()
	defer r.apply.Unlock()
	results, err := r.store.Apply(r.store.View().Index()+1, time.Now(), [][]byte{data})
	if err != nil {
		return nil, err
	}
	if refused, ok := results[0].(error); ok {
		return nil, refused
	}
	return results[0], nil
}

func (r *replica) ProposeEach(ctx context.Context, commands []core.Command) []core.Result {
	results := make([]core.Result, len(commands))
	for i, command := range commands {
		result, err := r.Propose(ctx, command)
		if results[i] = result; err != nil {
			results[i] = err
		}
	}
	return results
}

func (r *replica) Barrier(context.Context) error {
	if !r.leads.Load() {
		return core.Errorf(core.NotLeader, "not the leader")
	}
	return nil
}

func (r *replica) must(command core.Command) core.Result {
	r.t.Helper()
	result, err := r.Propose(context.Background(), command)
	if err != nil {
		r.t.Fatal(err)
	}
	return result
}

// start gives a job its node, as the scheduler would.
func (r *replica) start(id core.JobID) {
	r.t.Helper()
	r.must(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 8, MemoryMiB: 1024}, Agent: "a"})
	planned := r.must(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: id, Nodes: []string{"n1"}}}}}).(core.Planned)
	if len(planned.Started) != 1 {
		r.t.Fatalf("job %d did not start: %v", id, planned.Refused)
	}
}

func (r *replica) end(id core.JobID, code int32) {
	r.t.Helper()
	r.must(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobFailed, Reason: core.ReasonNonZeroExitCode, ExitCode: code}}})
}

func (r *replica) client(addresses ...string) *apiclient.Client {
	r.t.Helper()
	client, err := apiclient.New(addresses, apiclient.WithRetryTimeout(2*time.Second))
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(client.Close)
	return client
}

func (r *replica) local() *apiclient.Client { return r.client("unix:" + r.socket) }

// fakeAgents has the output of every job: its streams' names.
type fakeAgents struct {
	stdout, stderr string
	serve          func(dispatch.Stream) error // nil: none is served
	signals        []string
}

func (a *fakeAgents) Serve(_ context.Context, _ string, stream dispatch.Stream) error {
	if a.serve != nil {
		return a.serve(stream)
	}
	return core.Errorf(core.Conflict, "no agents here")
}

func (a *fakeAgents) ReadOutput(_ context.Context, _ *core.Job, which wire.OutputStream, offset uint64, _ bool, each func(*wire.OutputChunk) error) error {
	text := a.stdout
	if which == wire.OutputStream_OUTPUT_STREAM_STDERR {
		text = a.stderr
	}
	for at := offset; at < uint64(len(text)); at++ {
		if err := each(&wire.OutputChunk{Data: []byte{text[at]}, Offset: at}); err != nil {
			return err
		}
	}
	return nil
}

func (a *fakeAgents) Signal(job *core.Job, signal int32, _ wire.SignalScope) error {
	a.signals = append(a.signals, fmt.Sprintf("%d to job %d", signal, job.ID))
	return nil
}

func (a *fakeAgents) CheckTimeLimitChange(*core.Job) (string, error) { return "", nil }

func (a *fakeAgents) PostStep(context.Context, *wire.StepMessage, uint32) error { return nil }

func (a *fakeAgents) RefuseStep(*wire.StepMessage, uint32, *core.Job) {}

func (a *fakeAgents) FollowSteps(context.Context, string, uint32, func(*wire.StepMessage) error) error {
	return nil
}

func sleepJob(uid uint32) core.Submission {
	gid := 0
	if int(uid) == os.Getuid() {
		gid = os.Getgid()
	}
	return core.Submission{
		Spec: core.JobSpec{
			Name: "sleep", User: "alice", UID: uid, GID: uint32(gid), Partition: core.DefaultPartition,
			Nodes: 1, Tasks: 1, CPUsPerTask: 1, WorkDir: "/tmp",
		},
		Payload: core.Payload{Argv: []string{"sleep", "1"}},
	}
}
