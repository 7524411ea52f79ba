package api

import (
	"bytes"
	"compress/flate"
	"context"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// fakePlugins takes every module for a policy whose name and version are its first line.
type fakePlugins struct{}

func (fakePlugins) Inspect(_ context.Context, module []byte, signature string) (core.Plugin, error) {
	line, _, ok := bytes.Cut(module, []byte("\n"))
	ref, err := core.ParsePluginRef(string(line))
	if !ok || err != nil {
		return core.Plugin{}, core.Errorf(core.Invalid, "this is no plugin")
	}
	return core.Plugin{Name: ref.Name, Version: ref.Version, Kind: core.PluginPolicy, SHA256: digest(module), Size: uint64(len(module)), Signature: signature}, nil
}

// Prepare finds that plugins named bad do not work.
func (fakePlugins) Prepare(_ context.Context, c core.ActivatePlugin) error {
	if c.Plugin.Name == "bad" {
		return core.Errorf(core.Conflict, "plugin %s failed its activation test: told to", c.Plugin)
	}
	return nil
}

// Admit refuses jobs named refused, and gives amended a comment.
func (fakePlugins) Admit(_ context.Context, user string, job *core.Submission) ([]string, error) {
	switch job.Spec.Name {
	case "refused":
		return nil, core.Errorf(core.Denied, "admission rule strict rejected the job: not for %s", user)
	case "amended":
		job.Spec.Comment = "seen"
		return []string{"strict: comment set"}, nil
	}
	return nil, nil
}

func (fakePlugins) StandsBy(name string) bool { return name == "backfill" }

func (fakePlugins) Standings() []activation.Standing {
	return []activation.Standing{{
		PluginRef: core.PluginRef{Name: "strict", Version: "1.0.0"}, Kind: core.PluginPolicy, Index: 7, SHA256: "ab",
		State: activation.StandingOpen, Calls: 5, Strikes: 3, Fault: "trap: told to", FaultAt: time.Unix(1, 0).UTC(),
		Last: 1500 * time.Microsecond, Fuel: 9,
	}}
}

// module is one of a size that does not shrink when it is compressed.
func module(ref string, size int) []byte {
	bytes := append([]byte(ref), '\n')
	for seed := uint64(1); len(bytes) < size; seed = seed*6364136223846793005 + 1442695040888963407 {
		bytes = append(bytes, byte(seed>>56))
	}
	return bytes
}

func TestInstallKeepsTheBytesAndDoesNothingTwice(t *testing.T) {
	r := alone(t, false)
	sent := module("strict@1.0.0", 3<<20)
	last := 0
	plugin, duplicate, err := r.local().InstallPlugin(t.Context(), sent, digest(sent), "", func(n int) { last = n })
	if err != nil || duplicate {
		t.Fatalf("installed %v, duplicate %v: %v", plugin, duplicate, err)
	}
	if plugin.InstalledBy == "" || plugin.InstalledAt.IsZero() || last != len(sent) {
		t.Errorf("the record is %+v, %d bytes are told", plugin, last)
	}
	kept, err := io.ReadAll(flate.NewReader(bytes.NewReader(r.store.View().PackedModule(plugin.SHA256))))
	if err != nil || !bytes.Equal(kept, sent) {
		t.Errorf("%d other bytes are kept (%v), want those that were sent", len(kept), err)
	}
	index := r.store.View().Index()
	if _, duplicate, err := r.local().InstallPlugin(t.Context(), sent, "", "", nil); err != nil || !duplicate {
		t.Errorf("the second time: duplicate %v, %v", duplicate, err)
	}
	if again := r.store.View().Index(); again != index {
		t.Errorf("installing the same bytes again wrote %d entries", again-index)
	}
}

func TestInstallOfTheSameBytesBringsASignature(t *testing.T) {
	r := alone(t, false)
	client, sent := r.local(), module("strict@1.0.0", 100)
	for i, signature := range []string{"", "signed", "signed", ""} {
		plugin, duplicate, err := client.InstallPlugin(t.Context(), sent, "", signature, nil)
		if err != nil || duplicate != (i > 0) {
			t.Fatalf("at time %d: duplicate %v, %v", i, duplicate, err)
		}
		if want := map[bool]string{true: "signed"}[i > 0]; plugin.Signature != want {
			t.Errorf("at time %d the signature is %q, want %q", i, plugin.Signature, want)
		}
	}
}

func TestInstallGoesOnWithAnUploadThatWasLeft(t *testing.T) {
	r := alone(t, false)
	sent := module("strict@1.0.0", 3<<20)
	packed, err := deflate(sent)
	if err != nil {
		t.Fatal(err)
	}
	r.must(core.BeginUpload{Upload: digest(sent), SHA256: digest(sent), Packed: uint64(len(packed))}) // by a leader that is gone
	r.must(core.UploadPiece{Upload: digest(sent), Data: packed[:core.MaxPieceBytes]})
	plugin, duplicate, err := r.local().InstallPlugin(t.Context(), sent, "", "", nil)
	if err != nil || duplicate {
		t.Fatalf("duplicate %v, %v", duplicate, err)
	}
	kept, err := io.ReadAll(flate.NewReader(bytes.NewReader(r.store.View().PackedModule(plugin.SHA256))))
	if err != nil || !bytes.Equal(kept, sent) {
		t.Errorf("%d other bytes are kept (%v), want those that were sent", len(kept), err)
	}
}

func TestInstallRefusesBeforeAnythingIsWritten(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	if _, _, err := client.InstallPlugin(t.Context(), module("strict@1.0.0", 100), "", "", nil); err != nil {
		t.Fatal(err)
	}
	index := r.store.View().Index()
	for _, tc := range []struct {
		module []byte
		sha256 string
		kind   core.Kind
		says   string
	}{
		{module("strict@1.0.0", 200), "", core.Conflict, "change the version"},
		{module("other@1.0.0", 100), strings.Repeat("0", 64), core.Invalid, "checksum mismatch"},
		{[]byte("#!/bin/sh"), "", core.Invalid, "no plugin"},
		{nil, "", core.Invalid, "empty"},
		{module("big@1.0.0", core.MaxPluginBytes+1), "", core.Exhausted, "the limit is 32 MiB"},
	} {
		_, _, err := client.InstallPlugin(t.Context(), tc.module, tc.sha256, "", nil)
		if core.KindOf(err) != tc.kind || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("%d bytes are refused with %v, want %v and %q", len(tc.module), err, tc.kind, tc.says)
		}
	}
	if now := r.store.View().Index(); now != index {
		t.Errorf("refusals wrote %d entries", now-index)
	}
}

