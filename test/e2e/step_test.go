package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestRunStartsTasksOnEveryNodeOfAJob has a script on the first of three nodes start five tasks.
func TestRunStartsTasksOnEveryNodeOfAJob(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 1, 3, 5, rowel+` run -l sh -c 'echo $SLURM_LOCALID $SLURMD_NODENAME "$SLURM_JOB_NODELIST" $ROWEL_NODE_ADDRESSES; exit $SLURM_PROCID'`)
	ended, lines := c.outputOf(job)
	all := " n[1-3] 127.0.0.1,127.0.0.1,127.0.0.1"
	want := []string{
		"0: 0 n1" + all, "1: 1 n1" + all, "2: 0 n2" + all, "3: 1 n2" + all, "4: 0 n3" + all,
		"srun: error: n1: task 1: Exited with exit code 1", "srun: error: n2: task 2: Exited with exit code 2",
		"srun: error: n2: task 3: Exited with exit code 3", "srun: error: n3: task 4: Exited with exit code 4",
	}
	if !slices.Equal(lines, want) || ended.ExitCode != 4 {
		t.Errorf("exit code %d, output %q; want 4, %q", ended.ExitCode, lines, want)
	}
}

// TestHooksRunOnEveryNodeWithTasks runs two steps, and has first the epilog fail on the second node, then the prolog, until
// the job itself has mended that.
func TestHooksRunOnEveryNodeWithTasks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	hook := writeFile(t, c.dir, "hook", fmt.Sprintf("#!/bin/sh\ncd %s\nat=$SLURM_SCRIPT_CONTEXT-$SLURMD_NODENAME\n"+
		"echo $at $SLURM_NODEID >> hooks\n[ ! -e $at ] || { echo no scratch disk; exit 4; }\n", c.dir), 0o755)
	for _, name := range []string{"n1", "n2"} {
		c.addAgent(name, 2, fmt.Sprintf("}\nhooks {\n  prolog = %q\n  epilog = %[1]q", hook)) // a block after the agent's
	}
	job := c.script("gang", rowel+" run echo ran && "+rowel+" run echo ran")
	job.Spec.Nodes, job.Spec.Tasks, job.Spec.Output = 2, 2, "out"
	drained := func(why string) {
		t.Helper()
		eventually(t, hangTimeout, "n2 is drained: "+why, func() bool { return strings.Contains(c.node("n2").DrainReason, why) })
		if c.node("n1").Drain {
			t.Errorf("n1 is drained too: %s", c.node("n1").DrainReason)
		}
	}

	broken := writeFile(t, c.dir, "epilog_slurmd-n2", "", 0o644)
	if ended, lines := c.outputOf(job); ended.State != core.JobCompleted || len(lines) != 4 {
		t.Errorf("the job ended %s with output %q, want COMPLETED with a word of each task", ended.State, lines)
	}
	drained("epilog " + hook + " on n2: exit code 4: no scratch disk")
	log, err := os.ReadFile(filepath.Join(c.dir, "hooks"))
	want := []string{"epilog_slurmd-n1 0", "epilog_slurmd-n2 1", "prolog_slurmd-n1 0", "prolog_slurmd-n2 1"}
	if got := sortedLines(string(log)); !slices.Equal(got, want) {
		t.Errorf("hooks ran as %q (%v), want %q", got, err, want)
	}

	mended := filepath.Join(c.dir, "prolog_slurmd-n2")
	if err := os.Rename(broken, mended); err != nil {
		t.Fatal(err)
	}
	c.rowel("node", "resume", "n2")
	why := "prolog " + hook + " on n2: exit code 4: no scratch disk"
	next := c.script("gang", fmt.Sprintf("%s run true && exit 9; rm %s; %[1]s run echo ran", rowel, mended))
	next.Spec.Nodes, next.Spec.Tasks, next.Spec.Output = 2, 2, "out"
	ended, lines := c.outputOf(next)
	if said := strings.Join(lines, "\n"); ended.ExitCode != 0 || strings.Count(said, "ran") != 2 || !strings.Contains(said, "node n2: cannot run tasks: "+why) {
		t.Errorf("the job ended %s with output %q, want that its first step failed because of the %s", ended.State, lines, why)
	}
	drained(why)
	eventually(t, hangTimeout, "the last epilogs have run", func() bool { // they write into the test's directory
		log, err := os.ReadFile(filepath.Join(c.dir, "hooks"))
		return err == nil && strings.Count(string(log), "epilog") == 5
	})
}

