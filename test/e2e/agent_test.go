package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
)

// TestKilledAgentLosesNoJob kills an agent with SIGKILL again and again while jobs pass
// through it. Each must run once and end with its own exit code, and nothing that it
// started may be left. With ROWEL_TORTURE it is 50 kills and 500 jobs of up to 5 s.
func TestKilledAgentLosesNoJob(t *testing.T) {
	t.Parallel()
	kills, jobs, longest := 8, 80, 500
	if os.Getenv(torture) != "" {
		kills, jobs, longest = 50, 500, 5000
	}
	c := newCluster(t, 1, "")
	agent := c.addAgent("n1", 16)
	marks, random := marksDir(t, c), seeded(t)
	var all []core.Submission
	for i := range jobs {
		// The daemon in a session of its own must not outlive the job.
		all = append(all, c.script(fmt.Sprint("job-", i), fmt.Sprintf(
			"echo ran >> %s/%d; setsid sleep 300 & sleep %.3f; exit %d", marks, i, float64(100+random.IntN(longest-100))/1000, i%7)))
	}
	ids := c.submit(all...)
	for range kills {
		<-time.After(time.Duration(random.IntN(500)) * time.Millisecond)
		agent.kill()
		<-time.After(time.Duration(random.IntN(200)) * time.Millisecond)
		agent.start()
	}
	for i, id := range ids {
		job := c.finish(id, 5*time.Minute)
		if int(job.ExitCode) != i%7 || job.Signal != 0 || job.Attempt != 1 {
			t.Errorf("job %d ended %s with %d at attempt %d (%s), want exit code %d at attempt 1",
				id, job.State, job.ExitCode, job.Attempt, job.Message, i%7)
		}
		if text, err := os.ReadFile(filepath.Join(marks, fmt.Sprint(i))); string(text) != "ran\n" {
			t.Errorf("job %d left %q (%v), want that it ran once", id, text, err)
		}
	}
	c.finish(c.submit(c.script("started", ""))[0], hangTimeout) // an agent killed while it starts leaves its trial cgroup
	agent.kill()
	eventually(t, hangTimeout, "nothing is left of the agent's jobs", func() bool {
		return len(processesOf(t, filepath.Join(c.dir, "n1"))) == 0
	})
	if host, err := cgroup.Open(filepath.Join(c.dir, "n1", "spool")); err == nil {
		_ = host.Sweep(func(name string) bool {
			t.Errorf("control group %s is left", name)
			return false
		})
	}
}

