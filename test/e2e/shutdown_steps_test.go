package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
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

// The tasks handle the signal and exit 0.
func TestStepThatANodeFailureEndsIsNoSuccess(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 4)
	c.addAgent("n2", 4)
	writeFile(t, c.dir, "task", `trap 'exit 0' TERM; echo up >>up; while [ -e up ]; do sleep 0.05; done`, 0o644)
	wide, _ := c.startClient("wide", "srun", "-N2", "--mem=10", "sh", "task")
	elsewhere, _ := c.startClient("elsewhere", "salloc", "-N2", "--mem=10", rowel, "srun", "-N1", "-n1", "-wn1", "sh", "task")
	c.awaitFile("up", "up", 3)
	c.rowel("agent", "--shutdown", "--config", filepath.Join(c.dir, "n2.hcl"))
	if err := wide.Wait(); err == nil {
		t.Error("srun has succeeded")
	}
	if err := elsewhere.Wait(); err == nil {
		t.Error("the step without tasks on the failed node has succeeded")
	}
}

func TestSrunServesAComponentThatOutlastsItsLeader(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2, `kill_wait = "1m"`)
	c.addAgent("n2", 2, `kill_wait = "1m"`)
	// srun asks every 10 s whether its job runs.
	writeFile(t, c.dir, "task", `trap 'sleep $1; echo saved; exit 0' TERM; echo up >>up; while [ -e up ]; do sleep 0.05; done`, 0o644)
	client, component := c.startClient("het", "srun", "-o", "out", "--mem=10", "-wn1", "sh", "task", "0", ":", "-wn2", "sh", "task", "20")
	c.awaitFile("up", "up", 2)

	c.rowel("agent", "--shutdown", "--config", filepath.Join(c.dir, "n1.hcl"))
	if err := client.Wait(); err == nil {
		t.Error("srun has succeeded")
	}
	c.awaitFile("out", "saved", 2)
	c.awaitOutput("NODE_FAIL", "sacct", "-nX", "-j", component.String(), "--format=State")
}

func TestSrunDoesNotCancelAJobThatANodeFailureEnds(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	epilog := writeFile(t, c.dir, "epilog", fmt.Sprintf("#!/bin/sh\nwhile [ -e %s/up ]; do sleep 0.05; done", c.dir), 0o755)
	c.addAgent("n1", 2)
	c.addAgent("n2", 2, fmt.Sprintf("}\nhooks {\n  epilog = %q", epilog))
	client, id := c.startClient("wide", "srun", "-N2", "--mem=10", "sh", "-c", "echo up >>up; exec sleep 600")
	c.awaitFile("up", "up", 2)

	c.rowel("agent", "--shutdown", "--config", filepath.Join(c.dir, "n1.hcl"))
	if err := client.Wait(); err == nil {
		t.Error("srun has succeeded")
	}
	if err := os.Remove(filepath.Join(c.dir, "up")); err != nil {
		t.Fatal(err)
	}
	if job := c.finish(id, hangTimeout); job.State != core.JobNodeFail {
		t.Errorf("the job is %s", job.State)
	}
}
