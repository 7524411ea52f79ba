package e2e

import (
	"os/exec"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// slowCheckpoint is a task that saves for longer than srun waits for the answer to its release.
const slowCheckpoint = `trap 'touch saving-$SLURM_JOB_ID; sleep 8; echo saved; exit 0' TERM
echo up >>up
while [ -e up ]; do sleep 0.05; done`

func TestTasksOnOtherNodesSaveWhenANodeIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "health { down_after = \"15s\" }\n") // the job with --no-kill waits for that
	c.addAgent("n1", 5, `kill_wait = "15s"`)
	c.addAgent("n2", 5, `kill_wait = "15s"`)
	writeFile(t, c.dir, "task", slowCheckpoint, 0o644)
	step := func(name string) string { return rowel + " srun -o " + name + ".out --het-group=0,1 sh task" }
	c.submitNoted("batch", step("batch"), "--no-requeue", "-wn1", ":", "--mem=10", "-wn2")
	c.submitNoted("survivor", rowel+` srun -N2 sh task >survivor.out; echo "status $?" >>survivor.out`, "-N2", "--no-kill")
	clients := map[core.JobID]*exec.Cmd{}
	for name, args := range map[string][]string{
		"wide": {"srun", "-o", "wide.out", "--mem=10", "-N2", "sh", "task"},
		"het":  {"srun", "-o", "het.out", "--mem=10", "-wn1", "sh", "task", ":", "-wn2", "sh", "task"},
		// Its command does not wait for the step. Had it ended before the first node's signal, the job would be COMPLETED.
		"alloc": {"salloc", "--mem=10", "-wn1", ":", "-wn2", "sh", "-c", step("alloc") + " & " + untilFile("saving-$SLURM_JOB_ID")},
	} {
		client, id := c.startClient(name, args[0], args[1:]...)
		if name != "wide" {
			id-- // the leader
		}
		clients[id] = client
	}
	c.awaitFile("up", "up", 10)

	hangAgent(t, c.agents[1])
	c.rowel("scontrol", "update", "nodename=n2", "state=down", "reason=test")
	for id, client := range clients {
		if err := client.Wait(); err == nil {
			t.Errorf("the client of job %d has succeeded", id)
		}
		if job := c.finish(id, hangTimeout); job.State != core.JobNodeFail {
			t.Errorf("job %s is %s", job.Spec.Name, job.State)
		}
	}
	for _, name := range []string{"batch", "wide", "het"} {
		c.awaitFile(name+".out", "saved", 1)
	}
	c.awaitFile("survivor.out", "saved\nstatus 69", 1)
}

// The job ends at once, so nothing reads the tasks' output any more.
func TestTasksOnOtherNodesSaveWhenTheFirstNodeIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 3, `kill_wait = "1m"`)
	c.addAgent("n2", 3, `kill_wait = "1m"`)
	const verboseCheckpoint = `trap 'sleep 1; seq 2000000; echo saved >>saved; exit 0' TERM
echo up >>up
while [ -e up ]; do sleep 0.05; done`
	writeFile(t, c.dir, "task", verboseCheckpoint, 0o644)
	const step = " srun -N1 -n1 -wn2 sh task"
	c.submitNoted("batch", rowel+step, "-N2", "--no-requeue")
	direct, _ := c.startClient("direct", "srun", "--mem=10", "-N2", "sh", "-c", `[ "$SLURM_PROCID" = 0 ] || exec sh task`)
	shell, _ := c.startClient("shell", "salloc", "--mem=10", "-N2", "sh", "-c", `trap 'kill -HUP $!; exit 1' HUP; `+rowel+step+" & wait; sleep 600 & wait")
	c.awaitFile("up", "up", 3)

	hangAgent(t, c.agents[0])
	began := time.Now()
	c.rowel("scontrol", "update", "nodename=n1", "state=down", "reason=test")
	if err := shell.Wait(); err == nil || time.Since(began) < 2*time.Second {
		t.Errorf("salloc has ended after %v, with %v", time.Since(began), err)
	}
	if err := direct.Wait(); err == nil {
		t.Error("srun has succeeded")
	}
	c.awaitFile("saved", "saved", 3)
}