// TestTaskHooksRunAroundTheScriptAndEachTask has a script with two tasks on each of two nodes.
func TestTaskHooksRunAroundTheScriptAndEachTask(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	prolog := writeFile(t, c.dir, "prolog", "#!/bin/sh\necho export GREETING=hello-$SLURMD_NODENAME-$SLURM_PROCID\necho print prolog\n", 0o755)
	epilog := writeFile(t, c.dir, "epilog", fmt.Sprintf("#!/bin/sh\necho $SLURM_SCRIPT_CONTEXT $SLURMD_NODENAME $SLURM_PROCID >> %s/hooks\n", c.dir), 0o755)
	for _, name := range []string{"n1", "n2"} {
		c.addAgent(name, 2, fmt.Sprintf("}\nhooks {\n  task_prolog = %q\n  task_epilog = %q", prolog, epilog)) // a block after the agent's
	}
	job := c.script("gang", "echo script $GREETING; "+rowel+" run -l sh -c 'echo $GREETING; exit $SLURM_PROCID'")
	job.Spec.Nodes, job.Spec.Tasks, job.Spec.Output = 2, 4, "out"
	ended, lines := c.outputOf(job)
	want := []string{
		"0: hello-n1-0", "0: prolog", "1: hello-n1-1", "1: prolog", "2: hello-n2-2", "2: prolog", "3: hello-n2-3", "3: prolog",
		"prolog", "script hello-n1-0", "srun: error: n1: task 1: Exited with exit code 1",
		"srun: error: n2: task 2: Exited with exit code 2", "srun: error: n2: task 3: Exited with exit code 3",
	}
	if !slices.Equal(lines, want) || ended.ExitCode != 3 {
		t.Errorf("exit code %d, output %q; want 3, %q", ended.ExitCode, lines, want)
	}
	log, err := os.ReadFile(filepath.Join(c.dir, "hooks"))
	want = []string{"epilog_task n1 0", "epilog_task n1 0", "epilog_task n1 1", "epilog_task n2 2", "epilog_task n2 3"}
	if got := sortedLines(string(log)); !slices.Equal(got, want) {
		t.Errorf("epilogs ran as %q (%v), want %q", got, err, want)
	}
}

// TestUsageCountsTheTasksOnAllNodes has a task on each of two nodes. Even /bin/true and who starts it there take some time.
func TestUsageCountsTheTasksOnAllNodes(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 1, 2, 2, rowel+" run true")
	ended := c.finish(c.submit(job)[0], hangTimeout)
	if ended.State != core.JobCompleted {
		t.Fatalf("the job ended %s: %s", ended.State, ended.Message)
	}
	eventually(t, hangTimeout, "the history has what both nodes used", func() bool {
		jobs, _, err := c.client.History(t.Context(), api.HistoryFilter{IDs: []core.JobID{ended.ID}})
		if err != nil || len(jobs) != 1 {
			return false
		}
		there, all := jobs[0].Placements[1].Usage, jobs[0].Usage
		return there.CPUTime > 0 && there.MaxRSS > 0 && all.CPUTime > there.CPUTime
	})
}

// TestStepOutlivesAgentsAndTheLeader kills the leader and both agents while tasks run that need
// all of them to be heard.
func TestStepOutlivesAgentsAndTheLeader(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 3, 2, 2, rowel+` run sh -c 'echo began; while ! test -e go; do sleep 0.1; done; echo $SLURM_PROCID went; exit 3'`)
	id := c.submit(job)[0]
	eventually(t, hangTimeout, "both tasks run", func() bool {
		text, _ := os.ReadFile(filepath.Join(c.dir, "out"))
		return strings.Count(string(text), "began") == 2
	})
	c.leader().kill()
	for _, agent := range c.agents {
		agent.kill()
	}
	writeFile(t, c.dir, "go", "", 0o644)
	for _, agent := range c.agents {
		agent.start()
	}
	if ended := c.finish(id, hangTimeout); ended.ExitCode != 3 {
		t.Errorf("the job ended %s with %d (%s), want 3 from its tasks", ended.State, ended.ExitCode, ended.Message)
	}
	text, err := os.ReadFile(filepath.Join(c.dir, "out"))
	if strings.Count(string(text), "went") != 2 {
		t.Errorf("output %q (%v), want a word of each task", text, err)
	}
}

