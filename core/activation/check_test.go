package activation

import (
	"errors"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// moody installs a check that says unfit, with the kernel's release for a reason.
func (s *site) moody(grants ...string) core.PluginRef {
	s.t.Helper()
	ref := core.PluginRef{Name: "moody", Version: "1.0.0"}
	s.install(core.Plugin{
		Name: ref.Name, Version: ref.Version, Kind: core.PluginCheck, OnFailure: abi.OnFailureDrain, SHA256: digest(moodyModule(s.t)), Grants: grants,
	}, moodyModule(s.t))
	return ref
}

func TestCheckForAgentsIsTriedHereAndRunsThere(t *testing.T) {
	s := newSite(t)
	active := s.activate(core.ActivatePlugin{Plugin: s.moody()})
	s.reconcile()
	if _, asked := s.Examine(t.Context(), &active, "n1", []byte(`{}`)); asked {
		t.Error("a check that runs on agents is asked by a controller")
	}
	err := s.Prepare(t.Context(), core.ActivatePlugin{Plugin: active.PluginRef, Config: `{"depth":1}`})
	if core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), "takes no configuration") {
		t.Errorf("a configuration that it does not take gives %v", err)
	}
}

func TestCheckOnTheLeaderIsAskedAboutTheFactsOfNodes(t *testing.T) {
	s := newSite(t)
	active := s.activate(core.ActivatePlugin{Plugin: s.moody(), Routine: core.Routine{On: core.CheckOnLeader}})
	s.reconcile()
	for facts, want := range map[string]core.CheckReport{
		`{"kernel":"6.1"}`:  {Verdict: core.VerdictUnfit, Reason: "n1 runs 6.1"},
		`{"kernel":"fit"}`:  {Verdict: core.VerdictFit},
		`{"kernel":"trap"}`: {Verdict: core.VerdictUnfit, Reason: "the check itself failed"},
		`{"kernel":`:        {},
	} {
		got, asked := s.Examine(t.Context(), &active, "n1", []byte(facts))
		if !asked || got.Verdict != want.Verdict || !strings.HasPrefix(got.Reason, want.Reason) || got.Index != active.Index {
			t.Errorf("about %s it says %+v, %v", facts, got, asked)
		}
	}
	if standing := s.standing("moody"); standing.State != StandingActive || standing.Strikes != 1 {
		t.Errorf("it is %+v", standing)
	}
}

func TestCheckThatCannotLoadOnTheLeaderReportsTheFault(t *testing.T) {
	s := newSite(t)
	active := s.activate(core.ActivatePlugin{Plugin: s.moody(), Routine: core.Routine{On: core.CheckOnLeader}})
	s.recordFailure(s.config.View().PluginSlot(core.PluginCheck, "moody"), errors.New("out of memory"))
	got, asked := s.Examine(t.Context(), &active, "n1", []byte(`{}`))
	if !asked || got.Fault != "out of memory" || got.Verdict != "" {
		t.Errorf("got %+v, %v", got, asked)
	}
}
