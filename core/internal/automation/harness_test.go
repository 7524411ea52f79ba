package automation

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/test/testguest"
)

// site is a real state and scheduler with automations, in simulated time.
type site struct {
	t         *testing.T
	now       time.Time
	store     *state.Store
	scheduler *scheduler.Scheduler
	runners   []*Runner
	refuse    error // of the runners' next proposal, after applying it
	cpuTime   map[core.JobID]time.Duration
	gpuUse    map[core.JobID]float64
}

type policy struct{}

func (policy) Name() string                             { return "backfill@1" }
func (policy) Strike(string, error)                     {}
func (policy) Open() bool                               { return false }
func (p policy) Take(string) (scheduler.Policy, func()) { return p, func() {} }
func (policy) Changed() <-chan struct{}                 { return nil }
func (policy) Cycle(_ context.Context, p *abi.Picture) (*abi.Plan, error) {
	return sdk.Run(func(c *sdk.Cycle) { backfill.Schedule(c, backfill.Options{}) }, p), nil
}

func newSite(t *testing.T, nodes int) *site {
	s := &site{t: t, now: time.Date(2026, 3, 30, 12, 0, 0, 0, time.UTC), store: state.New()}
	s.scheduler = scheduler.New(scheduler.Config{}, s.store.View, s, policy{}, policy{}, func() time.Time { return s.now },
		hclog.NewNullLogger())
	for n := range nodes {
		s.boot(fmt.Sprint("n", n))
	}
	return s
}

// boot registers a new agent for a node.
func (s *site) boot(name string) {
	capacity := core.Resources{CPUs: 4, MemoryMiB: 1000, Gres: "gpu:1"}
	s.must(core.RegisterNode{Name: name, Capacity: capacity, Agent: fmt.Sprint("agent-", s.store.View().Index())})
}

func (s *site) Propose(_ context.Context, command core.Command) (core.Result, error) {
	data, err := wire.EncodeCommand(command)
	if err != nil {
		return nil, err
	}
	results, err := s.store.Apply(s.store.View().Index()+1, s.now, [][]byte{data})
	if err != nil {
		s.t.Fatal(err)
	}
	if refused, ok := results[0].(error); ok {
		return nil, refused
	}
	if _, acts := command.(core.ApplyActions); acts {
		err, s.refuse = s.refuse, nil
	}
	return results[0], err
}

func (s *site) must(command core.Command) core.Result {
	s.t.Helper()
	result, err := s.Propose(s.t.Context(), command)
	if err != nil {
		s.t.Fatalf("%T: %v", command, err)
	}
	return result
}

func (s *site) specify(change func(*core.ClusterSpec)) {
	spec, index := s.store.View().Spec()
	change(&spec)
	s.must(core.ReplaceSpec{Spec: spec, Seen: index, By: "root"})
}

// activate installs and activates a plugin without a module.
func (s *site) activate(kind core.PluginKind, name string, grants ...string) core.Activation {
	p := core.Plugin{Name: name, Version: "1.0.0", Kind: kind, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(name))), Size: 1}
	s.must(core.BeginUpload{Upload: name, SHA256: p.SHA256, Packed: 1})
	s.must(core.UploadPiece{Upload: name, Data: []byte{0}})
	s.must(core.InstallPlugin{Upload: name, Plugin: p})
	return s.must(core.ActivatePlugin{Plugin: p.Ref(), Grants: grants, By: "root"}).(core.Activated).Activation
}

// native activates an automation that is a function.
func (s *site) native(name string, inputs, grants []string, react func(*abi.AutomationRequest, *abi.AutomationAnswer)) *Runner {
	r := &Runner{
		Slot: name, Activation: s.activate(core.PluginAutomation, name, grants...), Inputs: inputs, View: s.store.View,
		Proposer: s, Measurements: s,
		React: func(_ context.Context, request *abi.AutomationRequest) (answer abi.AutomationAnswer, _, _ error) {
			react(request, &answer)
			return answer, nil, nil
		},
	}
	s.runners = append(s.runners, r)
	return r
}

// shipped activates a shipped automation. Its instance is renewed for each call, so it can rely only on its state.
func (s *site) shipped(name, config string, extraGrants ...string) {
	s.t.Helper()
	ctx := s.t.Context()
	host, err := plugin.Open(ctx, plugin.Config{CacheDir: testguest.CodeCache(s.t)})
	if err != nil {
		s.t.Fatal(err)
	}
	p, err := host.Load(ctx, name, testguest.Module(s.t, "plugins/automation/"+name), plugin.Limits{Deadline: time.Minute})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = p.Close(context.WithoutCancel(ctx)) })
	grants := slices.Concat(p.Manifest().Grants, extraGrants)
	if err := p.Configure(ctx, plugin.Settings{Config: []byte(config), Grants: grants}); err != nil {
		s.t.Fatal(err)
	}
	s.native(name, p.Manifest().Inputs, grants, func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		p.Renew()
		var fault error
		if *answer, fault, err = p.React(ctx, r); fault != nil || err != nil {
			s.t.Fatal(fault, err)
		}
	})
}

