package e2e

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// addAgentWithRemoteDir starts an agent that alone sees a file system which can hang.
func (c *cluster) addAgentWithRemoteDir(name string, settings ...string) (*process, *remoteDir) {
	mounts := newMountNamespace(c.t, nil)
	dir := mounts.mountRemote("")
	agent := c.addAgent(name, 8, settings...)
	agent.stop()
	startInNamespace := func() error {
		agent.start()
		return nil
	}
	mounts.run(startInNamespace)
	return agent, dir
}

func (c *cluster) awaitExplanation(id core.JobID, says string) {
	c.t.Helper()
	eventually(c.t, hangTimeout, "the explanation names "+says, func() bool {
		return strings.Contains(c.rowel("explain", id.String()), says)
	})
}

func (c *cluster) wantNewJobCompletes() {
	c.t.Helper()
	if job := c.finish(c.submit(c.script("bystander", "true"))[0], hangTimeout); job.State != core.JobCompleted {
		c.t.Errorf("a job that uses no such file is %s: %s", job.State, job.Message)
	}
}

func TestLaunchThatHangsIsExplainedAndEnds(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	_, home := c.addAgentWithRemoteDir("n1")
	c.wantNewJobCompletes()
	answer := home.hang()

	inDirectory, toOutput := c.script("directory", "true"), c.script("output", "true")
	inDirectory.Spec.WorkDir, inDirectory.Spec.TimeLimit = home.path, time.Hour
	toOutput.Spec.Output = filepath.Join(home.path, "out")
	ids := c.submit(inDirectory, toOutput)
	c.awaitExplanation(ids[0], home.path)
	c.awaitExplanation(ids[1], toOutput.Spec.Output)
	c.expire(ids[0])
	c.cancel(ids[1])
	for i, want := range []core.JobState{core.JobTimeout, core.JobCancelled} {
		if job := c.finish(ids[i], hangTimeout); job.State != want {
			t.Errorf("job %q is %s: %s", job.Spec.Name, job.State, job.Message)
		}
	}
	c.wantNewJobCompletes()

	answer()
	if job := c.finish(c.submit(toOutput)[0], hangTimeout); job.State != core.JobCompleted {
		t.Errorf("afterwards, a job is %s: %s", job.State, job.Message)
	}
}

func TestStepWhoseProgramHangsHoldsUpNoOtherStep(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	_, home := c.addAgentWithRemoteDir("n2")
	program := filepath.Join(home.path, "program")
	onSecondNode := rowel + " run --overlap -N1 -n1 -w n2 "
	job := c.script("steps", onSecondNode+"true; touch up; "+untilFile("hangs")+
		onSecondNode+program+" & "+untilFile("named")+onSecondNode+"touch other; "+untilFile("exit"))
	job.Spec.Nodes, job.Spec.Tasks = 2, 2
	id := c.submit(job)[0]
	c.waitForFile("up")
	home.hang()
	writeFile(t, c.dir, "hangs", "", 0o644)
	c.awaitExplanation(id, program)
	writeFile(t, c.dir, "named", "", 0o644)
	c.waitForFile("other")
	c.cancel(id)
	if ended := c.finish(id, hangTimeout); ended.State != core.JobCancelled {
		t.Errorf("the job is %s", ended.State)
	}
}

func TestStepThatUsesNoHungFileRuns(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	_, home := c.addAgentWithRemoteDir("n1")
	job := c.script("writer", "touch up; "+untilFile("hangs")+"echo result; "+untilFile("exit"))
	job.Spec.Output = filepath.Join(home.path, "out")
	id := c.submit(job)[0]
	c.waitForFile("up")
	c.rowel("scontrol", "notify", id.String(), "before") // the shim has finished the start
	answer := home.hang()
	writeFile(t, c.dir, "hangs", "", 0o644)
	c.awaitExplanation(id, "waits for "+job.Spec.Output)

	step := exec.CommandContext(t.Context(), rowel, "run", "--jobid", id.String(), "--overlap", "touch", "ran")
	step.Dir = c.dir
	step.Env = []string{"PATH=/usr/bin:/bin:" + home.path, "ROWEL_ADDR=" + c.replicas[0].api}
	if err := step.Start(); err != nil {
		t.Fatal(err)
	}
	c.waitForFile("ran")
	if err := step.Wait(); err != nil {
		t.Error(err)
	}

	answer()
	writeFile(t, c.dir, "exit", "", 0o644)
	c.finish(id, hangTimeout)
	if got := c.rowel("logs", id.String()); got != "rowel: error: before\nresult\n" {
		t.Errorf("the output is %q", got)
	}
}

func TestReadingOutputThatHangsCutsNoNodeOff(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	agent, home := c.addAgentWithRemoteDir("n1")
	job := c.script("writer", "echo result")
	job.Spec.Output = filepath.Join(home.path, "out")
	id := c.submit(job)[0]
	c.finish(id, hangTimeout)
	answer := home.hang()

	ctx, interrupt := context.WithTimeout(t.Context(), 2*time.Second)
	defer interrupt()
	logs := exec.CommandContext(ctx, rowel, "logs", id.String())
	logs.Env = []string{"ROWEL_ADDR=" + c.replicas[0].api}
	if err := logs.Run(); err == nil || ctx.Err() == nil {
		t.Fatal("the command did not wait for the output")
	}
	c.replicas[0].stop()
	c.replicas[0].start()
	c.wantNewJobCompletes()
	if code := agent.stop(); code != 0 {
		t.Errorf("the agent exits with %d", code)
	}
	answer()
}

func TestNodeWhoseSpoolHangsStaysConnectedAndIsAvoided(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 8)
	mounts := newMountNamespace(t, nil)
	disk := mounts.mountRemote("")
	agent := c.addAgent("n2", 8)
	agent.stop()
	mounts.bind(disk.path, filepath.Join(c.dir, "n2"))
	agent.log.reset()
	mounts.run(func() error {
		agent.start()
		return nil
	})
	awaitRegistration := func() {
		eventually(t, hangTimeout, "n2 registers", func() bool { return strings.Contains(agent.log.String(), "node registered") })
		agent.log.reset()
	}
	awaitRegistration()
	answer := disk.hang()

	job := c.script("wide", rowel+" run touch ran")
	job.Spec.Nodes, job.Spec.Tasks = 2, 2
	id := c.submit(job)[0]
	eventually(t, hangTimeout, "the status names the spool", func() bool { return strings.Contains(c.rowel("status"), "spool") })
	c.replicas[0].stop()
	c.replicas[0].start()
	awaitRegistration()

	answer()
	if ended := c.finish(id, hangTimeout); ended.State != core.JobCompleted {
		t.Errorf("the job is %s: %s", ended.State, ended.Message)
	}
}
