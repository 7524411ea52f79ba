package activation

import (
	"errors"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestGateDefersWhileItLoadsAndAppliesOnFailureIfItCannot(t *testing.T) {
	s, module := newSite(t), []byte("not a module")
	gate := core.Plugin{Name: "g", Version: "1.0.0", Kind: core.PluginGate, OnFailure: abi.OnFailureAllow, SHA256: digest(module)}
	s.install(gate, module)
	s.apply(core.ActivatePlugin{Plugin: gate.Ref()})
	loading, done := s.Gates()
	done()
	s.recordFailure(s.store.View().PluginSlot(core.PluginGate, "g"), errors.New("invalid header"))
	failed, done := s.Gates()
	done()
	if len(loading) != 1 || !loading[0].Deny || len(failed) != 1 || failed[0].Deny || failed[0].Edition == loading[0].Edition {
		t.Errorf("loading: %+v, failed: %+v", loading, failed)
	}
}

func TestCheckWithStateCannotRunOnTheLeader(t *testing.T) {
	s, module := newSite(t), testguest.Module(t, "test/testdata/checks/counter")
	check := core.Plugin{Name: "counter", Version: "1.0.0", Kind: core.PluginCheck, SHA256: digest(module)}
	s.install(check, module)
	err := s.Prepare(t.Context(), core.ActivatePlugin{Plugin: check.Ref(), Routine: core.Routine{On: core.CheckOnLeader}})
	if err == nil || !strings.Contains(err.Error(), "cannot run on the leader") {
		t.Errorf("got %v", err)
	}
}
