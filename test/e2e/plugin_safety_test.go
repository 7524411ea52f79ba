package e2e

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestOutdatedRuleIsShadowedAndUpgraded(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	says := func(want string, words ...string) {
		t.Helper()
		if stdout, stderr, _ := cli(t, c, "", words...); !strings.Contains(stdout+stderr, want) {
			t.Fatalf("rowel %s: want %q in:\n%s%s", strings.Join(words, " "), want, stdout, stderr)
		}
	}
	current := buildGuest(t, "../../plugins/admission/limits")
	ref := c.install(t, current)
	spec := `partition "main" { time_limit = "10m" }` + "\n" + `plugin "limits" { version = "0.1.0" }`
	says("not installed: using "+ref.Version, "apply", "--yes", writeFile(t, c.dir, "spec.hcl", spec, 0o644))
	says("ActiveAs=admission limits", "plugin", "show", ref.String())
	module, err := os.ReadFile(current)
	if err != nil {
		t.Fatal(err)
	}
	// The same code under the first release's version.
	c.install(t, writeFile(t, c.dir, "old.wasm", strings.ReplaceAll(string(module), ref.Version, "0.1.0"), 0o644))
	config := writeFile(t, c.dir, "limits.json", `{"max":{"time_seconds":86400}}`, 0o644)
	c.rowel("plugin", "activate", "limits@0.1.0", "--config", config, "--on-failure", "deny")
	says("outdated shipped plugins: limits@0.1.0", "status")
	says("Upgraded limits@0.1.0 to "+ref.Version, "plugin", "upgrade", "limits")
	says("Already active: "+ref.String(), "plugin", "activate", "limits", "--position", "1")
	says("ActiveOnFailure=deny", "plugin", "show", ref.String())
	says("the limit is 86400", "submit", "--wrap", "true", "--time", "5000")

	c.rowel("plugin", "shadow", ref.String(), "--config", writeFile(t, c.dir, "less.json", `{"max":{"time_seconds":60}}`, 0o644))
	c.rowel("submit", "--wrap", "true", "--hold")
	says("TimeLimit=00:10:00", "scontrol", "show", "job", "1")
	check := c.install(t, testguest.File(t, "test/testdata/blocklist"))
	c.rowel("plugin", "data", "put", "blocked", writeFile(t, c.dir, "blocked", "n1\n", 0o644))
	c.rowel("plugin", "shadow", check.String(), "--interval", "1s", "--fail-after", "1")
	eventually(t, hangTimeout, "both shadows report", func() bool {
		c.rowel("submit", "--wrap", "true", "--hold") // no submission waits for a shadow rule to load
		report := c.rowel("plugin", "shadow", "report")
		return strings.Contains(report, "sets time_seconds") && strings.Contains(report, "drain node n1")
	})
	if state := c.node("n1").State(); state != core.NodeIdle {
		t.Errorf("n1 is %s", state)
	}
	says("several plugins run in shadow mode", "plugin", "shadow", "stop")
	says("Stopped shadowing with "+check.String(), "plugin", "shadow", "stop", "check")
	says("Rolled back to limits@0.1.0", "plugin", "rollback", "limits")
}

func TestUpgradeKeepsTheMeaningOfAConfiguration(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	const added, kept = `{"outage_jobs":0}`, `{"outage_jobs":0,"percent_of":"one"}`
	step := func(printed, config string, words ...string) {
		t.Helper()
		_, stderr, code := cli(t, c, "", words...)
		if code != 0 || !strings.Contains(stderr, printed) || printed == "" && strings.Contains(stderr, "outage_jobs") {
			t.Errorf("rowel %s: exit %d, want %q in:\n%s", strings.Join(words, " "), code, printed, stderr)
		}
		if shown := c.rowel("plugin", "show", "idle"); !strings.Contains(shown, "Config="+config+"\n") {
			t.Fatalf("rowel %s: want the configuration %s in:\n%s", strings.Join(words, " "), config, shown)
		}
	}
	const written = `{"percent_of":"one"}`
	specWith := func(version string) string {
		return writeFile(t, c.dir, "spec.hcl", `partition "main" {}`+"\n"+`plugin "idle" {`+"\nversion = \""+version+"\"\n"+
			`grants = ["action:cancel", "action:notify"]`+"\nconfig = "+written+"\n}", 0o644)
	}
	current := buildGuest(t, "../../plugins/automation/idle")
	ref := c.install(t, current)
	step(added, kept, "apply", "--yes", specWith("0.1.0")) // which is not installed
	module, err := os.ReadFile(current)
	if err != nil {
		t.Fatal(err)
	}
	// The same code under the first version, whose schema does not name that version.
	old := strings.NewReplacer(`{"0.1.0"`, `{"0.0.1"`, ref.Version, "0.1.0").Replace(string(module))
	c.install(t, writeFile(t, c.dir, "old.wasm", old, 0o644))
	step("", written, "apply", "--yes", specWith("0.1.0"))
	step(added, kept, "plugin", "upgrade", "idle")
	step("", written, "plugin", "rollback", "idle")
	step(added, kept, "plugin", "activate", ref.String())
	step("", written, "plugin", "rollback", "idle")
	step("", written, "plugin", "activate", ref.String(), "--config", writeFile(t, c.dir, "idle.json", written, 0o644))
	step("", written, "plugin", "rollback", "idle")
	step(added, written, "apply", "--yes", specWith(ref.Version))
	step("", written, "apply", "--yes", specWith(ref.Version))
}

func TestDrainLimitKeepsNodesInServiceAndWarns(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 1)
	c.addAgent("n2", 1)
	c.addAgent("n3", 1) // the default limit is at least two nodes
	check := c.install(t, testguest.File(t, "test/testdata/blocklist"))
	c.putFeed("blocked", "every node")
	c.rowel("plugin", "activate", check.String(), "--on", "leader", "--interval", "1s", "--fail-after", "1")
	eventually(t, hangTimeout, "status warns", func() bool {
		stdout, stderr, _ := cli(t, c, "", "status")
		return waitFor(t.Context(), 300*time.Millisecond) &&
			strings.Contains(stdout+stderr, "nodes drained by plugins: 2, limit: 2, unhealthy but in service: 1")
	})
	if withheld := c.replicas[0].metric(t, `rowel_plugin_drains{of="withheld"}`); withheld != 1 {
		t.Errorf("the metric counts %v nodes, want 1", withheld)
	}
	c.finish(c.submit(c.script("runs", ""))[0], hangTimeout)
}
