package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestPluginActivateSendsTheConfigurationCompact(t *testing.T) {
	f := newFakeAPI(t)
	config := filepath.Join(t.TempDir(), "strict.json")
	if err := os.WriteFile(config, []byte("{\n  \"depth\": 5\n}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := f.run(t, "plugin", "activate", "strict@1.1.0", "--config", config, "-p", "default", "--grant", "read:/proc", "--grant", "read:/sys", "--position", "2").ok(t)
	if got != "Activated strict@1.1.0\n" {
		t.Errorf("it prints %q", got)
	}
	want := core.ActivatePlugin{
		Plugin: core.PluginRef{Name: "strict", Version: "1.1.0"}, Partition: "default", Config: `{"depth":5}`,
		Grants: []string{"read:/proc", "read:/sys"}, Position: 2,
	}
	sent := core.ActivatePlugin{
		Plugin: wire.ToPluginRef(f.activated.GetPlugin()), Partition: f.activated.GetPartition(), Config: f.activated.GetConfig(),
		Grants: f.activated.GetGrants(), Position: f.activated.GetPosition(),
	}
	if diff := cmp.Diff(want, sent); diff != "" {
		t.Error(diff)
	}
}

func TestPluginInstallSendsTheSignatureBesideTheFile(t *testing.T) {
	f := newFakeAPI(t)
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	module := write("strict.wasm", "module")
	install := func(words ...string) string {
		f.run(t, append([]string{"plugin", "install", module}, words...)...).ok(t)
		return f.installed.GetSignature()
	}
	if got := install(); got != "" {
		t.Errorf("without a signature it sends %q", got)
	}
	write("strict.wasm.minisig", "beside")
	if got := install(); got != "beside" {
		t.Errorf("it sends %q, want what lies beside the file", got)
	}
	if got := install("--signature", write("other.minisig", "named")); got != "named" {
		t.Errorf("it sends %q, want what was named", got)
	}
	if code := f.run(t, "plugin", "install", module, "--signature", filepath.Join(dir, "none")).code; code != core.ExitBadInput {
		t.Errorf("a signature that is not there exits %d", code)
	}
}

func TestPluginCommandsSayWhatWasDone(t *testing.T) {
	f := newFakeAPI(t)
	for words, want := range map[string]string{
		"plugin deactivate strict":   "Deactivated strict\n",
		"plugin rollback strict":     "Rolled back to strict@1.1.0\n",
		"plugin reset strict":        "Reset strict\n",
		"plugin remove strict@1.1.0": "Removed strict@1.1.0\n",
	} {
		if got := f.run(t, strings.Fields(words)...).ok(t); got != want {
			t.Errorf("%s prints %q, want %q", words, got, want)
		}
	}
	f.nothingBefore = true
	if got := f.run(t, "plugin", "rollback", "strict").ok(t); got != "Rolled back: the slot has no active plugin now\n" {
		t.Errorf("rollback to nothing prints %q", got)
	}
}

func TestPluginListSaysHowEachDoes(t *testing.T) {
	f := newFakeAPI(t)
	got := f.run(t, "plugin", "list").ok(t)
	want := `PLUGIN       KIND      SIZE SHA256       INSTALLED           BY   STATE ACTIVE AS
limits@1.0.0 admission   4K bbbbbbbbbbbb 2026-11-30T12:00:00 root
strict@1.1.0 policy    1.8M aaaaaaaaaaaa 2026-12-01T10:00:00 root open  policy of the cluster
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestPluginShowTellsTheLastFault(t *testing.T) {
	f := newFakeAPI(t)
	got := f.run(t, "plugin", "show", "strict").ok(t)
	for _, want := range []string{
		"ActiveAs=policy of the cluster By=root", `Config={"depth":5}`, "State=open Calls=120 LastCall=1.5ms LastFuel=81234 Strikes=3",
		"LastFault=2026-12-01T11:59:00 trap: panic: told to at main.go:12",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("show lacks %q:\n%s", want, got)
		}
	}
}

func TestActivateNeedsNoVersionIfOneIsInstalled(t *testing.T) {
	f := newFakeAPI(t)
	f.run(t, "plugin", "activate", "strict").ok(t)
	if got := f.activated.GetPlugin().GetVersion(); got != "1.1.0" {
		t.Errorf("it activates version %q", got)
	}
	f.run(t, "plugin", "activate", "other").fails(t, core.ExitFailure, "plugin other is not installed")
}

func TestPluginJSONIsStable(t *testing.T) {
	f := newFakeAPI(t)
	file := filepath.Join(t.TempDir(), "strict.wasm")
	if err := os.WriteFile(file, []byte("module"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, words := range map[string]string{
		"plugin_install":    "plugin install " + file + " --json",
		"plugin_activate":   "plugin activate strict@1.1.0 --json",
		"plugin_deactivate": "plugin deactivate strict --json",
		"plugin_rollback":   "plugin rollback strict --json",
		"plugin_reset":      "plugin reset strict --json",
		"plugin_list":       "plugin list --json",
		"plugin_show":       "plugin show strict --json",
		"plugin_history":    "plugin history --json",
		"plugin_remove":     "plugin remove strict@1.1.0 --json",
	} {
		checkGolden(t, name, f.run(t, strings.Fields(words)...).ok(t))
	}
	f.noPlugins, f.nothingBefore = true, true
	for name, words := range map[string]string{
		"plugin_list_empty":     "plugin list --json",
		"plugin_history_empty":  "plugin history --json",
		"plugin_rollback_empty": "plugin rollback strict --json",
	} {
		checkGolden(t, name, f.run(t, strings.Fields(words)...).ok(t))
	}
}
