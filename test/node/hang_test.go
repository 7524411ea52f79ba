//go:build node

package node

import (
	"context"
	"syscall"
	"testing"
	"time"
)

// awaitSurvivorsDrain waits until the node takes no job because a finished one has processes.
func (n *node) awaitSurvivorsDrain() {
	n.t.Helper()
	n.awaitOutput("survived SIGKILL", "sinfo", "-h", "-n", "n1", "-t", "drain", "-o", "%E")
}

// expectStateToLast watches the node for more than a heartbeat, which could end a drain.
func (n *node) expectStateToLast(want string) {
	n.t.Helper()
	const duration = 7 * time.Second
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(pollInterval) {
		if got := n.run("sinfo", "-h", "-n", "n1", "-o", "%T"); got != want {
			n.t.Fatalf("n1 is %s, want %s", got, want)
		}
	}
}

// startUnkillable hangs NFS under a job whose second thread then waits where SIGKILL does not reach it.
func (n *node) startUnkillable(owner user) *job {
	n.t.Helper()
	j := n.submit(owner, "workload fsync ~/synced-$SLURM_JOB_ID")
	n.awaitShell("test -s /srv" + owner.home() + "/synced-" + j.id)
	n.hangNFS()
	n.awaitBlocked(owner, "workload")
	return j
}

func TestHangDrainsTheNodeUntilAKilledThreadIsGone(t *testing.T) {
	n := useNode(t)
	bystander := n.start(bob, "echo x; pause")
	j := n.startUnkillable(ann)
	j.cancel()
	n.awaitSurvivorsDrain()
	j.awaitEnd("CANCELLED")
	bystander.finish()

	// The next agent must know of the survivors too.
	n.shell("systemctl restart rowel-agent")
	n.awaitOutput("x", "rowel", "logs", bystander.id) // it has connected
	n.expectStateToLast("drained")
	n.restoreNFS()
}

func TestHangOfTheOutputDrainsTheNodeAtOnce(t *testing.T) {
	n := useNode(t)
	j := n.start(ann, "echo x; pause; exec echo y", inHome(ann))
	n.hangNFS()
	j.resume()
	n.awaitBlocked(ann, "echo")
	j.cancel()
	n.awaitSurvivorsDrain()
	j.awaitEnd("CANCELLED")
	n.restoreNFS()
}

func TestHangOfTheOutputIsExplainedAndStopsNoStep(t *testing.T) {
	n := useNode(t)
	j := n.start(ann, "pause; until [[ -e "+localDir+"/end-$SLURM_JOB_ID ]]; do echo x; sleep 0.5; done", inHome(ann))
	n.hangNFS()
	j.resume()
	j.awaitExplanation("waits for /home/ann/")
	_, err := ann.run("srun", "--jobid="+j.id, "--overlap", "--chdir="+localDir, "touch", "end-"+j.id)
	n.check(err)
	n.restoreNFS()
	j.awaitEnd("COMPLETED")
}

func TestHangOfAReaderOfOutputHarmsNothing(t *testing.T) {
	n := useNode(t)
	bystander := n.start(bob, "pause")
	j := n.start(ann, "echo x; pause", inHome(ann))
	n.hangNFS()

	ctx, interrupt := context.WithTimeout(t.Context(), 5*time.Second)
	defer interrupt()
	out, err := ann.command(ctx, "rowel", "logs", j.id).CombinedOutput()
	t.Logf("rowel logs: %v: %s", err, out)
	j.explain() // it reads the output too

	n.restartController(syscall.SIGTERM)
	n.expectService()
	n.shell("timeout 30 systemctl restart rowel-agent")
	n.expectService()
	bystander.finish()

	n.restoreNFS()
	n.awaitOutput("x", "rowel", "logs", j.id)
	j.finish()
}

func TestHangOfALaunchEndsAtItsCancellation(t *testing.T) {
	n := useNode(t)
	n.hangNFS()
	launches := map[string]*job{
		"/home/ann/directory": n.submit(ann, "true", "--chdir=/home/ann/directory", "--output=/dev/null"),
		"/home/ann/output":    n.submit(ann, "true", "--output=/home/ann/output"),
		"/home/bob/input":     n.submit(bob, "true", "--input=/home/bob/input"),
		"/home/bob/program":   n.submit(bob, "srun /home/bob/program"),
	}
	for path, j := range launches {
		j.awaitRunning()
		j.awaitExplanation("waits for " + path)
	}
	n.expectService()
	n.shell("timeout 30 systemctl restart rowel-agent")
	n.expectService()

	for _, j := range launches {
		j.cancel()
	}
	for _, j := range launches {
		j.awaitEnd("CANCELLED")
	}
	n.restoreNFS()
}

func TestHangOfALaunchEndsAtItsTimeLimit(t *testing.T) {
	n := useNode(t)
	n.hangNFS()
	j := n.submit(ann, "true", inHome(ann), "--time=1")
	j.awaitExplanation("waits for /home/ann")
	j.awaitEnd("TIMEOUT")
	if elapsed := j.field("", "Elapsed"); elapsed > "00:01:15" {
		t.Errorf("a job with a limit of a minute has run for %s", elapsed)
	}
	n.restoreNFS()
}

func TestHangOfOneStepsProgramDelaysNoOtherStep(t *testing.T) {
	n := useNode(t)
	j := n.start(ann, `srun --overlap bash -c 'pause; echo output' | { read -r line; tell "$line"; } &
		until [[ -e go-$SLURM_JOB_ID ]]; do sleep 0.5; done
		srun --overlap ~/missing &
		until [[ -e end-$SLURM_JOB_ID ]]; do sleep 0.5; done
		srun --overlap true && tell later step
		wait`, "--mem=200")
	n.hangNFS()
	n.shell("touch " + localDir + "/go-" + j.id)
	j.awaitExplanation("waits for /home/ann/missing")

	j.resume()
	j.awaitMessage("output")
	n.shell("touch " + localDir + "/end-" + j.id)
	j.awaitMessage("later step")
	n.restoreNFS()
	j.finish()
}

func TestHangIsSurvivedByTheJobsThatWaitForIt(t *testing.T) {
	n := useNode(t)
	j := n.start(ann, "pause; srun dd of=result-$SLURM_JOB_ID conv=fsync <<<done", inHome(ann))
	n.hangNFS()
	j.resume()
	j.awaitExplanation("waits for /home/ann")
	n.expectService()
	n.restoreNFS()
	j.finish()
	n.shell("grep done /srv/home/ann/result-" + j.id)
}
