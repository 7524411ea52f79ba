package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestDuplicateAgentTakesNoNodeWithJobsAtAFailover(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	node := c.addAgent("n1", 1)
	id := c.startGated("job")
	text, err := os.ReadFile(filepath.Join(c.dir, "n1.hcl"))
	if err != nil {
		t.Fatal(err)
	}
	config := writeFile(t, c.dir, "twin.hcl", strings.ReplaceAll(string(text), `/n1"`, `/twin"`), 0o644)
	node.kill()
	c.replicas[0].kill()
	c.replicas[0].start()
	start(t, "twin", "agent", "-config", config).awaitLogged("duplicate node name")
	node.start()
	c.finishGated("job", id)
}

func TestJobsLostDuringAnOutageAreNotBilledForIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "health { down_after = \"12s\" }\n")
	rebooted, dead := c.addAgent("n1", 1), c.addAgent("n2", 1)
	c.applySpec(noRequeue)
	ids := []core.JobID{c.startGated("a"), c.startGated("b")}
	c.replicas[0].kill()
	outage := time.Now()
	rebooted.kill()
	dead.kill()
	writeFile(t, c.dir, "a.go", "", 0o644)
	writeFile(t, c.dir, "b.go", "", 0o644)
	if err := os.Rename(filepath.Join(c.dir, "n1"), filepath.Join(c.dir, "lost")); err != nil {
		t.Fatal(err)
	}
	c.replicas[0].start()
	eventually(t, hangTimeout, "the controller is ready", c.replicas[0].ready)
	rebooted.start()
	for _, id := range ids {
		if job := c.finish(id, hangTimeout); job.State != core.JobNodeFail || job.EndedAt.After(outage) {
			t.Errorf("job %d ended %s (%s), %v after the outage began", id, job.State, job.Message, job.EndedAt.Sub(outage))
		}
	}
}

// TestRecoveryRunsNoFinishedAttemptAgain recovers from a controller that has missed the end of a job.
func TestRecoveryRunsNoFinishedAttemptAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	node := c.addAgent("n1", 1)
	c.applySpec(noRequeue)
	id := c.startGated("job")
	behind := c.leader()
	behind.kill()
	c.finishGated("job", id)
	eventually(t, hangTimeout, "the node has forgotten the job", func() bool {
		records, err := os.ReadDir(filepath.Join(c.dir, "n1", "spool", "jobs"))
		return err == nil && len(records) == 0
	})
	node.kill()
	for _, r := range c.replicas {
		r.kill()
	}
	if _, stderr, code := cli(t, c, "", "raft", "recover", behind.data, "--accept-data-loss"); code != core.ExitOK {
		t.Fatal(stderr)
	}
	behind.start()
	eventually(t, hangTimeout, "the controller is ready", behind.ready)
	node.start()
	if job := c.finish(id, hangTimeout); job.State != core.JobNodeFail {
		t.Errorf("the job whose end was lost is %s, want NODE_FAIL", job.State)
	}
	if job := c.finish(c.submit(c.script("new", `test "${SLURM_RESTART_COUNT-unset}" = unset`))[0], hangTimeout); job.State != core.JobCompleted {
		t.Errorf("a new job is told that it was restarted: %s", job.State)
	}
	if job := c.finish(c.submit(c.script("step", rowel+" run -n2 --overcommit true"))[0], hangTimeout); job.State != core.JobCompleted {
		t.Errorf("a job that starts a step after the recovery is %s", job.State)
	}
}
