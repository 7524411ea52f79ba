package plugins

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

// followers records the calls of both interfaces.
type followers struct {
	Automations
	calls []string
}

func (f *followers) FollowAutomation(*core.PluginSlot) { f.calls = append(f.calls, "automation") }
func (f *followers) FollowCheck(*core.PluginSlot)      { f.calls = append(f.calls, "check") }

func TestActivationAndDeactivationReachThePartOfTheKind(t *testing.T) {
	for kind, calls := range map[core.PluginKind][]string{
		core.PluginAutomation: {"automation", "automation"}, core.PluginCheck: {"check", "check"}, core.PluginAdmission: nil,
	} {
		f, plugin := new(followers), &core.Plugin{Name: "site", Version: "1.0.0", Kind: kind}
		r := Registry{dbtest.Begin(), f, f}
		db.Plugins.Put(r.Txn, plugin)
		_, err := r.Activate(core.ActivatePlugin{Plugin: plugin.Ref()})
		dbtest.Want(t, "activation", core.CodeOf(err), "")
		dbtest.Want(t, "deactivation", core.CodeOf(r.Deactivate(core.DeactivatePlugin{Name: "site"})), "")
		dbtest.Want(t, string(kind), f.calls, calls)
	}
}

func TestExtraGrantsFollowTheFeatureLevel(t *testing.T) {
	r, c := Registry{Tx: dbtest.Begin()}, core.ActivatePlugin{Grants: []string{"read:/etc"}}
	for level, code := range map[uint32]core.Code{feature.ExtraGrants - 1: "extra_grant_unsupported", feature.ExtraGrants: ""} {
		r.SetLevel(level)
		dbtest.Want(t, "refusal", core.CodeOf(r.validateActivation(&c, &core.Plugin{Kind: core.PluginCheck}, r.Rules)), code)
	}
}
