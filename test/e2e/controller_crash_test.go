package e2e

import (
	"context"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// TestKilledControllerForgetsNothingAcknowledged kills the only controller at random moments of a stream
// of submissions.
func TestKilledControllerForgetsNothingAcknowledged(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 4)
	marks, random := marksDir(t, c), seeded(t)
	got := &acknowledged{names: make(map[core.JobID]string)}
	ctx, cancel := context.WithCancel(t.Context())
	group := c.submitUntil(ctx, 4, got, marks)
	for range 10 {
		<-time.After(time.Duration(50+random.IntN(500)) * time.Millisecond)
		got.duringBurst(c.replicas[0].kill)
		c.replicas[0].start()
		eventually(t, hangTimeout, "the controller is ready again", c.replicas[0].ready)
	}
	cancel()
	group.Wait()
	c.checkRanOnce(got, marks)
}

// TestSmokeKilledLeaderLosesNothingAcknowledged kills the leader of three while clients that know all three go on
// submitting. No client may see an error that a retry with the same idempotency key does not resolve.
func TestSmokeKilledLeaderLosesNothingAcknowledged(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.addAgent("n1", 4)
	c.addAgent("n2", 4)
	marks, random := marksDir(t, c), seeded(t)
	got := &acknowledged{names: make(map[core.JobID]string)}
	ctx, cancel := context.WithCancel(t.Context())
	group := c.submitUntil(ctx, 4, got, marks)
	for range 5 {
		<-time.After(time.Duration(300+random.IntN(700)) * time.Millisecond)
		leader := c.leader()
		got.duringBurst(leader.kill)
		<-time.After(time.Duration(random.IntN(2000)) * time.Millisecond)
		leader.start()
		eventually(t, hangTimeout, leader.name+" is ready again", leader.ready)
	}
	cancel()
	group.Wait()
	c.checkRanOnce(got, marks)
}

// TestJobsOutliveTheirController ends a job while its controller is dead: the end is
// reported when the controller is back.
func TestJobsOutliveTheirController(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	id := c.submit(c.script("outlive", "touch began; "+untilFile("release")+"touch done; exit 7"))[0]
	c.waitForFile("began") // a job is RUNNING before its agent knows of it
	c.replicas[0].kill()
	writeFile(t, c.dir, "release", "", 0o644)
	c.waitForFile("done")
	c.replicas[0].start()
	ended := c.finish(id, hangTimeout)
	if ended.State != core.JobFailed || ended.ExitCode != 7 || ended.Attempt != 1 {
		t.Errorf("job ended %s with %d at attempt %d, want FAILED with 7 at attempt 1", ended.State, ended.ExitCode, ended.Attempt)
	}
}

// TestStoppedLeaderHandsOver ends the leader with SIGTERM: it exits 0 and another one
// leads.
func TestStoppedLeaderHandsOver(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	leader := c.leader()
	if code := leader.stop(); code != core.ExitOK {
		t.Errorf("the leader exited %d on SIGTERM, want 0", code)
	}
	if next := c.leader(); next == leader {
		t.Error("the stopped leader still leads")
	}
}
