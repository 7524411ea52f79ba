package plugincmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestPluginActivateSendsTheConfigurationCompact(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	config := filepath.Join(t.TempDir(), "strict.json")
	if err := os.WriteFile(config, []byte("{\n  \"depth\": 5\n}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := f.Run(t, "plugin", "activate", "strict@1.1.0", "--config", config, "-p", "default", "--grant", "read:/proc", "--grant", "read:/sys", "--position", "2").OK(t)
	if got != "Activated strict@1.1.0\n" {
		t.Errorf("it prints %q", got)
	}
	want := core.ActivatePlugin{
		Plugin: core.PluginRef{Name: "strict", Version: "1.1.0"}, Partition: "default", Config: `{"depth":5}`,
		Grants: []string{"read:/proc", "read:/sys"}, Position: 2,
	}
	sent := core.ActivatePlugin{
		Plugin: wire.ToPluginRef(f.Activated.GetPlugin()), Partition: f.Activated.GetPartition(), Config: f.Activated.GetConfig(),
		Grants: f.Activated.GetGrants(), Position: f.Activated.GetPosition(),
	}
	if diff := cmp.Diff(want, sent); diff != "" {
		t.Error(diff)
	}
}

func TestPluginInstallSendsTheSignatureBesideTheFile(t *testing.T) {
	f := rowel.NewFakeAPI(t)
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
		f.Run(t, append([]string{"plugin", "install", module}, words...)...).OK(t)
		return f.Installed.GetSignature()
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
	if code := f.Run(t, "plugin", "install", module, "--signature", filepath.Join(dir, "none")).Code; code != core.ExitBadInput {
		t.Errorf("a signature that is not there exits %d", code)
	}
}

func TestPluginCommandsSayWhatWasDone(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	for words, want := range map[string]string{
		"plugin deactivate strict":   "Deactivated strict\n",
		"plugin rollback strict":     "Rolled back to strict@1.1.0\n",
		"plugin reset strict":        "Reset strict\n",
		"plugin remove strict@1.1.0": "Removed strict@1.1.0\n",
	} {
		if got := f.Run(t, strings.Fields(words)...).OK(t); got != want {
			t.Errorf("%s prints %q, want %q", words, got, want)
		}
	}
	f.NothingBefore = true
	if got := f.Run(t, "plugin", "rollback", "strict").OK(t); got != "Rolled back: the slot has no active plugin now\n" {
		t.Errorf("rollback to nothing prints %q", got)
	}
}

func TestPluginListSaysHowEachDoes(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	got := f.Run(t, "plugin", "list").OK(t)
	want := `PLUGIN       KIND      SIZE SHA256       INSTALLED           BY   STATE ACTIVE AS
limits@1.0.0 admission   4K bbbbbbbbbbbb 2026-11-30T12:00:00 root
strict@1.1.0 policy    1.8M aaaaaaaaaaaa 2026-12-01T10:00:00 root open  policy of the cluster
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestPluginShowTellsTheLastFault(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	got := f.Run(t, "plugin", "show", "strict").OK(t)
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
	f := rowel.NewFakeAPI(t)
	f.Run(t, "plugin", "activate", "strict").OK(t)
	if got := f.Activated.GetPlugin().GetVersion(); got != "1.1.0" {
		t.Errorf("it activates version %q", got)
	}
	f.Run(t, "plugin", "activate", "other").Fails(t, core.ExitFailure, "plugin other is not installed")
}

func TestCodeCacheVariableNamesTheCacheDirectory(t *testing.T) {
	module := clitest.WriteFile(t, filepath.Join(t.TempDir(), "empty.wasm"), "\x00asm")
	cache := filepath.Join(t.TempDir(), "cache")
	t.Setenv("ROWEL_CODE_CACHE", cache)
	rowel.Run(t, "plugin", "check", module).Fails(t, core.ExitBadInput, "load plugin")
	if info, err := os.Stat(cache); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("cache directory: %v, %v; want mode 0700", info, err)
	}
	t.Setenv("ROWEL_CODE_CACHE", module)
	rowel.Run(t, "plugin", "check", module).Fails(t, core.ExitUsage, "ROWEL_CODE_CACHE: ")
}
