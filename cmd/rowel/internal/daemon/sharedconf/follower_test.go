package sharedconf

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

// testNode is an agent's files, and a cluster with the versions that were published.
type testNode struct {
	t        *testing.T
	local    *config.Config
	versions []string
	isCutOff bool
}

func newTestNode(t *testing.T, text string) *testNode {
	text += fmt.Sprintf("\nname = \"n1\"\ndata_dir = %q", t.TempDir())
	return &testNode{t: t, local: must(config.Parse("own", []byte(text)))(t)}
}

func (n *testNode) sync(_ context.Context, q *wire.SyncSettingsRequest) (*wire.SyncSettingsResponse, error) {
	id := fmt.Sprint(len(n.versions))
	switch {
	case n.isCutOff:
		return nil, errors.New("unreachable")
	case q.GetReport().GetSeen() == id:
		return &wire.SyncSettingsResponse{}, nil
	}
	newest := &wire.SharedSettings{Id: id, Version: uint64(len(n.versions)), Text: n.versions[len(n.versions)-1]}
	return &wire.SyncSettingsResponse{Settings: newest}, nil
}

// open begins a start, and repeats that for as long as the follower asks for a restart.
func (n *testNode) open() *Follower {
	for {
		f := Open(n.local, config.AgentDaemon, func() (*config.Config, error) { return n.local, nil }, hclog.NewNullLogger())
		if !f.CatchUp(n.t.Context(), n.sync) {
			return f
		}
	}
}

// wantRun starts and stops the agent, and checks the log level with which it runs, and its failure.
func (n *testNode) wantRun(level, failure string) *wire.SettingsReport {
	n.t.Helper()
	f := n.open()
	f.Started()
	reported := f.Report().GetFailure()
	if f.Finish(nil) || f.Config.Log.Level != level || !strings.Contains(reported, failure) || (failure == "" && reported != "") {
		n.t.Errorf("it runs with %s, and reports %v", f.Config.Log.Level, f.Report())
	}
	return f.Report()
}

func TestAgentKeepsItsLastGoodVersion(t *testing.T) {
	n := newTestNode(t, "")
	n.versions = []string{`log { level = "warn" }`}
	n.wantRun("warn", "")

	n.versions = append(n.versions, `log { level = "debug" }`)
	n.open() // and crashes
	n.wantRun("warn", "ended while it started")

	n.versions = append(n.versions, `log { level = "error" }`)
	if !n.open().Finish(errors.New("no such CPU")) {
		t.Error("a failed start with a new version is final")
	}
	n.wantRun("warn", "no such CPU")
	n.wantRun("error", "") // a restart tries it again

	n.versions = append(n.versions, `key_of_a_later_release = 1`)
	n.wantRun("error", "key_of_a_later_release")
	n.versions = append(n.versions, `hooks { epilog = "/absent" }`)
	n.wantRun("error", "/absent")
	n.isCutOff = true
	n.wantRun("error", "")
}

func TestAgentReplacesACorruptCopyAndReportsItsOwnKeys(t *testing.T) {
	n := newTestNode(t, `log { level = "error" }`)
	n.versions = []string{"log { level = \"warn\" }\ncommand \"c\" { argv = [\"/absent\"] }"}
	n.wantRun("error", "")
	if err := os.WriteFile(Path(n.local, config.AgentDaemon), []byte("{"), 0o644); err != nil {
		t.Fatal(err)
	}
	r := n.wantRun("error", "")
	if fmt.Sprint(r.GetRunning(), r.GetOverrides(), len(r.GetMissing())) != "1 [log.level] 1" {
		t.Errorf("it reports %v", r)
	}
}

func TestNewAgentAcceptsNoVersionThatWouldFailItsJobs(t *testing.T) {
	n := newTestNode(t, "")
	n.versions = []string{`hooks { task_prolog = "/absent" }`}
	f := Open(n.local, config.AgentDaemon, func() (*config.Config, error) { return n.local, nil }, hclog.NewNullLogger())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	restarts := f.CatchUp(ctx, func(ctx context.Context, q *wire.SyncSettingsRequest) (*wire.SyncSettingsResponse, error) {
		if strings.Contains(q.GetReport().GetFailure(), "/absent") { // it waits, and has said why
			cancel()
		}
		return n.sync(ctx, q)
	})
	if restarts || ctx.Err() == nil {
		t.Errorf("it goes on with %v", f.Report())
	}
}