// TestFullDiskFailsTheJobAndNeverItsAgent has a job write until the disk of the agent's
// spool is full.
func TestFullDiskFailsTheJobAndNeverItsAgent(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	d := newDisk(t, 16)
	if err := os.Symlink(d.path, filepath.Join(c.dir, "n1")); err != nil { // where addAgent puts the data
		t.Fatal(err)
	}
	agent := c.addAgent("n1", 1)
	run := func(body string) *core.Job {
		job := c.script("writer", body)
		job.Spec.Output = ""
		return c.finish(c.submit(job)[0], hangTimeout)
	}
	ended := run("head -c 100M /dev/zero")
	if ended.State != core.JobFailed || !strings.Contains(ended.Message, "no space left for the output file") {
		t.Errorf("the job that filled the disk ended %s: %q", ended.State, ended.Message)
	}
	next := c.submit(c.script("next", "true"))[0]
	eventually(t, hangTimeout, "the next job has run, or the node is drained", func() bool {
		jobs, _, err := c.client.Job(t.Context(), core.JobRef{ID: next}, false)
		return err == nil && jobs[0].State == core.JobCompleted || strings.Contains(c.node("n1").DrainReason, "no space left")
	})
	written, err := filepath.Glob(filepath.Join(d.path, "spool", "output", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range written {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	c.rowel("node", "resume", "n1")
	if ended = c.finish(next, hangTimeout); ended.State != core.JobCompleted || !alive(agent.cmd.Process.Pid) {
		t.Errorf("with room again a job ended %s: %q", ended.State, ended.Message)
	}
}

// TestJobOfALostNodeMovesAndItsFirstAttemptEnds cuts a node off for longer than its grace
// while its job runs. The job starts again elsewhere; once the node is back it ends what it
// still runs, and nothing that it says of that counts. It takes as long as heartbeats do.
func TestJobOfALostNodeMovesAndItsFirstAttemptEnds(t *testing.T) {
	t.Parallel()
	w := newWired(t, 4)
	w.replicas = w.replicas[:1] // the other three are nodes
	w.configure(0)
	text, err := os.ReadFile(w.replicas[0].config)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, w.dir, w.replicas[0].name+".hcl", string(text)+"health { down_after = \"6s\" }\n", 0o644)
	w.start(0)
	w.awaitReady(0)
	for i := 1; i <= 3; i++ {
		w.startNode(i)
	}
	marks := marksDir(t, w.cluster)
	job := w.script("wanderer", fmt.Sprintf("echo $$ > %s/$SLURMD_NODENAME; while ! test -e %[1]s/go; do sleep 0.1; done; exit 5", marks))
	job.Spec.Requeue = true
	id := w.submit(job)[0]
	first := w.nodeWith(marks, "")
	w.net.Isolate(first)
	second := w.nodeWith(marks, fmt.Sprint("n", first))
	if pid := pidFrom(t, marks, first); !alive(pid) {
		t.Error("the node that is cut off ended its job: nobody could have told it to")
	}
	w.net.Heal()
	eventually(t, hangTimeout, "the first attempt is ended", func() bool { return !alive(pidFrom(t, marks, first)) })
	if !alive(pidFrom(t, marks, second)) {
		t.Error("the second attempt was ended with the first")
	}
	writeFile(t, marks, "go", "", 0o644)
	ended := w.finish(id, hangTimeout)
	if ended.State != core.JobFailed || ended.ExitCode != 5 || ended.Attempt != 2 || ended.Placements[0].Node != fmt.Sprint("n", second) {
		t.Errorf("job ended %s with %d at attempt %d on %v, want exit code 5 of attempt 2 on n%d",
			ended.State, ended.ExitCode, ended.Attempt, ended.Placements, second)
	}
}

// startNode runs an agent on a machine of the network.
func (w *wired) startNode(i int) {
	w.t.Helper()
	name := fmt.Sprint("n", i)
	text := fmt.Sprintf("name = %q\ndata_dir = %q\ninsecure = true\n"+
		"agent {\n  controllers = [%q]\n  cpus = 1\n  kill_wait = \"1s\"\n  socket = \"none\"\n}\n",
		name, filepath.Join(w.dir, name), w.net.Hosts[0].At(6817))
	config := writeFile(w.t, w.dir, name+".hcl", text, 0o644)
	err := w.net.Hosts[i].Run(func() error {
		w.agents = append(w.agents, start(w.t, name, "agent", "-config", config))
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
	eventually(w.t, hangTimeout, "node "+name+" has registered", func() bool {
		_, err := w.client.Node(w.t.Context(), name, false)
		return err == nil
	})
}

// nodeWith waits until a job has left its mark on a node other than one, and returns the
// node's number.
func (w *wired) nodeWith(marks, other string) (node int) {
	w.t.Helper()
	eventually(w.t, hangTimeout, "the job runs on a node other than "+other, func() bool {
		for i := 1; i < len(w.net.Hosts); i++ {
			text, _ := os.ReadFile(filepath.Join(marks, fmt.Sprint("n", i)))
			if name := fmt.Sprint("n", i); name != other && bytes.HasSuffix(text, []byte("\n")) {
				node = i
			}
		}
		return node != 0
	})
	return node
}

func pidFrom(t *testing.T, marks string, node int) int {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(marks, fmt.Sprint("n", node)))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}
