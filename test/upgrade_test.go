package test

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

// TestDataOfTheFirstVersionIsTakenOver upgrades a controller that has run alone, and starts two more beside it. Its data
// directory is one that the first version left: jobs that are over, wait, are held or depend on others, most of them in a
// snapshot and the newest in the log.
func TestDataOfTheFirstVersionIsTakenOver(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir()}
	data := filepath.Join(c.dir, "ctl-1")
	if err := os.Mkdir(data, 0o755); err != nil {
		t.Fatal(err)
	}
	command(t, "tar", "-xzf", "testdata/first-version.tar.gz", "-C", data)
	c.form(3, "", "")
	for id, want := range map[core.JobID]core.JobState{
		1: core.JobCompleted, 2: core.JobFailed, 3: core.JobPending, 4: core.JobPending, 5: core.JobCancelled, 6: core.JobPending, 7: core.JobPending,
	} {
		jobs, _, err := c.client.Job(t.Context(), core.JobRef{ID: id}, false)
		if err != nil {
			t.Errorf("job %d: %v", id, err)
		} else if jobs[0].State != want {
			t.Errorf("job %d is %s, want %s", id, jobs[0].State, want)
		}
	}
	if id := c.submit(c.script("after", ""))[0]; id <= 7 {
		t.Errorf("job number %d was given out a second time", id)
	}
	eventually(t, hangTimeout, "all three have a vote", func() bool {
		members, _, err := c.client.Members(t.Context(), false)
		return err == nil && !slices.ContainsFunc(members, func(m *wire.MemberStatus) bool { return !m.GetVoter() })
	})
	c.replicas[0].kill() // the other two have it all
	eventually(t, hangTimeout, "another controller leads", func() bool { return c.replicas[1].leads() || c.replicas[2].leads() })
	if jobs, _, err := c.client.Job(t.Context(), core.JobRef{ID: 7}, false); err != nil || jobs[0].Spec.Name != "newest" {
		t.Errorf("job 7 without the controller that brought it: %v", err)
	}
}

// startUpgraded starts a stopped daemon of a release with the binary under test. An agent of 0.1.0 gets the key that
// keeps it off the machine's default socket.
func (p *process) startUpgraded() {
	p.t.Helper()
	if p.args[0] == "agent" && p.binary == testenv.ReleaseBinary(p.t) {
		edit(p.t, p.args[2], "agent {\n", "agent {\nsocket = \"none\"\n")
	}
	p.binary = rowel
	p.start()
}

// TestClusterIsUpgradedWhileItWorks does what docs/upgrading.md says, starting from each release: the controllers one
// after the other, the leader last, then the agent, whose job runs on.
func TestClusterIsUpgradedWhileItWorks(t *testing.T) {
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