func TestAgentSaysThatItsNewSizeIsIntended(t *testing.T) {
	n := newTestNode(t, "")
	for _, c := range []struct {
		text string
		want bool
	}{
		{text: `agent { memory = "2GiB" }`, want: true},
		{text: "agent { memory = \"2GiB\" }\nlog { level = \"info\" }\nhooks { timeout = \"9m\" }"},
		{text: `hooks { timeout = "9m" }`, want: true},
	} {
		n.versions = append(n.versions, c.text)
		if got := n.wantRun("info", "").GetResized(); got != c.want || n.wantRun("info", "").GetResized() {
			t.Errorf("%s: resized is %v, or lasts beyond that start", c.text, got)
		}
	}
}

func TestDaemonDoesNotRestartAsAnotherOne(t *testing.T) {
	for want, edit := range map[string]func(*config.Config){
		"rename it to dhcp-17": func(c *config.Config) { c.Name = "dhcp-17" },
		"tls block":            func(c *config.Config) { c.TLS.Key = "/absent" },
	} {
		n := newTestNode(t, "")
		n.versions = []string{`log { level = "warn" }`}
		edited := *n.local
		edit(&edited)
		f := Open(n.local, config.AgentDaemon, func() (*config.Config, error) { return &edited, nil }, hclog.NewNullLogger())
		f.consider(&Version{ID: "1", Number: 1, Text: n.versions[0]})
		if r := f.Report(); r.GetPending() || !strings.Contains(r.GetFailure(), want) {
			t.Errorf("it reports %v", r)
		}
	}
}

func TestStoredVersionThatNoLongerFitsTheFileIsRefused(t *testing.T) {
	good := &Version{ID: "1", Number: 1, Text: warnings}
	f := newTestNode(t, "").openWith(config.AgentDaemon, Stored{Good: good, Next: &Version{ID: "2", Number: 2, Text: "unknown = 1"}})
	if r := f.Report(); f.Config.Log.Level != "warn" || r.GetRunning() != 1 || r.GetSeen() != "2" || r.GetFailure() == "" {
		t.Errorf("it reports %v", r)
	}
}

func TestDaemonDoesNotRestartWithABrokenFile(t *testing.T) {
	reload := func() (*config.Config, error) { return nil, errors.New("line 3 is broken") }
	f := Open(newTestNode(t, "").local, config.AgentDaemon, reload, hclog.NewNullLogger())
	f.consider(&Version{ID: "1", Number: 1, Text: warnings})
	if r := f.Report(); r.GetPending() || !strings.Contains(r.GetFailure(), "line 3") {
		t.Errorf("it reports %v", r)
	}
}

func TestDaemonDoesNotRestartForAVersionThatItCannotStore(t *testing.T) {
	n := newTestNode(t, "")
	must(0, os.MkdirAll(Path(n.local, config.AgentDaemon), 0o755))(t)
	f := n.openOnce(config.AgentDaemon)
	f.consider(&Version{ID: "1", Number: 1, Text: warnings})
	if r := f.Report(); r.GetPending() || r.GetFailure() == "" {
		t.Errorf("it reports %v", r)
	}
}

func TestRunningAgentAcceptsNoVersionWithAMissingCommand(t *testing.T) {
	n := newTestNode(t, "")
	n.versions = []string{warnings}
	n.wantRun("warn", "")
	n.versions = append(n.versions, `command "c" { argv = ["/absent"] }`)
	n.wantRun("warn", "/absent")
}

func TestFailureWithoutAVersionOnTrialIsFinal(t *testing.T) {
	f := newTestNode(t, "").openWith(config.AgentDaemon, Stored{Good: &Version{ID: "1", Number: 1}})
	if f.Finish(errors.New("the port is in use")) {
		t.Error("it would restart for ever")
	}
}

func TestControllerReportsADigestOfAKeyThatOnlyItHas(t *testing.T) {
	digestOf := func(level string) string {
		f := newTestNode(t, fmt.Sprintf("log { level = %q }", level)).openOnce(config.ControllerDaemon)
		return f.Report().GetOwn()["log.level"]
	}
	if warn, debug := digestOf("warn"), digestOf("debug"); warn == debug || warn != digestOf("warn") || strings.Contains(warn, "warn") {
		t.Errorf("got %q and %q", warn, debug)
	}
}
