package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// Callers. carol coordinates the account physics.
var (
	asAlice    = identity{User: "alice", UID: ownerUID, GID: ownerUID, Role: core.RoleUser}
	asBob      = identity{User: "bob", UID: otherUID, GID: otherUID, Role: core.RoleUser}
	asCarol    = identity{User: "carol", UID: 7004, GID: 7004, Role: core.RoleUser}
	asOperator = identity{User: "op", UID: 7011, GID: 7011, Role: core.RoleOperator}
	asAdmin    = identity{User: "eve", UID: adminUID, GID: adminUID, Role: core.RoleAdmin}
)

// injected is the code of errInjected, the error of a dependency that fails.
const injected core.Code = "leader_changed"

var errInjected = core.Refuse(core.Unavailable, injected)

// fixture is a leading replica without listeners, whose log records commands and can fail.
type fixture struct {
	*replica
	config   *Config
	barrier  error                    // what Barrier returns
	refuse   func(core.Command) error // nil: the log takes every command
	proposed []core.Command           // by the server
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{replica: unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)}
	f.config, f.server.replica, f.server.self = &f.server.config, f, 990
	f.config.Replica, f.config.Forecast = auditingReplica{f}, foreseen(nil)
	leader := f.config.Leader
	f.config.Leader = func() Leader { // a channel from outside would stop the clock of a synctest bubble
		return with(leader(), func(l *Leader) { l.Changed = nil })
	}
	for name, uid := range map[string]uint32{"root": 0, "rowel": 990, "alice": ownerUID, "bob": otherUID} {
		f.server.fakeNames().add(name, uid)
	}
	f.must(core.ReplaceSpec{
		By:   "root",
		Spec: core.ClusterSpec{Accounts: []core.Account{{Name: "physics", Coordinators: []string{"carol"}}}},
	})
	t.Cleanup(f.server.peers.Close)
	return f
}

func (f *fixture) Barrier(context.Context) error { return f.barrier }

func (f *fixture) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	if f.refuse != nil {
		if err := f.refuse(command); err != nil {
			return nil, err
		}
	}
	f.proposed = append(f.proposed, command)
	return f.replica.Propose(ctx, command)
}

// refusing makes a log refuse the commands of one type.
func refusing[C core.Command](command core.Command) error {
	if _, is := command.(C); is {
		return errInjected
	}
	return nil
}

func (f *fixture) view() *state.View { return f.store.View() }

func (f *fixture) job(id core.JobID) *core.Job { return f.view().Job(id) }

// withCA gives the controller credentials and the CA's key.
func (f *fixture) withCA() *site {
	s := newSite(f.t)
	f.config.Credentials = s.credentials("ctl-1")
	f.config.Authority = func() (*pki.Authority, error) { return s.authority, nil }
	return s
}

func (f *fixture) showOthers(how string) {
	f.respecify(func(s *core.ClusterSpec) { s.Rights.OthersJobs = how })
}

// loseLeader makes the replica a follower that knows no leader.
func (f *fixture) loseLeader() { f.leads.Store(false) }

// followFake makes the replica a follower of a leader that a handler plays.
func (f *fixture) followFake(handler http.Handler) (address string) {
	leader := httptest.NewUnstartedServer(handler)
	leader.Config.Protocols = new(http.Protocols)
	leader.Config.Protocols.SetHTTP1(true)
	leader.Config.Protocols.SetUnencryptedHTTP2(true)
	leader.Start()
	f.t.Cleanup(leader.Close)
	f.t.Cleanup(f.server.peers.Close)
	f.follows("ctl-2", leader.Listener.Addr().String())
	return leader.Listener.Addr().String()
}

// deadAddress is that of a socket that does not exist.
func deadAddress(t *testing.T) string { return "unix:" + t.TempDir() + "/none" }

type jobChange = func(*core.JobSpec)

func ofBob(s *core.JobSpec) { s.User, s.UID, s.GID = "bob", otherUID, otherUID }

func asArray(s *core.JobSpec) { s.Array, _ = core.ParseArray("4-6") }

func withTerms(terms core.Terms) jobChange { return func(s *core.JobSpec) { s.Terms = new(terms) } }

// jobWith returns a job of alice's in the account physics.
func jobWith(changes ...jobChange) core.Submission {
	job := sleepJob(ownerUID)
	job.Spec.GID, job.Spec.Account = ownerUID, "physics"
	for _, change := range changes {
		change(&job.Spec)
	}
	return job
}

func (f *fixture) queue(jobs ...core.Submission) core.JobID {
	f.t.Helper()
	return f.must(core.SubmitJobs{RequestKey: apiclient.NewRequestKey(), Jobs: jobs}).(core.Submitted).Jobs[0]
}

func (f *fixture) pending(changes ...jobChange) core.JobID { return f.queue(jobWith(changes...)) }

func (f *fixture) running(changes ...jobChange) core.JobID { return f.run(jobWith(changes...)) }

func (f *fixture) finished(changes ...jobChange) core.JobID {
	id := f.running(changes...)
	f.end(id, 1)
	return id
}

