package state

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// plugin returns one of a kind.
func plugin(kind core.PluginKind, name, version string) core.Plugin {
	return core.Plugin{
		Name: name, Version: version, Kind: kind, Description: "for tests", Grants: []string{"proc", "sys"},
		SHA256: fmt.Sprintf("%x%s", name+version, strings.Repeat("0", 64))[:64], Size: 100, InstalledBy: "ann",
	}
}

func strict(version string) core.Plugin { return plugin(core.PluginPolicy, "strict", version) }

func strictRef(version string) core.PluginRef {
	return core.PluginRef{Name: "strict", Version: version}
}

// install uploads a plugin with some bytes.
func (r *replica) install(p core.Plugin, upload string) core.Installed {
	r.t.Helper()
	bytes := []byte("the module of " + p.Ref().String())
	r.accepted(core.BeginUpload{Upload: upload, SHA256: p.SHA256, Packed: uint64(len(bytes))})
	r.accepted(core.UploadPiece{Upload: upload, Data: bytes[:5]})
	r.accepted(core.UploadPiece{Upload: upload, Offset: 5, Data: bytes[5:]})
	return one[core.Installed](r, core.InstallPlugin{Upload: upload, Plugin: p})
}

func (r *replica) activate(c core.ActivatePlugin) core.Activation {
	r.t.Helper()
	return one[core.Activated](r, c).Activation
}

// order returns what is active of a kind, in order.
func (r *replica) order(kind core.PluginKind) []string {
	var names []string
	for _, slot := range r.View().PluginSlots(kind) {
		if slot.Active != nil {
			names = append(names, fmt.Sprint(slot.Active.PluginRef, " ", slot.Position))
		}
	}
	return names
}

func TestInstallKeepsTheBytesThatCame(t *testing.T) {
	r := newReplica(t)
	want(t, "installed", r.install(strict("1.0.0"), "u1"), core.Installed{})
	p := r.View().Plugin(core.PluginRef{Name: "strict", Version: "1.0.0"})
	want(t, "at", p.InstalledAt, r.now)
	want(t, "module", string(r.View().PackedModule(p.SHA256)), "the module of strict@1.0.0")
}

func TestInstallOfTheSameBytesAgainChangesNothing(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	before := snapshotRecords(t, r.Store)
	want(t, "repeat", one[core.Installed](r, core.InstallPlugin{Upload: "u1", Plugin: strict("1.0.0")}), core.Installed{Duplicate: true})
	want(t, "again", r.install(strict("1.0.0"), "u2"), core.Installed{Duplicate: true})
	want(t, "records", snapshotRecords(t, r.Store), before)
}

func TestInstallOfTheSameBytesAddsASignature(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	signed := strict("1.0.0")
	signed.Signature, signed.Description = "signed", "says something else"
	want(t, "again", one[core.Installed](r, core.InstallPlugin{Plugin: signed}), core.Installed{Duplicate: true})
	kept := r.View().Plugin(signed.Ref())
	want(t, "signature", kept.Signature, "signed")
	want(t, "description", kept.Description, strict("1.0.0").Description)
	before := snapshotRecords(t, r.Store)
	one[core.Installed](r, core.InstallPlugin{Plugin: strict("1.0.0")}) // without one
	want(t, "records", snapshotRecords(t, r.Store), before)
}

func TestInstallRefusesOtherBytesUnderTheSameVersion(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	other := strict("1.0.0")
	other.SHA256 = strings.Repeat("f", 64)
	r.refused(core.Conflict, core.InstallPlugin{Plugin: other})
}

func TestInstallRefusesAnUploadThatIsNotWhole(t *testing.T) {
	r := newReplica(t)
	p := strict("1.0.0")
	r.accepted(core.BeginUpload{Upload: "u", SHA256: p.SHA256, Packed: 9})
	r.accepted(core.UploadPiece{Upload: "u", Data: []byte("half")})
	r.refused(core.Conflict, core.InstallPlugin{Upload: "u", Plugin: p})
	r.refused(core.NotFound, core.InstallPlugin{Upload: "v", Plugin: p})
	p.SHA256 = strings.Repeat("f", 64)
	r.refused(core.Invalid, core.InstallPlugin{Upload: "u", Plugin: p})
}

