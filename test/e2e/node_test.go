package e2e

import (
	"errors"
	"regexp"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// withoutControlGroups calls start on a thread for which this machine has no control groups. What that starts
// has none either.
func withoutControlGroups(t *testing.T, start func()) {
	t.Helper()
	done := make(chan error, 1)
	go func() {
		defer close(done)
		runtime.LockOSThread() // for good: the thread ends with its mounts
		err := unix.Unshare(unix.CLONE_NEWNS)
		if err == nil {
			err = errors.Join(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""), unix.Unmount("/sys/fs/cgroup", unix.MNT_DETACH))
		}
		if err == nil {
			start()
		}
		done <- err
	}()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// TestNodeShowTellsWhatIsWrongWithANode has an agent without control groups, whose clock is 90 seconds slow. It runs jobs all the same.
func TestNodeShowTellsWhatIsWrongWithANode(t *testing.T) {
	t.Parallel()
	testenv.Root(t, "hide the cgroup file system")
	if !canShiftClock {
		testenv.Missing(t, "amd64 to shift the clock of a process")
	}
	c := newCluster(t, 1, "")
	agent := c.addAgent("n1", 2)
	agent.stop()
	withoutControlGroups(t, agent.start)
	eventually(t, hangTimeout, "the agent's program has its clock", func() bool {
		_, _, err := findVDSO(agent.daemon())
		return err == nil
	})
	if err := shiftClock(agent.daemon(), -90*time.Second); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "a heartbeat tells of the clock", func() bool {
		node, err := c.client.Node(t.Context(), "n1", false)
		return err == nil && node.ClockSkew < -time.Minute
	})
	shown := c.rowel("node", "show", "n1")
	for _, want := range []string{
		`ClockSkew=-9\d\.\d+s`,
		`Lacks=memory, CPU and process limits of jobs are not enforced: cgroups are not available`,
	} {
		if !regexp.MustCompile(want).MatchString(shown) {
			t.Errorf("node show does not say %s:\n%s", want, shown)
		}
	}
	if job := c.finish(c.submit(c.script("plain", ""))[0], hangTimeout); job.State != core.JobCompleted {
		t.Errorf("a job ended %s: %s", job.State, job.Message)
	}
}