// TestAllocationIsUsedFromOutside starts tasks from a machine that is none of the job's.
func TestAllocationIsUsedFromOutside(t *testing.T) {
	t.Parallel()
	c, _ := gang(t, 1, 2, 2, "")
	stdout, stderr, code := cli(t, c, "a word\n", "alloc", "-N2", "-n2", "--", "sh", "-c", rowel+` run -l sh -c 'echo $SLURMD_NODENAME; cat'; env -u ROWEL_JOB_ID `+rowel+` run --jobid=$SLURM_JOB_ID -n1 echo by number; exit 5`)
	lines := sortedLines(stdout)
	if want := []string{"0: a word", "0: n1", "1: a word", "1: n2", "by number"}; !slices.Equal(lines, want) || code != 5 {
		t.Errorf("exit code %d, output %q, want 5 and %q\n%s", code, lines, want, stderr)
	}
	if job := c.finish(1, hangTimeout); job.State != core.JobFailed || job.ExitCode != 5 {
		t.Errorf("the job ended %s with %d, want the shell's 5", job.State, job.ExitCode)
	}
	stdout, stderr, code = cli(t, c, "", "run", "-N2", "-l", "sh", "-c", "echo $SLURMD_NODENAME; exit $SLURM_PROCID")
	if lines := sortedLines(stdout); !slices.Equal(lines, []string{"0: n1", "1: n2"}) || code != 1 {
		t.Errorf("run -N2: exit code %d, output %q\n%s", code, lines, stderr)
	}
	if stdout, stderr, code = cli(t, c, "a word\n", "run", "cat"); stdout != "a word\n" || code != 0 {
		t.Errorf("run cat: exit code %d, output %q\n%s", code, stdout, stderr)
	}
	stdout, stderr, code = inTerminal(t, c, `run --pty sh -c 'test -t 1 && stty size; exit 6'`)
	if !strings.Contains(stdout, "30 100") || code != 6 {
		t.Errorf("run --pty: exit code %d, output %q\n%s", code, stdout, stderr)
	}
	// A terminal shows the cluster anew at every look; that job is on the last page.
	stdout, stderr, code = inTerminal(t, c, "run --pty -J watcher "+rowel+" top --count 2 --every 100ms")
	if pages := strings.Split(stdout, "\x1b[H\x1b[J"); len(pages) != 3 || !strings.Contains(pages[2], "watcher") || code != 0 {
		t.Errorf("top: exit code %d, output %q\n%s", code, stdout, stderr)
	}
}

// inTerminal is cli for the words of a shell, on a terminal of 30 rows and 100 columns.
func inTerminal(t *testing.T, c *cluster, words string) (stdout, stderr string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), testenv.Program(t, "script", "bsdutils"), "-qec", "stty rows 30 cols 100; "+rowel+" "+words, os.DevNull)
	cmd.Dir, cmd.Env = c.dir, append(os.Environ(), "SHELL=/bin/sh", "ROWEL_ADDR="+strings.Join(c.addresses(), ","))
	var problems strings.Builder
	cmd.Stderr = &problems
	if _, err := cmd.StdinPipe(); err != nil { // script would pass on the end of its input
		t.Fatal(err)
	}
	out, _ := cmd.Output()
	return string(out), problems.String(), cmd.ProcessState.ExitCode()
}

// TestAttachFollowsAJobToItsEnd kills the leader in between.
func TestAttachFollowsAJobToItsEnd(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.addAgent("n1", 2)
	job := c.script("talker", "echo one; while ! test -e go; do sleep 0.1; done; echo two; exit 7")
	job.Spec.Output = ""
	id := c.submit(job)[0]
	time.AfterFunc(time.Second, func() {
		c.leader().kill()
		writeFile(t, c.dir, "go", "", 0o644)
	})
	stdout, stderr, code := cli(t, c, "", "attach", id.String())
	if stdout != "one\ntwo\n" || code != 7 {
		t.Errorf("exit code %d, output %q, want 7 and both words\n%s", code, stdout, stderr)
	}
}