func (f *fixture) register(names ...string) {
	for _, name := range names {
		f.must(core.RegisterNode{Name: name, Capacity: core.Resources{CPUs: 8, MemoryMiB: 1024}, Agent: "a"})
	}
}

func twoComponents(changes ...jobChange) []core.Submission {
	jobs := []core.Submission{jobWith(changes...), jobWith(changes...)}
	core.JoinComponents(jobs)
	return jobs
}

// runningComponents starts a heterogeneous job on n1 and n2, and returns its leader.
func (f *fixture) runningComponents() core.JobID {
	f.register("n1", "n2")
	id := f.queue(twoComponents()...)
	starts := []core.Start{{Job: id, Nodes: []string{"n1"}}, {Job: id + 1, Nodes: []string{"n2"}}}
	if planned := f.must(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: starts}}).(core.Planned); len(planned.Started) != 2 {
		f.t.Fatalf("the components did not start: %v", planned.Refused)
	}
	return id
}

func (f *fixture) install(kind core.PluginKind, name string) core.PluginRef {
	p := core.Plugin{Kind: kind, Name: name, Version: "1.0.0", SHA256: digest([]byte(name)), Size: 1, InstalledBy: "root"}
	f.must(core.BeginUpload{Upload: "u", SHA256: p.SHA256, Packed: 1})
	f.must(core.UploadPiece{Upload: "u", Data: []byte{0}})
	f.must(core.InstallPlugin{Upload: "u", Plugin: p})
	return p.Ref()
}

func (f *fixture) activate(kind core.PluginKind, name string, grants ...string) {
	f.must(core.ActivatePlugin{Plugin: f.install(kind, name), Grants: grants, By: "root"})
}

// pastJob returns a finished job of alice's that only the history has.
func pastJob(id core.JobID, changes ...jobChange) *core.Job {
	return &core.Job{
		ID: id, Spec: new(jobWith(changes...).Spec), State: core.JobCompleted, Attempt: 1,
		SubmittedAt: time.Unix(int64(id), 0).UTC(), EndedAt: time.Unix(int64(id)+1, 0).UTC(),
	}
}

// brokenPast is a history that fails after it has found some jobs.
type brokenPast []*core.Job

func (p brokenPast) Query(context.Context, history.Filter) ([]*core.Job, bool, error) {
	return slices.Clone(p), false, errInjected
}

func (brokenPast) Each(context.Context, history.Filter, func(*core.Job)) error { return errInjected }

func refTo(id core.JobID) *wire.JobRef { return &wire.JobRef{Id: uint64(id)} }

func refsTo(ids ...core.JobID) *wire.JobSelection {
	jobs := &wire.JobSelection{}
	for _, id := range ids {
		jobs.Refs = append(jobs.Refs, refTo(id))
	}
	return jobs
}

func idsOf(jobs []*wire.Job) (ids []core.JobID) {
	for _, job := range jobs {
		ids = append(ids, core.JobID(job.GetId()))
	}
	return ids
}

func outcomeCodes(answer *wire.ControlResponse) (codes []core.Code) {
	for _, outcome := range answer.GetOutcomes() {
		codes = append(codes, core.CodeOf(wire.ToOutcome(outcome)))
	}
	return codes
}

func (id identity) context() context.Context {
	return context.WithValue(context.Background(), callerKey{}, id)
}

func cancelled(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	return ctx
}

// with returns a changed copy.
func with[T any](value T, change func(*T)) T {
	change(&value)
	return value
}

func errOf[T any](_ T, err error) error { return err }

// valueOf is for calls that must succeed.
func valueOf[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func same[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func sameList[T comparable](t *testing.T, what string, got []T, want ...T) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// coded checks the code of an error; the empty code stands for no error.
func coded(t *testing.T, what string, err error, want core.Code) {
	t.Helper()
	if got := core.CodeOf(err); got != want || (err == nil) != (want == "") {
		t.Errorf("%s: got %q (%v), want %q", what, got, err, want)
	}
}

func ofKind(t *testing.T, what string, err error, want core.Kind) {
	t.Helper()
	if got := core.KindOf(err); err == nil || got != want {
		t.Errorf("%s: got %s (%v), want %s", what, got, err, want)
	}
}

// ask calls a handler directly, without the gate.
func ask[Q, A any](id identity, handler func(context.Context, *connect.Request[Q]) (*connect.Response[A], error), q *Q) (*A, error) {
	response, err := handler(id.context(), connect.NewRequest(q))
	if err != nil {
		return nil, err
	}
	return response.Msg, nil
}

// spec returns a copy of the specification that shares no memory with the state.
func (f *fixture) spec() core.ClusterSpec {
	spec, _ := f.view().Spec()
	return valueOf(wire.ToClusterSpec(valueOf(wire.FromClusterSpec(&spec))))
}

func (f *fixture) respecify(change func(*core.ClusterSpec)) {
	f.t.Helper()
	_, seen := f.view().Spec()
	f.must(core.ReplaceSpec{Spec: with(f.spec(), change), Seen: seen, By: "root"})
}