func TestFollowerPassesAModuleToTheLeader(t *testing.T) {
	leader := newReplica(t, "ctl-1", state.New(), &sync.Mutex{}, true)
	follower := newReplica(t, "ctl-2", state.New(), &sync.Mutex{}, true)
	follower.follows("ctl-1", leader.address)
	client := follower.client(follower.address)
	sent := module("strict@1.0.0", 1<<20)
	if _, _, err := client.InstallPlugin(t.Context(), sent, "", "", nil); err != nil {
		t.Fatal(err)
	}
	if leader.store.View().Plugin(core.PluginRef{Name: "strict", Version: "1.0.0"}) == nil {
		t.Error("the leader has no plugin")
	}
	_, _, err := client.InstallPlugin(t.Context(), []byte("#!/bin/sh"), "", "", nil)
	if core.KindOf(err) != core.Invalid || err.Error() != "this is no plugin" {
		t.Errorf("the leader's refusal arrives as %v", err)
	}
	list, err := client.Plugins(t.Context())
	if err != nil || len(list.Plugins) != 1 {
		t.Errorf("the follower lists %v (%v), want the leader's", list, err)
	}
}

func TestOnlyOperatorsChangePlugins(t *testing.T) {
	r := alone(t, false)
	tcp := r.client(r.address)
	if _, _, err := tcp.InstallPlugin(t.Context(), module("strict@1.0.0", 100), "", "", nil); core.KindOf(err) != core.Denied {
		t.Errorf("installing over unauthenticated TCP gives %v", err)
	}
	if _, err := tcp.Plugins(t.Context()); err != nil {
		t.Errorf("listing is refused: %v", err)
	}
	// Root is always an admin, so this call carries another user's socket credentials.
	r.server.self = ownerUID
	remove := wire.File_core_wire_plugin_proto.Services().ByName("PluginService").Methods().ByName("Remove")
	for uid, denied := range map[uint32]bool{otherUID: true, ownerUID: false} {
		if response := r.call(t, remove, uid, 0); strings.Contains(response, "permission_denied") != denied {
			t.Errorf("removal by uid %d gives %s, want denied = %v", uid, response, denied)
		}
	}
	if os.Getuid() != 0 { // the same through the real socket
		r.server.self = uint32(os.Getuid()) + 1
		if err := r.local().RemovePlugin(t.Context(), core.PluginRef{Name: "strict", Version: "1.0.0"}); core.KindOf(err) != core.Denied {
			t.Errorf("another user's removal gives %v", err)
		}
	}
}

