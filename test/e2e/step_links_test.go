package e2e

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// relayed returns the sum of a relay counter, "messages" or "bytes", over all controllers.
func (c *cluster) relayed(unit string) (total float64) {
	c.t.Helper()
	for _, r := range c.replicas {
		response, err := http.Get("http://" + r.metrics + "/metrics")
		if err != nil {
			c.t.Fatal(err)
		}
		text, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		match := regexp.MustCompile(`(?m)^rowel_step_relay_` + unit + `_total (\S+)$`).FindSubmatch(text)
		if match == nil {
			c.t.Fatalf("%s has no counter of relayed %s (%v)", r.name, unit, err)
		}
		value, _ := strconv.ParseFloat(string(match[1]), 64)
		total += value
	}
	return total
}

// copyThroughSteps sends data to a task on each of two nodes and back, from a script and from outside the job.
func (c *cluster) copyThroughSteps() {
	c.t.Helper()
	data := strings.Repeat(rand.Text()+"\n", 100_000)
	writeFile(c.t, c.dir, "data", data, 0o644)
	job := c.script("copy", rowel+" run cat < data | wc -c")
	job.Spec.Nodes, job.Spec.Tasks, job.Spec.Output = 2, 2, "out"
	if ended, lines := c.outputOf(job); !slices.Equal(lines, []string{strconv.Itoa(2 * len(data))}) {
		c.t.Errorf("in a job: ended %s with output %q, want %d bytes", ended.State, lines, 2*len(data))
	}
	run := []string{"run", "-N2", "cat"}
	if c.secure != nil { // only the local socket needs no login
		run = slices.Insert(run, 1, "--address=unix:"+filepath.Join(c.replicas[0].data, "rowel.sock"))
	}
	stdout, stderr, code := cli(c.t, c, data, run...)
	if len(stdout) != 2*len(data) || code != 0 {
		c.t.Errorf("from outside: exit code %d and %d bytes, want %d\n%s", code, len(stdout), 2*len(data), stderr)
	}
}

func TestStepTrafficBypassesTheLeader(t *testing.T) {
	t.Parallel()
	checkDirectLinks(newCluster(t, 1, ""))
}

func TestStepTrafficBypassesTheLeaderWithTLS(t *testing.T) {
	t.Parallel()
	testenv.Root(t, "run jobs with a client certificate for root")
	checkDirectLinks((&cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}).form(1, "", ""))
}

func checkDirectLinks(c *cluster) {
	c.t.Helper()
	c.addAgent("n1", 2)
	c.addAgent("n2", 2)
	c.copyThroughSteps()
	if n := c.relayed("messages"); n != 0 {
		c.t.Errorf("the leader relayed %v messages", n)
	}
}

func TestStepsFallBackToTheRelay(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0") // it never accepts
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = silent.Close() })
	ports := freePorts(t, 2)
	for _, tc := range []struct {
		name, first, second, logged string
	}{
		{name: "switched off", second: "direct_links = false"},
		{name: "refused", second: fmt.Sprintf("advertise = %q", ports[0]), logged: "connection refused"},
		{name: "no answer", second: fmt.Sprintf("advertise = %q", silent.Addr()), logged: "timed out"},
		{
			name:  "another agent's key",
			first: fmt.Sprintf("listen = %q", ports[1]), second: fmt.Sprintf("advertise = %q", ports[1]), logged: "key mismatch",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, "")
			first := c.addAgent("n1", 2, tc.first)
			c.addAgent("n2", 2, tc.second)
			c.copyThroughSteps()
			if n := c.relayed("bytes"); n < 5e6 {
				t.Errorf("the leader relayed %v bytes, want at least the input and output of n2 for srun outside", n)
			}
			log := first.log.String()
			if n := strings.Count(log, "no direct link"); n != min(len(tc.logged), 1) || !strings.Contains(log, tc.logged) {
				t.Errorf("n1 logged the fallback %d times, want %q:\n%s", n, tc.logged, log)
			}
		})
	}
}