func TestPiecesComeInOrderAndRepeatsAreHarmless(t *testing.T) {
	r := newReplica(t)
	r.refused(core.NotFound, core.UploadPiece{Upload: "u", Data: []byte("x")})
	r.accepted(core.BeginUpload{Upload: "u", SHA256: "ab", Packed: 6})
	r.accepted(core.BeginUpload{Upload: "u", SHA256: "ab", Packed: 6})
	r.refused(core.Conflict, core.BeginUpload{Upload: "u", SHA256: "cd", Packed: 6})
	r.accepted(core.UploadPiece{Upload: "u", Data: []byte("abc")})
	before := snapshotRecords(t, r.Store)
	r.accepted(core.UploadPiece{Upload: "u", Data: []byte("abc")})
	want(t, "records", snapshotRecords(t, r.Store), before)
	r.refused(core.Conflict, core.UploadPiece{Upload: "u", Offset: 4, Data: []byte("e")})
	r.refused(core.Invalid, core.UploadPiece{Upload: "u", Offset: 3, Data: []byte("defg")})
	r.refused(core.Invalid, core.UploadPiece{Upload: "u", Offset: 3, Data: make([]byte, core.MaxPieceBytes+1)})
}

func TestUploadsAreFewAndBounded(t *testing.T) {
	r := newReplica(t)
	r.refused(core.Exhausted, core.BeginUpload{Upload: "big", Packed: 2*core.MaxPluginBytes + 1})
	for i := range core.MaxUploads {
		r.accepted(core.BeginUpload{Upload: fmt.Sprint(i), SHA256: "ab", Packed: 1})
	}
	r.refused(core.Exhausted, core.BeginUpload{Upload: "more", SHA256: "ab", Packed: 1})
}

func TestAbandonedUploadsAreForgotten(t *testing.T) {
	r := newReplica(t)
	r.accepted(core.BeginUpload{Upload: "u", SHA256: "ab", Packed: 9})
	r.accepted(core.UploadPiece{Upload: "u", Data: []byte("half")})
	want(t, "expired", r.View().UploadExpired(r.now.Add(core.UploadLife)), false)
	r.now = r.now.Add(core.UploadLife + time.Second)
	want(t, "expired", r.View().UploadExpired(r.now), true)
	one[core.Forgotten](r, core.Forget{})
	want(t, "records", snapshotRecords(t, r.Store), nil)
}

func TestActivateRefusesWhatDoesNotFit(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	r.install(plugin(core.PluginAdmission, "limits", "1.0.0"), "u2")
	policy, admission := core.PluginRef{Name: "strict", Version: "1.0.0"}, core.PluginRef{Name: "limits", Version: "1.0.0"}
	r.refused(core.NotFound, core.ActivatePlugin{Plugin: core.PluginRef{Name: "strict", Version: "2.0.0"}})
	r.refused(core.Invalid, core.ActivatePlugin{Plugin: policy, Partition: "elsewhere"})
	r.refused(core.Invalid, core.ActivatePlugin{Plugin: policy, Position: 1})
	r.refused(core.Invalid, core.ActivatePlugin{Plugin: policy, Grants: []string{"everything"}})
	r.refused(core.Invalid, core.ActivatePlugin{Plugin: admission, Partition: core.DefaultPartition})
	r.refused(core.Invalid, core.ActivatePlugin{Plugin: admission, OnFailure: "drain"})
	r.Reach(feature.PluginSafety - 1)
	if err := r.refused(core.Invalid, core.ActivatePlugin{Plugin: admission, Partition: core.ShadowSlot}); !strings.Contains(err.Error(), "only a policy can run in shadow mode") {
		t.Errorf("who tries an admission rule beside the policy is told %q", err)
	}
	r.refused(core.Exhausted, core.ActivatePlugin{Plugin: policy, Config: strings.Repeat("x", core.MaxPluginConfigBytes+1)})
}

func TestActivateAgainChangesNothing(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	c := core.ActivatePlugin{Plugin: strictRef("1.0.0"), Config: "{}", By: "ann"}
	first := r.activate(c)
	before := snapshotRecords(t, r.Store)
	again := one[core.Activated](r, c)
	want(t, "again", again, core.Activated{Activation: first, Unchanged: true})
	want(t, "records", snapshotRecords(t, r.Store), before)
	c.Config = `{"a":1}`
	if other := r.activate(c); other.Index == first.Index {
		t.Error("another configuration is no new activation")
	}
}