// failover replaces the state by its snapshot, and every runner by a new one.
func (s *site) failover() {
	s.t.Helper()
	var saved bytes.Buffer
	digest := s.store.View().Digest()
	snapshot, _ := s.store.Snapshot()
	if _, err := snapshot.WriteTo(&saved); err != nil {
		s.t.Fatal(err)
	}
	if err := s.store.Restore(&saved); err != nil || s.store.View().Digest() != digest {
		s.t.Fatal("the snapshot does not restore the state:", err)
	}
	for i, r := range s.runners {
		s.runners[i] = &Runner{
			Slot: r.Slot, Activation: r.Activation, Inputs: r.Inputs, React: r.React, View: r.View, Proposer: s, Measurements: s,
		}
	}
}

// pass lets time go by, and then runs automations and the scheduler until nothing changes.
func (s *site) pass(d time.Duration) {
	s.t.Helper()
	s.now = s.now.Add(d)
	for range 1000 {
		index, more := s.store.View().Index(), false
		for _, r := range s.runners {
			again, _ := r.Step(s.t.Context(), s.now)
			more = more || again.Equal(s.now)
		}
		if _, err := s.scheduler.Cycle(s.t.Context()); err != nil {
			s.t.Fatal(err)
		}
		if !more && index == s.store.View().Index() {
			return
		}
	}
	s.t.Fatal("the cluster does not come to rest")
}

func (s *site) submit(nodes uint32, edits ...func(*core.JobSpec)) core.JobID {
	spec := core.JobSpec{Name: "job", User: "ann", Partition: "main", Nodes: nodes, Tasks: nodes, CPUsPerTask: 4, TimeLimit: time.Hour}
	for _, edit := range edits {
		edit(&spec)
	}
	jobs := []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}}
	return s.must(core.SubmitJobs{RequestKey: fmt.Sprint(s.store.View().Index()), Jobs: jobs}).(core.Submitted).Jobs[0]
}

func (s *site) job(id core.JobID) *core.Job { return s.store.View().Job(id) }
func (s *site) node(name string) *core.Node { return s.store.View().Node(name) }

func (s *site) end(id core.JobID, result core.JobState) {
	s.must(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: s.job(id).Attempt, State: result}}})
}

func (s *site) wants(id core.JobID, want core.JobState) {
	s.t.Helper()
	if job := s.job(id); job.State != want {
		s.t.Fatalf("job %d is %s (%s: %s), want %s", id, job.State, job.Reason, job.Message, want)
	}
}

// finishCalls ends all queued commands with a failure or "", and returns them.
func (s *site) finishCalls(failure string) (calls []*core.CommandCall) {
	var command core.FinishCalls
	for call := range s.store.View().CommandCalls() {
		calls, command.Outcomes = append(calls, call), append(command.Outcomes, core.CommandOutcome{ID: call.ID, Error: failure})
	}
	s.must(command)
	return calls
}

// wantCalls is finishCalls with a check of each command and its nodes.
func (s *site) wantCalls(failure string, want ...string) {
	s.t.Helper()
	var got []string
	for _, call := range s.finishCalls(failure) {
		got = append(got, call.Command+" "+call.Nodes)
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("commands %q, want %q", got, want)
	}
}

func (s *site) MeasureJob(job *core.Job) (time.Time, time.Duration, uint64, map[string]float64) {
	if percent, known := s.gpuUse[job.ID]; known {
		return s.now, s.cpuTime[job.ID], 0, map[string]float64{"gpu_utilization": percent}
	}
	return s.now, s.cpuTime[job.ID], 0, nil
}

func (s *site) NodeValues(string) map[string]float64 { return nil }

// once activates the automation "test", which proposes the actions of a queue at its next call.
func (s *site) once(grants []string, actions ...abi.Action) (queue *[]abi.Action) {
	s.native("test", nil, grants, func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		answer.Actions, actions = actions, nil
		answer.Wake(r.Now)
	})
	return &actions
}

func (s *site) cloud(nodes string) {
	s.specify(func(spec *core.ClusterSpec) {
		spec.Nodes = []core.NodeSpec{{Nodes: nodes, Cloud: core.CloudNode{CPUs: 4, MemoryMiB: 1000}}}
	})
}
