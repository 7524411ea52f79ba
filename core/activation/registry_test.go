package activation

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestPreparedPolicyDecidesWithTheEntryThatActivatesIt(t *testing.T) {
	s := newSite(t)
	s.wantDecided("standby")
	if err := s.Prepare(t.Context(), note("a")); err != nil {
		t.Fatal(err)
	}
	s.wantDecided("standby")
	s.apply(note("a"))
	s.wantDecided(`{"note":"a"}`)
	if got := s.standing(""); got.State != StandingActive || got.PluginRef != mode || got.SHA256 != digest(modeModule(t)) {
		t.Errorf("it stands as %+v", got)
	}
}

func TestEveryControllerSeatsWhatTheStateWants(t *testing.T) {
	s := newSite(t)
	s.apply(note("a")) // on another controller, which leads
	s.wantDecided("standby")
	if got := s.standing("").State; got != StandingStarting {
		t.Errorf("before it is prepared it stands as %s", got)
	}
	s.run()
	s.until("the policy decides", func() bool { return s.decided() == `{"note":"a"}` })
}

func TestPluginThatFailsItsTrialIsNotPrepared(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t)
	for name, test := range map[string]struct {
		command core.ActivatePlugin
		kind    core.Kind
		says    string
	}{
		"not installed":         {core.ActivatePlugin{Plugin: core.PluginRef{Name: "none", Version: "1.0.0"}}, core.NotFound, "not installed"},
		"against the schema":    {core.ActivatePlugin{Plugin: mode, Config: `{"trap":1}`}, core.Invalid, "schema"},
		"no JSON":               {core.ActivatePlugin{Plugin: mode, Config: `{`}, core.Invalid, "not JSON"},
		"refuses configuration": {core.ActivatePlugin{Plugin: mode, Config: `{"refuse":"not on a Monday"}`}, core.Invalid, "not on a Monday"},
		"traps":                 {core.ActivatePlugin{Plugin: mode, Config: `{"trap":true}`}, core.Conflict, "told to"},
		"unknown grant":         {core.ActivatePlugin{Plugin: mode, Grants: []string{"all"}}, core.Invalid, "grant"},
		"unknown partition":     {core.ActivatePlugin{Plugin: mode, Partition: "gpu"}, core.Invalid, "partition"},
	} {
		err := s.Prepare(t.Context(), test.command)
		if core.KindOf(err) != test.kind || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: got %v, want %v that says %q", name, err, test.kind, test.says)
		}
	}
	if len(s.spares) != 0 {
		t.Errorf("%d guests are kept that do not work", len(s.spares))
	}
}

func TestPluginThatDoesNotWorkNeverReplacesOneThatDoes(t *testing.T) {
	s := newSite(t)
	s.run()
	s.activate(note("good"))
	s.wantDecided(`{"note":"good"}`)
	bad := s.apply(core.ActivatePlugin{Plugin: mode, Config: `{"refuse":"told to"}`}).(core.Activated).Activation // it worked where it was prepared
	s.until("the plugin failed", func() bool { return s.standing("").State == StandingFailed })
	s.wantDecided(`{"note":"good"}`)
	if got := s.standing(""); got.Index != bad.Index || !strings.Contains(got.Fault, "told to") {
		t.Errorf("it stands as %+v", got)
	}
	s.apply(core.RollbackPlugin{Name: mode.Name})
	s.wantDecided(`{"note":"good"}`)
	if got := s.standing("").State; got != StandingActive {
		t.Errorf("after the rollback it stands as %s", got)
	}
}

func TestActivePolicyIsNotRehearsedWhenItLoads(t *testing.T) {
	s := newSite(t)
	s.config.Rehearse = func(context.Context, *plugin.Plugin) ([]string, error) {
		return nil, core.Errorf(core.Conflict, "a job in the queue makes it fail")
	}
	s.apply(note("a")) // before a restart, or on another controller
	s.run()
	s.Settle(t.Context())
	s.wantDecided(`{"note":"a"}`)
}

func TestRevisionRunsUnderItsOwnVersion(t *testing.T) {
	s := newSite(t)
	revision := core.PluginRef{Name: mode.Name, Version: mode.Version + "+da00fbb8"}
	module := modeModule(t)
	s.install(core.Plugin{Name: mode.Name, Version: revision.Version, Kind: core.PluginPolicy, SHA256: digest(module)}, module)
	for _, ref := range []core.PluginRef{mode, revision} {
		s.activate(core.ActivatePlugin{Plugin: ref})
		policy, done := s.Take(core.DefaultPartition)
		done()
		if got := policy.Manifest().Version; got != ref.Version {
			t.Errorf("%s runs as version %s", ref, got)
		}
	}
}

func TestOtherBytesThanInstalledAreNotRun(t *testing.T) {
	s := newSite(t)
	s.install(core.Plugin{Name: "swapped", Version: "1.0.0", Kind: core.PluginPolicy, SHA256: strings.Repeat("0", 64)}, modeModule(t))
	err := s.Prepare(t.Context(), core.ActivatePlugin{Plugin: core.PluginRef{Name: "swapped", Version: "1.0.0"}})
	if core.KindOf(err) != core.Internal || !strings.Contains(err.Error(), "checksum mismatch") {
		t.Errorf("got %v", err)
	}
}

func TestPlacesAreFilledInOrder(t *testing.T) {
	s := newSite(t)
	s.activate(note("cluster"))
	partition := note("partition")
	partition.Partition = core.DefaultPartition
	s.activate(partition)
	s.wantDecided(`{"note":"partition"}`)
	if got := s.standing("").State; got != StandingStandby {
		t.Errorf("the cluster's policy stands as %s", got)
	}
	s.apply(core.DeactivatePlugin{Name: mode.Name, Partition: core.DefaultPartition})
	s.wantDecided(`{"note":"cluster"}`)
	s.apply(core.DeactivatePlugin{Name: mode.Name})
	s.wantDecided("standby")
	if got := s.Standings(); len(got) != 1 || got[0].State != StandingActive || got[0].Index != 0 {
		t.Errorf("with nothing active the standings are %+v", got)
	}
}