func TestPluginsAreShownRemovedAndRemembered(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	ref := core.PluginRef{Name: "strict", Version: "1.0.0"}
	if _, err := client.Plugin(t.Context(), "strict", ""); core.KindOf(err) != core.NotFound {
		t.Errorf("showing what is not there gives %v", err)
	}
	if _, _, err := client.InstallPlugin(t.Context(), module(ref.String(), 100), "", "", nil); err != nil {
		t.Fatal(err)
	}
	if shown, err := client.Plugin(t.Context(), "strict", "1.0.0"); err != nil || len(shown.Plugins) != 1 {
		t.Errorf("shown: %v (%v)", shown, err)
	}
	if _, err := client.Plugin(t.Context(), "strict", "9.0.0"); err == nil || !strings.Contains(err.Error(), "strict@9.0.0") {
		t.Errorf("showing a version that is not there gives %v", err)
	}
	if err := client.RemovePlugin(t.Context(), ref); err != nil {
		t.Fatal(err)
	}
	if err := client.RemovePlugin(t.Context(), ref); core.KindOf(err) != core.NotFound {
		t.Errorf("removing it again gives %v", err)
	}
	events, err := client.PluginEvents(t.Context(), "", 0)
	if err != nil || len(events) != 2 || events[0].Action != core.PluginRemoved || events[1].Action != core.PluginInstalled {
		t.Errorf("the history is %v (%v)", events, err)
	}
}

// withPlugins returns a leading replica with some plugins, and an operator's client.
func withPlugins(t *testing.T, refs ...string) (*replica, *apiclient.Client) {
	t.Helper()
	r := alone(t, false)
	client := r.local()
	for _, ref := range refs {
		if _, _, err := client.InstallPlugin(t.Context(), module(ref, 100), "", "", nil); err != nil {
			t.Fatal(err)
		}
	}
	return r, client
}

func TestActivationIsTriedBeforeItIsProposed(t *testing.T) {
	r, client := withPlugins(t, "strict@1.0.0", "bad@1.0.0")
	command := core.ActivatePlugin{Plugin: core.PluginRef{Name: "strict", Version: "1.0.0"}, Config: `{"a":1}`}
	at, unchanged, err := client.ActivatePlugin(t.Context(), command)
	if err != nil || unchanged || at.PluginRef != command.Plugin || at.Config != command.Config || at.By == "" || at.Index == 0 {
		t.Fatalf("activated %+v, unchanged %v: %v", at, unchanged, err)
	}
	if _, unchanged, err = client.ActivatePlugin(t.Context(), command); err != nil || !unchanged {
		t.Errorf("the second time: unchanged %v, %v", unchanged, err)
	}
	index := r.store.View().Index()
	_, _, err = client.ActivatePlugin(t.Context(), core.ActivatePlugin{Plugin: core.PluginRef{Name: "bad", Version: "1.0.0"}})
	if core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "told to") {
		t.Errorf("a plugin that does not work is refused with %v", err)
	}
	if now := r.store.View().Index(); now != index {
		t.Errorf("the refusal wrote %d entries", now-index)
	}
}

func TestRollbackTriesWhatItBringsBack(t *testing.T) {
	r, client := withPlugins(t, "strict@1.0.0", "bad@1.0.0")
	strict := core.PluginRef{Name: "strict", Version: "1.0.0"}
	r.must(core.ActivatePlugin{Plugin: core.PluginRef{Name: "bad", Version: "1.0.0"}}) // worked once
	if _, _, err := client.ActivatePlugin(t.Context(), core.ActivatePlugin{Plugin: strict}); err != nil {
		t.Fatal(err)
	}
	if _, err := client.RollbackPlugin(t.Context(), "strict", ""); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "cannot roll back to bad@1.0.0") {
		t.Errorf("going back to what does not work gives %v", err)
	}
	if err := client.DeactivatePlugin(t.Context(), "strict", ""); err != nil {
		t.Fatal(err)
	}
	if at, err := client.RollbackPlugin(t.Context(), "strict", ""); err != nil || at == nil || at.PluginRef != strict {
		t.Errorf("after deactivation rollback brings back %v (%v)", at, err)
	}
	if err := client.DeactivatePlugin(t.Context(), "none", ""); core.KindOf(err) != core.NotFound {
		t.Errorf("deactivating what is not active gives %v", err)
	}
}

