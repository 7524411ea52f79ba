package shadow

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// fakeRoom has a policy at work by some activation, or none.
type fakeRoom struct {
	mu      sync.Mutex
	policy  *plugin.Plugin
	index   uint64
	changed chan struct{}
}

func (r *fakeRoom) Shadow() (*plugin.Plugin, core.Activation, func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.policy, core.Activation{PluginRef: core.PluginRef{Name: "backfill", Version: "1"}, Index: r.index}, func() {}
}

func (r *fakeRoom) Changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

func (r *fakeRoom) Data(*plugin.Plugin) *abi.Data { return abi.NewData(abi.State{}) }

func (r *fakeRoom) replace(policy *plugin.Plugin, index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.policy, r.index = policy, index
	close(r.changed)
	r.changed = make(chan struct{})
}

func eventually(t *testing.T, what string, is func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testenv.Patience); !is(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("in vain: %s", what)
		}
	}
}

func TestShadowIsAskedWhenItHasTimeAndNeverInTheWay(t *testing.T) {
	host, err := plugin.Open(t.Context(), plugin.Config{CacheDir: testguest.CodeCache(t)})
	if err != nil {
		t.Fatal(err)
	}
	policy, err := host.Load(t.Context(), "backfill.wasm", plugin.Embedded(), plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer policy.Close(context.Background())
	room := &fakeRoom{changed: make(chan struct{})}
	s := New(room)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	picture, plan := cycle(0, 1, 2), starts(0, 1)
	s.Show(picture, plan, time.Millisecond, 1)
	if got := s.Report(); got != (Report{}) {
		t.Errorf("without a policy to try it reports %+v", got)
	}
	room.replace(policy, 7)
	eventually(t, "a policy is tried", s.Works)
	const shown = 50
	for range shown { // much faster than the policy answers
		s.Show(picture, plan, time.Millisecond, 1)
	}
	eventually(t, "every cycle is compared or skipped", func() bool { r := s.Report(); return r.Cycles > 0 && r.Cycles+r.Skipped == shown })
	if r := s.Report(); r.SameJobs != r.Cycles || r.Skipped == 0 || r.Faults != 0 || r.Shadow.Fuel == 0 || r.Policy.Name != "backfill" {
		t.Errorf("it reports %+v", r)
	}
	room.replace(policy, 8)
	eventually(t, "another activation begins anew", func() bool { return s.Report().Skipped == 0 })
	room.replace(nil, 0)
	eventually(t, "the trial is over", func() bool { return !s.Works() })
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestShadowWithoutComponentsIsComparedOnTheOtherJobs(t *testing.T) {
	testenv.Slow(t)
	host, err := plugin.Open(t.Context(), plugin.Config{CacheDir: testguest.CodeCache(t)})
	if err != nil {
		t.Fatal(err)
	}
	policy, err := host.Load(t.Context(), "mode.wasm", testguest.Module(t, "test/testdata/policies/mode"), plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer policy.Close(context.Background())
	picture := sdktest.New().Nodes(2, 4, 0).Queue(sdktest.Job{ID: 1, Leader: 1}, sdktest.Job{ID: 2, Leader: 1}, sdktest.Job{ID: 3}).Picture()
	s := New(&fakeRoom{})
	s.begin(policy, core.Activation{Index: 1})
	s.stand(true)
	s.Show(picture, sdk.Policy{Inputs: []string{abi.InputComponents}}.Run(picture), time.Millisecond, 1)
	s.ask(t.Context(), policy, <-s.shown)
	if r := s.Report(); r.Faults != 0 || r.SameJobs != 1 || r.Same != 1 || r.Later != 0 {
		t.Errorf("it reports %+v", r)
	}
}

func TestOneJobDoesNotEndAShadowsTrial(t *testing.T) {
	testenv.Slow(t)
	host, err := plugin.Open(t.Context(), plugin.Config{CacheDir: testguest.CodeCache(t)})
	if err != nil {
		t.Fatal(err)
	}
	policy, err := host.Load(t.Context(), "mode.wasm", testguest.Module(t, "test/testdata/policies/mode"), plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer policy.Close(context.Background())
	picture := sdktest.New().Nodes(2, 4, 0).Run(sdktest.Job{ID: 1}, 0).Queue(sdktest.Job{ID: 2, User: "eve"}).Picture()
	for config, isBroken := range map[string]bool{`{"poison":"eve"}`: false, `{"trap":true}`: true} {
		if err := policy.Configure(t.Context(), plugin.Settings{Config: []byte(config)}); err != nil {
			t.Fatal(err)
		}
		policy.Reset()
		s := New(&fakeRoom{})
		s.begin(policy, core.Activation{Index: 1})
		for range 3 {
			s.stand(true)
			s.Show(picture, sdk.Policy{}.Run(picture), time.Millisecond, 1)
			s.ask(t.Context(), policy, <-s.shown)
		}
		if faults := s.Report().Faults; faults != 3 || policy.Open() != isBroken {
			t.Errorf("%s: %d faults, and the circuit breaker is open: %v", config, faults, policy.Open())
		}
	}
}
