package e2e

import (
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// collectiveCheckpoint is a task that saves only once the step's other task has its signal too.
const collectiveCheckpoint = `save() {
	echo told >>"$1.told"
	until [ "$(wc -l <"$1.told")" = 2 ]; do sleep 0.05; done
	sleep 1 && echo saved >>saved
	exit 0
}
trap 'save "$1"' TERM
echo up >>up
while [ -e up ]; do sleep 0.05; done`

func TestShutdownStopsAllTasksOfAStepTogether(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 5, `kill_wait = "1m"`)
	c.addAgent("n2", 5, `kill_wait = "1m"`)
	writeFile(t, c.dir, "task", collectiveCheckpoint, 0o644)
	const report = `; echo "status $?" >>over`
	survivor := c.submitNoted("survivor", rowel+" run -N2 sh task survivor"+report, "-N2", "--no-kill")
	c.submitNoted("wide", rowel+" run -N2 sh task wide", "-N2", "--no-requeue")
	c.submitNoted("het", rowel+" run --het-group=0,1 sh task het", "--no-requeue", "-wn1", ":", "--mem=10", "-wn2")
	const apart = `for part in 0 1; do "$0" run --het-group=$part sh task apart & done; trap : TERM; wait; wait`
	c.submitNoted("apart", "sh -c '"+apart+"' "+rowel, "--no-requeue", "-wn1", ":", "--mem=10", "-wn2")
	client, _ := c.startClient("alloc", "salloc", "-N2", "--mem=10", rowel, "srun", "sh", "task", "alloc")
	c.awaitFile("up", "up", 10)

	c.rowel("agent", "--shutdown", "--config", filepath.Join(c.dir, "n2.hcl"))
	c.awaitFile("saved", "saved", 10)
	if err := client.Wait(); err == nil {
		t.Error("salloc has succeeded")
	}
	c.awaitFile("over", "status 69", 1)
	c.awaitOutput("NODE_FAIL", "sacct", "-n", "-j", survivor+".0", "--format=State")
	c.awaitOutput("RUNNING", "squeue", "-h", "-j", survivor, "--format=%T")
}

func TestShutdownSparesNoJobThatHasNoTasksThere(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	c.addAgent("n2", 2)
	const lateStep = `echo up >>up; until [ -e down ]; do sleep 0.05; done; `
	c.submitNoted("idle", "echo up >>up", "-N2", "--no-requeue")
	c.submitNoted("survivor", lateStep+rowel+` run -N1 -n1 -wn2 true 2>>over; echo "status $?" >>over`, "-N2", "--no-kill")
	c.awaitFile("up", "up", 2)

	c.rowel("agent", "--shutdown", "--config", filepath.Join(c.dir, "n2.hcl"))
	if job := c.finish(1, hangTimeout); job.State != core.JobNodeFail || job.Failed().Node != "n2" {
		t.Errorf("the job is %s, after a failure of %q", job.State, job.Failed().Node)
	}
	writeFile(t, c.dir, "down", "", 0o644)
	c.awaitFile("over", "status 69", 1)
	c.awaitFile("over", "shutting down", 1)
}