func TestRollbackToNothingSaysSo(t *testing.T) {
	_, client := withPlugins(t, "strict@1.0.0")
	if _, _, err := client.ActivatePlugin(t.Context(), core.ActivatePlugin{Plugin: core.PluginRef{Name: "strict", Version: "1.0.0"}}); err != nil {
		t.Fatal(err)
	}
	if at, err := client.RollbackPlugin(t.Context(), "strict", ""); err != nil || at != nil {
		t.Errorf("what is active now is %v (%v), want nothing", at, err)
	}
}

func TestResetReachesThePolicyOutsideTheState(t *testing.T) {
	r, client := withPlugins(t)
	if err := client.ResetPlugin(t.Context(), "strict"); core.KindOf(err) != core.NotFound {
		t.Errorf("resetting what is not active gives %v", err)
	}
	if err := client.ResetPlugin(t.Context(), "backfill"); err != nil {
		t.Fatal(err)
	}
	if slot := r.store.View().PluginSlot(core.PluginPolicy, ""); slot == nil || slot.ResetIndex == 0 {
		t.Errorf("nobody is told to reset the embedded policy: %+v", slot)
	}
}

func TestListSaysHowPluginsDo(t *testing.T) {
	_, client := withPlugins(t, "strict@1.0.0")
	list, err := client.Plugins(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(fakePlugins{}.Standings(), list.Standings); diff != "" {
		t.Error(diff)
	}
	shown, err := client.Plugin(t.Context(), "strict", "")
	if err != nil || len(shown.Standings) != 1 {
		t.Errorf("show has the standings %v (%v)", shown, err)
	}
}

func TestOnlyOperatorsActivatePlugins(t *testing.T) {
	r, _ := withPlugins(t, "strict@1.0.0")
	tcp := r.client(r.address)
	_, _, activate := tcp.ActivatePlugin(t.Context(), core.ActivatePlugin{Plugin: core.PluginRef{Name: "strict", Version: "1.0.0"}})
	_, rollback := tcp.RollbackPlugin(t.Context(), "strict", "")
	for name, err := range map[string]error{
		"activate": activate, "rollback": rollback,
		"deactivate": tcp.DeactivatePlugin(t.Context(), "strict", ""), "reset": tcp.ResetPlugin(t.Context(), "strict"),
	} {
		if core.KindOf(err) != core.Denied {
			t.Errorf("%s over unauthenticated TCP gives %v", name, err)
		}
	}
}

func TestPluginIsShownWithTheSlotsThatItHasOrHad(t *testing.T) {
	f := newFixture(t)
	f.activate(core.PluginAdmission, "gone")
	f.must(core.DeactivatePlugin{Name: "gone"})
	f.activate(core.PluginAdmission, "active")
	f.install(core.PluginAdmission, "idle")
	for name, slots := range map[string]int{"gone": 1, "active": 1, "idle": 0} {
		answer := valueOf(ask(asAlice, pluginService{f.server}.Show, &wire.ShowPluginRequest{Name: name}))
		sameList(t, name, []int{len(answer.Plugins), len(answer.Slots)}, 1, slots)
	}
	q := &wire.FetchPluginRequest{Plugin: wire.FromPluginRef(core.PluginRef{Name: "idle", Version: "1.0.0"})}
	coded(t, "a download by a client that is gone", errOf(download(t.Context(), pipe{failAt: 1}, pluginService{f.server}.Fetch, q)),
		injected)
}

func (p fakePlugins) PrepareFor(ctx context.Context, c core.ActivatePlugin, _ *core.ClusterSpec) ([]string, error) {
	return nil, p.Prepare(ctx, c)
}

func (p fakePlugins) AdmitUpdate(ctx context.Context, _ activation.Update, job *core.Submission) ([]string, error) {
	return p.Admit(ctx, job.Spec.User, job)
}

func (fakePlugins) ReadsGroups() bool { return false }