func TestRollbackGoesBackStepByStep(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	r.install(strict("1.1.0"), "u2")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), Config: "{}", By: "ann"})
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.1.0"), By: "ann"})
	back := core.RollbackPlugin{Name: "strict", By: "bob"}
	got := one[core.Activated](r, back).Activation
	want(t, "back", got, core.Activation{
		PluginRef: strictRef("1.0.0"), SHA256: strict("1.0.0").SHA256, Config: "{}", By: "bob", At: r.now, Index: r.index,
	})
	want(t, "further back", one[core.Activated](r, back), core.Activated{})
	r.refused(core.NotFound, back)
}

func TestRollbackBringsBackWhatWasDeactivated(t *testing.T) {
	r := newReplica(t)
	r.install(plugin(core.PluginAdmission, "limits", "1.0.0"), "u1")
	r.refused(core.NotFound, core.DeactivatePlugin{Name: "limits"})
	r.activate(core.ActivatePlugin{Plugin: core.PluginRef{Name: "limits", Version: "1.0.0"}})
	r.accepted(core.DeactivatePlugin{Name: "limits", By: "ann"})
	want(t, "active", r.order(core.PluginAdmission), nil)
	one[core.Activated](r, core.RollbackPlugin{Name: "limits"})
	want(t, "active", r.order(core.PluginAdmission), []string{"limits@1.0.0 1"})
}

func TestPartitionsHavePoliciesOfTheirOwn(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	r.install(strict("1.1.0"), "u2")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0")})
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.1.0"), Partition: core.DefaultPartition})
	want(t, "policies", r.order(core.PluginPolicy), []string{"strict@1.0.0 0", "strict@1.1.0 0"})
	r.accepted(core.DeactivatePlugin{Name: "strict", Partition: core.DefaultPartition})
	want(t, "policies", r.order(core.PluginPolicy), []string{"strict@1.0.0 0"})
	err := r.refused(core.NotFound, core.DeactivatePlugin{Name: "strict", Partition: core.DefaultPartition})
	if !strings.Contains(err.Error(), "but as policy of the cluster: select it with --partition") {
		t.Errorf("who names the wrong place is told %q", err)
	}
}

func TestAdmissionsKeepTheOrderTheyAreGiven(t *testing.T) {
	r := newReplica(t)
	for _, name := range []string{"a", "b", "c"} {
		for _, version := range []string{"1.0.0", "2.0.0"} {
			r.install(plugin(core.PluginAdmission, name, version), name+version)
		}
	}
	activate := func(name, version string, position uint32) {
		r.activate(core.ActivatePlugin{Plugin: core.PluginRef{Name: name, Version: version}, Position: position})
	}
	activate("c", "1.0.0", 0)
	activate("a", "1.0.0", 0)
	activate("b", "1.0.0", 1)
	want(t, "order", r.order(core.PluginAdmission), []string{"b@1.0.0 1", "c@1.0.0 2", "a@1.0.0 3"})
	activate("c", "2.0.0", 0) // another version takes the same place
	want(t, "order", r.order(core.PluginAdmission), []string{"b@1.0.0 1", "c@2.0.0 2", "a@1.0.0 3"})
	activate("b", "1.0.0", 9)
	want(t, "order", r.order(core.PluginAdmission), []string{"c@2.0.0 1", "a@1.0.0 2", "b@1.0.0 3"})
	r.accepted(core.DeactivatePlugin{Name: "a"})
	want(t, "order", r.order(core.PluginAdmission), []string{"c@2.0.0 1", "b@1.0.0 2"})
	activate("a", "1.0.0", 0)
	want(t, "order", r.order(core.PluginAdmission), []string{"c@2.0.0 1", "b@1.0.0 2", "a@1.0.0 3"})
}

func TestRemoveRefusesWhatIsActive(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	r.install(strict("1.1.0"), "u2")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0")})
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.1.0")})
	err := r.refused(core.Conflict, core.RemovePlugin{Plugin: strictRef("1.1.0")})
	if !strings.Contains(err.Error(), "policy of the cluster") {
		t.Errorf("does not say where it is active: %v", err)
	}
	r.refused(core.NotFound, core.RemovePlugin{Plugin: strictRef("9.0.0")})
	r.accepted(core.RemovePlugin{Plugin: strictRef("1.0.0"), By: "ann"})
	want(t, "module", r.View().PackedModule(strict("1.0.0").SHA256), nil)
	want(t, "rollback", one[core.Activated](r, core.RollbackPlugin{Name: "strict"}), core.Activated{})
}

