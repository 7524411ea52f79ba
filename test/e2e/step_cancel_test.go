package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// The first node's task ends at once, and with it the step manager. The others take longer than srun waits for that.
func TestCancelledJobDeliversTheLastOutputOfEveryNode(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	for _, node := range []string{"n1", "n2", "n3"} {
		c.addAgent(node, 1, `kill_wait = "1m"`)
	}
	const task = `trap 'sleep $((SLURM_NODEID * 2)); echo "last $SLURM_NODEID"; exit 3' TERM
echo up >> up; while :; do sleep 0.05; done`
	srun := exec.CommandContext(t.Context(), rowel, "run", "-N3", "sh", "-c", task)
	srun.Dir, srun.Env = c.dir, append(os.Environ(), "ROWEL_ADDR="+strings.Join(c.addresses(), ","))
	var stdout, stderr strings.Builder
	srun.Stdout, srun.Stderr = &stdout, &stderr
	if err := srun.Start(); err != nil {
		t.Fatal(err)
	}
	c.awaitFile("up", "up", 3)
	c.rowel("cancel", "1")
	_ = srun.Wait() // the exit code is checked
	got, code := strings.Join(sortedLines(stdout.String()), ", "), srun.ProcessState.ExitCode()
	if got != "last 0, last 1, last 2" || code != 3 || !strings.Contains(stderr.String(), "job 1 ended as CANCELLED") {
		t.Errorf("srun printed %q and exited with %d\n%s", got, code, &stderr)
	}
}

// A pipeline must not go on after tasks that have only saved a checkpoint.
func TestSrunFailsIfItsJobIsStoppedAlthoughItsTasksSucceed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	for _, node := range []string{"n1", "n2"} {
		c.addAgent(node, 1, `kill_wait = "1m"`)
	}
	var job core.JobID
	for _, state := range []core.JobState{core.JobCancelled, core.JobTimeout} {
		for nodes := 1; nodes <= 2; nodes++ {
			job++
			marks := fmt.Sprint("marks", job)
			task := fmt.Sprintf(`trap 'echo saved >> %s; exit 0' TERM; echo up >> %[1]s; while :; do sleep 0.05; done`, marks)
			srun := exec.CommandContext(t.Context(), rowel, "srun", fmt.Sprint("-N", nodes), "--time=60", "sh", "-c", task)
			srun.Dir, srun.Env = c.dir, append(os.Environ(), "ROWEL_ADDR="+strings.Join(c.addresses(), ","))
			var stderr strings.Builder
			srun.Stderr = &stderr
			if err := srun.Start(); err != nil {
				t.Fatal(err)
			}
			c.awaitFile(marks, "up", nodes)
			if state == core.JobCancelled {
				c.rowel("cancel", job.String())
			} else {
				c.expire(job)
			}
			_ = srun.Wait() // the exit code is checked
			code, saved := srun.ProcessState.ExitCode(), strings.Count(c.contents(marks), "saved")
			if ended := c.finish(job, hangTimeout); code != 1 || saved != nodes || ended.State != state {
				t.Errorf("%s on %d nodes: the job ended %s, %d tasks handled the signal, and srun exited with %d\n%s",
					state, nodes, ended.State, saved, code, &stderr)
			}
		}
	}
}

func TestSrunInAScriptFailsIfItIsStoppedAlthoughItsTasksSucceed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	for _, node := range []string{"n1", "n2"} {
		c.addAgent(node, 1, `kill_wait = "1m"`)
	}
	cancel := func(job core.JobID) { c.rowel("cancel", job.String()) }
	for i, test := range []struct {
		nodes int
		stop  func(core.JobID)
	}{{1, cancel}, {2, cancel}, {2, c.expire}} {
		marks := fmt.Sprint("marks", i)
		task := fmt.Sprintf(`trap "exit 0" TERM; echo up >> %s; while :; do sleep 0.05; done`, marks)
		script := fmt.Sprintf(`trap : TERM; %s srun sh -c '%s'; echo "code $?" >> %s`, rowel, task, marks)
		job := c.sbatch(script, fmt.Sprint("-N", test.nodes))
		c.awaitFile(marks, "up", test.nodes)
		test.stop(job)
		c.finish(job, hangTimeout)
		if got := c.contents(marks); !strings.HasSuffix(strings.TrimSpace(got), "code 1") {
			t.Errorf("case %d: the script wrote %q", i, got)
		}
	}
}

// The node may accept the exit code before it hears of the cancellation.
func TestAllocationThatIsCancelledAsItsCommandSucceeds(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 1, "")
	for job := 1; job <= 20; job++ {
		salloc := exec.CommandContext(t.Context(), rowel, "salloc", "sh", "-c", fmt.Sprint(`trap "" HUP; `, rowel, " cancel ", job))
		salloc.Dir, salloc.Env = c.dir, append(os.Environ(), "ROWEL_ADDR="+strings.Join(c.addresses(), ","))
		out, _ := salloc.CombinedOutput() // the exit code is checked
		if code := salloc.ProcessState.ExitCode(); code != 1 || !strings.Contains(string(out), "has been revoked") {
			t.Fatalf("salloc of job %d exited with %d\n%s", job, code, out)
		}
	}
}

func TestAllocationEndsWhileItsEpilogRuns(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	epilog := writeFile(t, c.dir, "epilog", fmt.Sprintf("#!/bin/sh\nuntil test -e %s/go$SLURM_JOB_ID; do sleep 0.1; done\n", c.dir), 0o755)
	c.addAgent("n1", 1, fmt.Sprintf("}\nhooks {\n  epilog = %q", epilog))
	for want, script := range []string{"true", `trap "" HUP; ` + rowel + " cancel $SLURM_JOB_ID"} {
		salloc := exec.CommandContext(t.Context(), rowel, "salloc", "sh", "-c", script)
		salloc.Dir, salloc.Env = c.dir, append(os.Environ(), "ROWEL_ADDR="+strings.Join(c.addresses(), ","))
		out, _ := salloc.CombinedOutput() // the exit code is checked
		if code := salloc.ProcessState.ExitCode(); code != want {
			t.Errorf("%s: salloc exited with %d\n%s", script, code, out)
		}
		writeFile(t, c.dir, fmt.Sprint("go", want+1), "", 0o644)
	}
}