// TestStepsRunWithoutControllers starts the first step of a job after the controller and both agents were killed and
// only the agents are back. The next leader has to suspend, resume and end a host that it never saw start.
func TestStepsRunWithoutControllers(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 1, 2, 2, "echo ready; "+untilFile("go")+
		rowel+` run sh -c 'echo ran on $SLURMD_NODENAME'; echo "exit $?"; `+
		rowel+` run -N1 -n1 -w n2 sh -c 'echo $$ > pid; exec sleep 600'`)
	id := c.submit(job)[0]
	c.awaitFile("out", "ready", 1)
	for _, node := range []string{"n1", "n2"} {
		c.awaitFile(filepath.Join(node, "spool", "links", id.String()+".1"), "n2", 1)
	}
	c.replicas[0].kill()
	for _, agent := range c.agents {
		agent.kill()
		agent.start()
	}
	writeFile(t, c.dir, "go", "", 0o644)
	c.awaitFile("pid", "\n", 1)
	text, err := os.ReadFile(filepath.Join(c.dir, "out"))
	if want := []string{"exit 0", "ran on n1", "ran on n2", "ready"}; !slices.Equal(sortedLines(string(text)), want) {
		t.Fatalf("output %q (%v), want %q", text, err, want)
	}

	c.replicas[0].start()
	eventually(t, hangTimeout, "the controller is ready", c.replicas[0].ready)
	text, _ = os.ReadFile(filepath.Join(c.dir, "pid"))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	c.rowel("suspend", id.String())
	eventually(t, hangTimeout, "the task is suspended", func() bool { return isSuspended(pid) })
	c.rowel("resume", id.String())
	eventually(t, hangTimeout, "the task is resumed", func() bool { return !isSuspended(pid) })
	c.rowel("cancel", id.String())
	if ended := c.finish(id, hangTimeout); ended.State != core.JobCancelled {
		t.Errorf("the job ended %s: %s", ended.State, ended.Message)
	}
	eventually(t, hangTimeout, "the first step is accounted", func() bool {
		return strings.Contains(c.rowel("sacct", "-nP", "-j", id.String(), "-o", "JobID,State"), id.String()+".0|COMPLETED")
	})
	eventually(t, hangTimeout, "the host and the job's peers are gone from n2", func() bool {
		left, _ := filepath.Glob(filepath.Join(c.dir, "n2", "spool", "[jl]*", id.String()+".1"))
		return !alive(pid) && len(left) == 0
	})
}

// isSuspended reports whether a process is stopped by a signal or by the freezer of cgroup v1 or v2.
func isSuspended(pid int) bool {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	wchan, _ := os.ReadFile(fmt.Sprintf("/proc/%d/wchan", pid))
	return regexp.MustCompile(`\) [TD] `).Match(stat) || strings.Contains(string(wchan), "freezer")
}

// TestOutsideStepOutlivesControllersAndAgents has srun reconnect to restarted agents without a new grant.
func TestOutsideStepOutlivesControllersAndAgents(t *testing.T) {
	t.Parallel()
	c, _ := gang(t, 1, 2, 2, "")
	srun := exec.CommandContext(t.Context(), "sh", "-c",
		"exec "+rowel+` run -N2 sh -c 'echo began; `+untilFile("go")+`echo done; exit 3' > out 2>&1`)
	srun.Dir, srun.Env = c.dir, append(os.Environ(), "ROWEL_ADDR="+c.addresses()[0])
	if err := srun.Start(); err != nil {
		t.Fatal(err)
	}
	c.awaitFile("out", "began", 2)
	c.replicas[0].kill()
	for _, agent := range c.agents {
		agent.stop()
	}
	writeFile(t, c.dir, "go", "", 0o644)
	for _, agent := range c.agents {
		agent.start()
	}
	c.awaitFile("out", "done", 2)
	if err := srun.Wait(); srun.ProcessState.ExitCode() != 3 {
		t.Errorf("srun ended with %v, want the exit code 3 of its tasks", err)
	}
}

func TestStepStartsBesideABatchScript(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 1, 1, 1, "echo ready; "+untilFile("go"))
	id := c.submit(job)[0]
	c.awaitFile("out", "ready", 1)
	stdout, stderr, code := cli(t, c, "", "run", "--jobid="+id.String(), "--overlap", "sh", "-c", "echo $SLURMD_NODENAME")
	if stdout != "n1\n" || code != 0 {
		t.Errorf("exit code %d, output %q\n%s", code, stdout, stderr)
	}
	writeFile(t, c.dir, "go", "", 0o644)
	if ended := c.finish(id, hangTimeout); ended.State != core.JobCompleted {
		t.Errorf("the job ended %s: %s", ended.State, ended.Message)
	}
}