func TestResetIsSeenByWhoRunsThePlugin(t *testing.T) {
	r := newReplica(t)
	r.refused(core.NotFound, core.ResetPlugin{Name: "strict"})
	r.install(strict("1.0.0"), "u1")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0")})
	r.accepted(core.ResetPlugin{Name: "strict"})
	want(t, "reset", r.View().PluginSlot(core.PluginPolicy, "").ResetIndex, r.index)
	r.accepted(core.ResetPlugin{Name: "backfill", Fallback: true})
	want(t, "reset of the fallback", r.View().PluginSlot(core.PluginPolicy, "").ResetIndex, r.index)
}

func TestHistoryTellsWhoDidWhat(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), Config: "{}", By: "bob"})
	r.accepted(core.DeactivatePlugin{Name: "strict", By: "cy"})
	var told []string
	for _, e := range r.View().PluginEvents("", 10) {
		told = append(told, fmt.Sprint(e.Number, " ", e.Action, " ", e.PluginRef, " ", e.Config, " ", e.By))
	}
	want(t, "history", told, []string{
		"3 deactivate strict@1.0.0 {} cy", "2 activate strict@1.0.0 {} bob", "1 install strict@1.0.0  ann",
	})
	want(t, "of another", r.View().PluginEvents("other", 10), nil)
}

func TestHistoryForgetsItsOldestEvents(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0")})
	for range core.MaxPluginEvents {
		r.accepted(core.ResetPlugin{Name: "strict"})
	}
	events := r.View().PluginEvents("", 2*core.MaxPluginEvents)
	want(t, "events", len(events), core.MaxPluginEvents)
	want(t, "newest", events[0].Number, core.MaxPluginEvents+2)
}

func TestOnlyFewActivationsCanBeBroughtBack(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u1")
	for i := range core.MaxUndo + 5 {
		r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), Config: fmt.Sprintf(`{"n":%d}`, i)})
	}
	want(t, "before", len(r.View().PluginSlot(core.PluginPolicy, "").Before), core.MaxUndo)
}

func TestModulesSurviveASnapshot(t *testing.T) {
	r := busy(t)
	copied := New()
	if err := copied.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	sha := strict("1.0.0").SHA256
	want(t, "module", copied.View().PackedModule(sha), r.View().PackedModule(sha))
	want(t, "seeded", copied.View().PluginsSeeded(), true)
}

// pluginCommand makes a command about one of few plugins.
func (r *random) pluginCommand() core.Command {
	kinds := map[string]core.PluginKind{"strict": core.PluginPolicy, "limits": core.PluginAdmission, "disk": core.PluginCheck}
	name := pick(r, []string{"strict", "limits", "disk"})
	p := plugin(kinds[name], name, pick(r, []string{"1.0.0", "1.1.0"}))
	upload := pick(r, []string{"u1", "u2"})
	var routine core.Routine
	if p.Kind == core.PluginCheck {
		routine.When = pick(r, []string{"", core.CheckIdle})
		switch node := pick(r, nodeNames); r.IntN(4) {
		case 0:
			verdict := pick(r, []core.Verdict{"", core.VerdictFit, core.VerdictUnfit})
			return core.JudgeNodes{Judgements: []core.Judgement{{Node: node, Check: name, Verdict: verdict, Reason: "full", Release: r.IntN(2) == 0}}}
		case 1:
			return core.ClaimNodes{Check: name, Nodes: []string{node, pick(r, nodeNames)}}
		}
	}
	switch r.IntN(10) {
	case 0:
		return core.BeginUpload{Upload: upload, SHA256: p.SHA256, Packed: uint64(1 + r.IntN(2))}
	case 1, 2:
		return core.UploadPiece{Upload: upload, Offset: uint64(r.IntN(2)), Data: []byte("x")}
	case 3, 4:
		return core.InstallPlugin{Upload: upload, Plugin: p}
	case 5, 6:
		return core.ActivatePlugin{Plugin: p.Ref(), Config: fmt.Sprint(r.IntN(2)), Position: uint32(r.IntN(2)), Routine: routine, By: "ann"}
	case 7:
		return core.DeactivatePlugin{Name: name, By: "ann"}
	case 8:
		return core.RollbackPlugin{Name: name, By: "ann"}
	}
	if r.IntN(10) == 0 {
		return core.RemovePlugin{Plugin: p.Ref(), By: "ann"}
	}
	return core.ResetPlugin{Name: name, By: "ann"}
}
