package trial

import (
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scaffold"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
)

// All plugins are built in one crate, so that the SDK is compiled once.
func TestRustPluginsInTheHost(t *testing.T) {
	testenv.Slow(t)
	libraries, _ := exec.Command("rustc", "--print", "target-libdir", "--target", "wasm32-unknown-unknown").Output()
	if _, err := os.Stat(strings.TrimSpace(string(libraries))); err != nil {
		testenv.Missing(t, "Rust with the target wasm32-unknown-unknown")
	}
	t.Setenv("CARGO_NET_OFFLINE", "true")
	t.Setenv("CARGO_INCREMENTAL", "0")
	t.Setenv("CARGO_PROFILE_DEV_DEBUG", "false")
	t.Setenv("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0")
	crate := newCrate(t, core.PluginPolicy)
	if err := os.RemoveAll(crate + "/rowel-sdk/src"); err != nil {
		t.Fatal(err)
	}
	if _, err := scaffold.UpdateSDK(crate); err != nil {
		t.Fatal(err)
	}
	for _, kind := range []core.PluginKind{core.PluginPolicy, core.PluginCheck, core.PluginAdmission, core.PluginAutomation} {
		from := newCrate(t, kind)
		copyFile(t, from+"/schema.json", crate+"/schema.json")
		testCrate(t, crate, buildCrate(t, crate, from+"/src/lib.rs"))
	}
	mirrorsEveryField(t, buildCrate(t, crate, "testdata/mirror.rs"))
	makesChoices(t, buildCrate(t, crate, "testdata/choices.rs"))
	keepsOrder(t, buildCrate(t, crate, "../../sdk/rust/examples/strict.rs"))

	tickets := buildCrate(t, crate, "../../sdk/rust/examples/tickets.rs")
	testCrate(t, crate, tickets)
	p, err := config(t).Host.Load(t.Context(), "tickets", tickets, plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close(t.Context())
	ruling, err := p.Admit(t.Context(), &abi.AdmissionRequest{Data: new(abi.Data).PutFeed("tickets", []byte("{"), 1)})
	if err != nil || ruling.Fault == nil {
		t.Fatalf("with a malformed feed: %+v, %v", ruling, err)
	}
	if want := `panic: read the feed: "invalid JSON at byte 1" at src/lib.rs:`; !strings.Contains(ruling.Fault.Error(), want) {
		t.Errorf("got %q, want %q", ruling.Fault, want)
	}
	if trace := plugin.StackTrace(ruling.Fault); !strings.Contains(trace, "rowel::export::admit") {
		t.Errorf("the stack trace lacks function names:\n%s", trace)
	}
}

func newCrate(t *testing.T, kind core.PluginKind) string {
	t.Helper()
	dir := t.TempDir()
	if err := scaffold.New(dir, scaffold.Module{Kind: kind, Name: "1st-try", Language: "rust"}); err != nil {
		t.Fatal(err)
	}
	return dir
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	text, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func buildCrate(t *testing.T, crate, source string) []byte {
	t.Helper()
	copyFile(t, source, crate+"/src/lib.rs")
	var output strings.Builder
	built, err := scaffold.Build(t.Context(), crate, filepath.Join(crate, "plugin.wasm"), &output)
	if err != nil || output.Len() > 0 {
		t.Fatalf("%s: %v\n%s", source, err, &output)
	}
	module, err := os.ReadFile(built.File)
	if err != nil {
		t.Fatal(err)
	}
	return module
}

// testCrate does what plugin check, cargo test and plugin test do.
func testCrate(t *testing.T, crate string, module []byte) {
	t.Helper()
	if report, err := Check(t.Context(), "plugin.wasm", module, config(t)); err != nil || len(report.Problems) > 0 {
		t.Errorf("%v, %+v", err, report)
	}
	subject, err := NewSubject(t.Context(), "plugin.wasm", module, config(t))
	if err != nil {
		t.Fatal(err)
	}
	defer subject.Close(t.Context())
	server := httptest.NewServer(subject)
	defer server.Close()
	for _, environment := range [][]string{nil, {HostVariable + "=" + server.URL}} {
		var output strings.Builder
		if err := scaffold.Test(t.Context(), crate, environment, &output); err != nil || !strings.Contains(output.String(), "1 passed") {
			t.Errorf("%q: %v\n%s", environment, err, &output)
		}
	}
}
