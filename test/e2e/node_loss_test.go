package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// onTwoNodes adds two agents and returns a job on both.
func (c *cluster) onTwoNodes(script string) core.Submission {
	for _, name := range []string{"n1", "n2"} {
		agent := c.addAgent(name, 2)
		c.t.Cleanup(func() { // a lost agent is never told to end its jobs
			shims := childrenOf(c.t, agent.daemon())
			for _, shim := range shims {
				_ = syscall.Kill(shim, syscall.SIGTERM)
			}
			agent.kill()
			for began := time.Now(); slices.ContainsFunc(shims, alive) && time.Since(began) < hangTimeout; {
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	job := c.script("pair", script)
	job.Spec.Nodes, job.Spec.Tasks, job.Spec.Output = 2, 2, "out"
	return job
}

// hangAgent stops an agent until the test ends. Its links stay open.
func hangAgent(t *testing.T, agent *process) {
	if err := syscall.Kill(agent.daemon(), syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
}

const endlessTask = `sh -c 'echo began; exec sleep 600'`

func TestNoKillJobContinuesWithoutADeadNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "health { down_after = \"12s\" }\n")
	job := c.onTwoNodes(rowel + ` run ` + endlessTask + ` & ` + untilFile("second") +
		rowel + ` run --overlap ` + endlessTask + `; echo "cancelled: $?"; wait $!; echo "failed: $?"; ` +
		rowel + ` run -n1 sh -c 'echo later on $SLURMD_NODENAME'; ` + rowel + ` run -n1 -w n2 true; true`)
	job.Spec.Terms = &core.Terms{NoKill: true}
	id := c.submit(job)[0]
	c.awaitFile("out", "began", 2)
	writeFile(t, c.dir, "second", "", 0o644)
	c.awaitFile("out", "began", 4)
	hangAgent(t, c.agents[1])
	c.rowel("scancel", id.String()+".1")

	ended := c.finish(id, hangTimeout)
	out, _ := os.ReadFile(filepath.Join(c.dir, "out"))
	for _, want := range []string{"cancelled: 69", "failed: 69", "later on n1", "not available: node n2 is down"} {
		if !strings.Contains(string(out), want) || ended.State != core.JobCompleted {
			t.Errorf("the job ended %s, want %q in its output:\n%s", ended.State, want, out)
		}
	}
	eventually(t, hangTimeout, "the steps are accounted", func() bool {
		steps := c.rowel("sacct", "-nP", "-j", id.String(), "-o", "JobID,State")
		return strings.Contains(steps, ".0|NODE_FAIL") && strings.Contains(steps, ".1|CANCELLED")
	})
}

// TestOutsideStepEndsWithItsFirstNode has srun lose the step manager while the link to its node stays open.
func TestOutsideStepEndsWithItsFirstNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "health { down_after = \"12s\" }\n")
	id := c.submit(c.onTwoNodes("echo ready; " + endlessTask))[0]
	c.awaitFile("out", "ready", 1)
	ctx, cancel := timeout(t, hangTimeout)
	defer cancel()
	srun := exec.CommandContext(ctx, "sh", "-c", "exec "+rowel+" run --jobid="+id.String()+" -N1 -n1 -w n1 "+endlessTask+" > step 2>&1")
	srun.Dir, srun.Env = c.dir, append(os.Environ(), "ROWEL_ADDR="+c.addresses()[0])
	if err := srun.Start(); err != nil {
		t.Fatal(err)
	}
	c.awaitFile("step", "began", 1)
	hangAgent(t, c.agents[0])
	if err := srun.Wait(); srun.ProcessState.ExitCode() != core.ExitUnavailable {
		t.Fatalf("srun ended with %v", err)
	}
	c.awaitFile("step", "is no longer running", 1)
}

func TestRevokedNodeLosesItsLinksAndItsSteps(t *testing.T) {
	t.Parallel()
	testenv.Root(t, "run jobs with a client certificate for root")
	c := (&cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}).form(1, "", "health { down_after = \"1h\" }\n")
	run := rowel + " run -N1 -n1 --overlap "
	writeFile(t, c.dir, "on-n2", "trap '' TERM; "+run+`-w n1 sh -c 'echo $$ > pid; exec sleep 600'`+" & "+
		untilFile("go")+"timeout -s KILL 3 "+run+"-w n1 touch intruded; kill -9 $!; echo tried > tried", 0o644)
	job := c.onTwoNodes(run + `-w n2 sh on-n2; echo "step: $?"; ` + untilFile("tried"))
	job.Spec.Terms = &core.Terms{NoKill: true}
	id := c.submit(job)[0]
	c.awaitFile("pid", "\n", 1)
	text, _ := os.ReadFile(filepath.Join(c.dir, "pid"))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))

	c.rowel("tls", "revoke", "--address=unix:"+filepath.Join(c.replicas[0].data, "rowel.sock"), "agent", "n2")
	c.awaitFile("out", "the certificate of node n2 was revoked", 1)
	c.awaitFile("out", "step: 69", 1)
	eventually(t, hangTimeout, "the task that n2 started on n1 has ended", func() bool { return !alive(pid) })
	writeFile(t, c.dir, "go", "", 0o644)
	if ended := c.finish(id, hangTimeout); ended.State != core.JobCompleted {
		t.Errorf("the job ended %s: %s", ended.State, ended.Message)
	}
	if _, err := os.Stat(filepath.Join(c.dir, "intruded")); err == nil {
		t.Error("the revoked node started a task on its peer")
	}
}