func TestRollbackNeedsNoLoading(t *testing.T) {
	s := newSite(t)
	s.activate(note("a"))
	s.wantDecided(`{"note":"a"}`)
	first := s.Deciding()
	s.activate(note("b"))
	s.wantDecided(`{"note":"b"}`)
	s.activate(note("a"))
	s.wantDecided(`{"note":"a"}`)
	if s.Deciding() != first {
		t.Error("the guest that was at work before was loaded again")
	}
}

func TestPolicyThatWasTakenStaysOpenUntilItIsGivenBack(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t)
	s.activate(note("a"))
	taken, done := s.Take(core.DefaultPartition)
	for _, text := range []string{"b", "c", "d", "e"} { // more than are kept
		s.activate(note(text))
		s.wantDecided(`{"note":"` + text + `"}`)
	}
	picture := sdktest.New().Nodes(1, 4, 1000).Picture()
	if _, err := taken.Cycle(t.Context(), picture); err != nil {
		t.Errorf("a policy in the middle of a cycle was closed: %v", err)
	}
	done()
	if _, err := taken.Cycle(t.Context(), picture); !errors.Is(err, plugin.ErrClosed) {
		t.Errorf("after it was given back it answers %v, want closed", err)
	}
}

func TestResetClosesCircuits(t *testing.T) {
	s := newSite(t)
	s.activate(note("a"))
	s.wantDecided(`{"note":"a"}`)
	decides := s.Deciding()
	for range 2 {
		decides.Strike("lie", errors.New("test"))
		s.standby.Strike("lie", errors.New("test"))
	}
	if got := s.standing(""); got.State != StandingOpen || got.Strikes != 2 {
		t.Fatalf("after two strikes it stands as %+v", got)
	}
	s.apply(core.ResetPlugin{Name: mode.Name})
	s.wantDecided(`{"note":"a"}`)
	if decides.Open() {
		t.Error("the circuit is still open")
	}
	s.apply(core.ResetPlugin{Name: "backfill", Fallback: true})
	s.wantDecided(`{"note":"a"}`)
	if s.standby.Open() {
		t.Error("the circuit of the policy outside the state is still open")
	}
}

func TestNewActivationHasACircuitOfItsOwn(t *testing.T) {
	s := newSite(t)
	s.activate(note("a"))
	s.wantDecided(`{"note":"a"}`)
	for range 2 {
		s.Deciding().Strike("lie", errors.New("test"))
	}
	s.activate(note("b"))
	s.wantDecided(`{"note":"b"}`)
	s.activate(note("a"))
	s.wantDecided(`{"note":"a"}`)
	if s.Deciding().Open() {
		t.Error("the circuit of an earlier activation is open in a later one")
	}
}

func TestResetTriesAgainWhatDidNotStart(t *testing.T) {
	s := newSite(t)
	s.run()
	s.apply(core.ActivatePlugin{Plugin: mode, Config: `{"refuse":"told to"}`})
	s.until("the plugin failed", func() bool { return s.standing("").State == StandingFailed })
	first := s.standing("").FaultAt
	s.apply(core.ResetPlugin{Name: mode.Name})
	s.until("it was tried again", func() bool {
		again := s.standing("")
		return again.State == StandingFailed && again.FaultAt.After(first)
	})
}

func TestSettleWaitsForWhatTheStateWants(t *testing.T) {
	s := newSite(t)
	s.Settle(t.Context()) // nothing is wanted
	s.apply(note("a"))
	s.run()
	s.Settle(t.Context())
	s.wantDecided(`{"note":"a"}`)
	s.apply(core.ActivatePlugin{Plugin: mode, Config: `{"refuse":"told to"}`})
	s.Settle(t.Context())
	if got := s.standing("").State; got != StandingFailed {
		t.Errorf("after settling it stands as %s", got)
	}
	short, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	s.Settle(short)
}

func TestRestoredStateTakesItsOwnPolicies(t *testing.T) {
	s := newSite(t)
	s.activate(note("late"))
	s.wantDecided(`{"note":"late"}`)
	before := s.store
	s.store = state.New() // a state is restored that has no plugins
	s.wantDecided("standby")
	s.store = state.New() // and one that has another activation under the same index
	s.install(core.Plugin{Name: mode.Name, Version: mode.Version, Kind: core.PluginPolicy, SHA256: digest(modeModule(t))}, modeModule(t))
	s.activate(note("early"))
	if got, was := s.store.View().Index(), before.View().Index(); got != was {
		t.Fatalf("the states are at %d and %d, want the same", got, was)
	}
	s.wantDecided(`{"note":"early"}`)
	s.store = before
	if err := s.Prepare(t.Context(), note("late")); err != nil {
		t.Fatal(err)
	}
	s.wantDecided(`{"note":"late"}`)
}

func TestReplacedStandbyDecidesFromTheNextCall(t *testing.T) {
	s := newSite(t)
	next, err := s.config.Host.Load(t.Context(), "backfill", plugin.Embedded(), plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer next.Close(t.Context())
	changed := s.Changed()
	go s.ReplaceStandby(s.standby, next)
	if !s.StandsBy("backfill") {
		t.Error("there is no standby policy during the replacement")
	}
	<-changed
	taken, done := s.Take(core.DefaultPartition)
	defer done()
	if taken != next {
		t.Error("the old policy still decides")
	}
}
