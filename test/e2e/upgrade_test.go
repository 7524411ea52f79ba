//go:build compat

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// startUpgraded starts a stopped daemon of a release with the binary under test. An agent of 0.1.0 gets the key that
// keeps it off the machine's default socket.
func (p *process) startUpgraded() {
	p.t.Helper()
	if p.args[0] == "agent" && testenv.IsFirstRelease(p.binary) {
		edit(p.t, p.args[2], "agent {\n", "agent {\nsocket = \"none\"\n")
	}
	p.binary = rowel
	p.start()
}

// TestRollingUpgradeKeepsJobs does what docs/upgrading.md says, starting from each release: the controllers one
// after the other, the leader last, then the agent, whose job runs on.
func TestRollingUpgradeKeepsJobs(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, testRollingUpgrade)
}

func testRollingUpgrade(t *testing.T, release testenv.Version) {
	c := &cluster{t: t, dir: t.TempDir(), binary: release.Binary(t)}
	c.form(3, "", "")
	agent := c.addAgent("n1", 4)
	long := c.submit(c.script("long", "touch began; until test -e go; do sleep 0.1; done; exit 3"))[0]
	eventually(t, hangTimeout, "the long job runs", func() bool {
		_, err := os.Stat(filepath.Join(c.dir, "began"))
		return err == nil
	})
	upgrade := func(p *process) {
		t.Helper()
		if code := p.stop(); code != 0 {
			t.Errorf("the old version ends with %d", code)
		}
		p.startUpgraded()
	}
	works := func() {
		t.Helper()
		if job := c.finish(c.submit(c.script("short", ""))[0], hangTimeout); job.State != core.JobCompleted {
			t.Errorf("a job ended %s (%s)", job.State, job.Message)
		}
	}
	last := c.leader()
	works()
	for _, r := range append(slices.DeleteFunc(slices.Clone(c.replicas), func(r *replica) bool { return r == last }), last) {
		upgrade(r.process)
		eventually(t, hangTimeout, r.name+" is ready", r.ready)
		works()
	}
	eventually(t, hangTimeout, "the cluster uses what is new", func() bool {
		return release.Level == wire.FeatureLevel || slices.ContainsFunc(c.replicas, func(r *replica) bool {
			return strings.Contains(r.log.String(), "feature level raised")
		})
	})
	upgrade(agent)
	works()
	writeFile(t, c.dir, "go", "", 0o644)
	if job := c.finish(long, hangTimeout); job.ExitCode != 3 {
		t.Errorf("the long job ended %s with %d, want 3", job.State, job.ExitCode)
	}
}
