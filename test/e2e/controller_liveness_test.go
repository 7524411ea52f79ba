package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// TestProbesAnswerOnBothPorts checks the defaults that a kubelet and a local check rely
// on.
func TestProbesAnswerOnBothPorts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	r := c.replicas[0]
	for _, port := range []string{r.probes, r.metrics} {
		for _, path := range []string{"/livez", "/readyz"} {
			if code := probe("http://" + port + path); code != http.StatusOK {
				t.Errorf("%s on %s answered %d", path, port, code)
			}
		}
	}
	if code := probe("http://" + r.metrics + "/metrics"); code != http.StatusOK {
		t.Errorf("/metrics answered %d", code)
	}
}

// TestSmokeDeadCoreExits70 takes the log store's file away from under a running controller.
func TestSmokeDeadCoreExits70(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	r := c.replicas[0]
	var store string
	err := filepath.Walk(r.data, func(path string, _ os.FileInfo, err error) error {
		if filepath.Base(path) == "raft.db" {
			store = path
		}
		return err
	})
	if err != nil || store == "" {
		t.Fatalf("no raft.db under %s: %v", r.data, err)
	}
	if err := os.Remove(store); err != nil {
		t.Fatal(err)
	}
	if code := r.wait(10 * time.Second); code != core.ExitCoreDied {
		t.Errorf("the controller exited %d, want 70", code)
	}
	if n := strings.Count(r.log.String(), "[ERROR]"); n != 1 {
		t.Errorf("%d error lines, want exactly one:\n%s", n, r.log.tail(20))
	}
}

// TestTakenPortIsNamed starts a second controller on one port after the other of the first.
func TestTakenPortIsNamed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	r := c.replicas[0]
	for _, taken := range []string{r.api, r.raft, r.probes, r.metrics} {
		second := r.twin(filepath.Join(c.dir, "other"), taken)
		if code := second.wait(hangTimeout); code != core.ExitUnavailable {
			t.Errorf("exit %d, want %d", code, core.ExitUnavailable)
		}
		if !strings.Contains(second.log.String(), taken) {
			t.Errorf("the taken port %s is not named:\n%s", taken, second.log.tail(5))
		}
	}
}

// twin starts a second controller with the configuration of this one, but on other data
// and on ports of its own, except for those that are kept.
func (r *replica) twin(data string, kept ...string) *replica {
	r.t.Helper()
	text, err := os.ReadFile(r.config)
	if err != nil {
		r.t.Fatal(err)
	}
	lendMachineCode(r.t, data)
	ports := freePorts(r.t, 4)
	for i, port := range []string{r.api, r.raft, r.probes, r.metrics} {
		if slices.Contains(kept, port) {
			ports[i] = port
		}
	}
	config := strings.NewReplacer(r.data, data, r.api, ports[0], r.raft, ports[1], r.probes, ports[2], r.metrics, ports[3]).Replace(string(text))
	return &replica{
		process: start(r.t, "twin", "controller", "-config", writeFile(r.t, r.t.TempDir(), "twin.hcl", config, 0o644)),
		api:     ports[0], raft: ports[1], probes: ports[2], metrics: ports[3],
	}
}

// TestProbesThatAreOffOpenNoPort looks for them at the port that they would have.
func TestProbesThatAreOffOpenNoPort(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	lendMachineCode(t, data)
	ports := freePorts(t, 4)
	config := fmt.Sprintf("data_dir = %q\ninsecure = true\napi { listen = %q }\nraft { listen = %q }\nmetrics { listen = %q }\nprobes {\n  enabled = false\n  listen = %q\n}\n",
		data, ports[0], ports[1], ports[2], ports[3])
	start(t, "silent", "controller", "-config", writeFile(t, t.TempDir(), "silent.hcl", config, 0o644))
	eventually(t, hangTimeout, "the controller is ready", func() bool { return probe("http://"+ports[2]+"/readyz") == http.StatusOK })
	if conn, err := net.Dial("tcp", ports[3]); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("somebody listens on the probes' port: %v, %v", conn, err)
	}
}

// TestLockedDataDirectoryIsNamed starts a second controller on the first one's data.
func TestLockedDataDirectoryIsNamed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	r := c.replicas[0]
	second := r.twin(r.data)
	if code := second.wait(hangTimeout); code != core.ExitCannotOpen {
		t.Errorf("exit %d, want %d", code, core.ExitCannotOpen)
	}
	if !strings.Contains(second.log.String(), r.data) {
		t.Errorf("the locked directory is not named:\n%s", second.log.tail(5))
	}
	if !r.ready() {
		t.Error("the first controller is no longer ready")
	}
}

// TestAgentsLeaveALeaderThatCannotEnd freezes the leader's disk. The kernel keeps its process, connections and
// all, until the disk answers: it closes its agents' streams before that.
func TestAgentsLeaveALeaderThatCannotEnd(t *testing.T) {
	t.Parallel()
	disks := []*disk{newDisk(t, 64), newDisk(t, 64), newDisk(t, 64)}
	c := newClusterWith(t, 3, smallDisk, "", disks...)
	agent := c.addAgent("n1", 2)
	leader := c.leader()
	frozen := disks[c.indexOf(leader)]
	t.Cleanup(frozen.thaw) // before the process is waited for
	frozen.freezes()
	if code := leader.wait(hangTimeout); code != core.ExitCoreDied {
		t.Errorf("the controller exited %d, want 70", code)
	}
	if job := c.finish(c.submit(c.script("after", ""))[0], hangTimeout); job.State != core.JobCompleted {
		t.Errorf("the job ended %s", job.State)
	}
	for line := range strings.Lines(agent.log.String()) {
		if strings.Contains(line, "no connection to the leader") && strings.Contains(line, "timed out") {
			t.Errorf("the agent had to find out by itself: %s", line)
		}
	}
}

// TestPausedLeaderIsReplaced stops the leader's process for longer than its lease and
// lets it go on: it comes back as a follower, and nothing acknowledged is lost.
func TestPausedLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.addAgent("n1", 2)
	old := c.leader()
	var ids []core.JobID
	for range 20 {
		ids = append(ids, c.submit(c.script("before", ""))...)
	}
	signal := func(s syscall.Signal) {
		if err := syscall.Kill(old.daemon(), s); err != nil {
			t.Fatal(err)
		}
	}
	signal(syscall.SIGSTOP)
	resumed := false
	defer func() {
		if !resumed {
			signal(syscall.SIGCONT)
		}
	}()
	eventually(t, 15*time.Second, "another controller leads", func() bool {
		for _, r := range c.replicas {
			if r != old && r.leads() {
				return true
			}
		}
		return false
	})
	for range 20 {
		ids = append(ids, c.submit(c.script("during", ""))...)
	}
	signal(syscall.SIGCONT)
	resumed = true
	for _, id := range ids {
		if job := c.finish(id, hangTimeout); job.State != core.JobCompleted {
			t.Errorf("job %d ended %s", id, job.State)
		}
	}
}
