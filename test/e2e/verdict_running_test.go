package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// rerunGrants are those that rowel init gives heal.
var rerunGrants = []string{"action:check", "action:blame", "action:requeue", "action:drain", "action:resume"}

// startHanging is startTraining for a job whose other ranks go on after one has failed.
func (s checkedSite) startHanging(nodes int, victim, failure string, options ...string) core.JobID {
	s.t.Helper()
	step := fmt.Sprintf("%s srun --kill-on-bad-exit=0 sh rank.sh %s '%s'", rowel, victim, failure)
	id := s.sbatch(step, append(options, "-Jtrain", fmt.Sprint("-N", nodes))...)
	s.awaitFile(id.String()+".out", "is training", nodes)
	return id
}

func TestJobWhoseOtherRanksHangIsBlamedAndRerunLikeOneThatExits(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 3, waivingSpec)
	s.activateHeal("", rerunGrants)
	id := s.startHanging(2, "n2", loseGPU, "-Alab", "--mail-type=REQUEUE")
	s.touch("crash")

	s.wantAttempts(id, "NODE_FAIL|n[1-2]|n2", "COMPLETED|n[1,3]|")
	wantInOrder(t, "explain", s.rowel("explain", id.String()), "NODE_FAIL", "node n2 has failed", "task 1 of step 0 on n2", "not billed")
	wantInOrder(t, "the first attempt's output", s.rowel("logs", id.String(), "--attempt=1"), "CUDA error")
	if output := s.contents(id.String() + ".out"); output != "" {
		t.Errorf("the job's file has more than the last attempt's output: %q", output)
	}
	wantInOrder(t, "the node", s.rowel("node", "show", "n2"), fmt.Sprint("Fault=command Attempts=1 LastJob=", id))
	s.awaitFile("mail", "Requeued", 1)
	wantInOrder(t, "the mail", s.contents("mail"), "fault was that of node n2", "CUDA error")
}

func TestRerunTruncatesTheOutputOnRequest(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 2, "")
	s.activateHeal("", rerunGrants)
	id := s.startTraining(1, "n1", loseGPU, "--open-mode=truncate")
	s.touch("crash")
	s.wantAttempts(id, "NODE_FAIL|n1|n1", "COMPLETED|n2|")
	if output := s.contents(id.String() + ".out"); output != "" {
		t.Errorf("the output is %q", output)
	}
}

func TestScriptThatIgnoresAFailedTaskSucceedsAndItsSuccessorAvoidsTheNode(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 2, "")
	s.activateHeal("", rerunGrants)
	s.touch("slow-checks")
	id := s.sbatch(untilFile("crash") + fmt.Sprintf("%s srun sh -c '%s'; echo finished", rowel, loseGPU))
	successor := s.sbatch("true", "--dependency=afterok:"+id.String())
	s.touch("crash")
	s.wantAttempts(id, "COMPLETED|n1|")
	s.awaitFile("probes", "n1\n", 2)
	if err := os.Remove(filepath.Join(s.dir, "slow-checks")); err != nil {
		t.Fatal(err)
	}
	s.wantAttempts(successor, "COMPLETED|n2|")
	s.awaitOutput("GPU has fallen off the bus", "explain", id.String())
	wantInOrder(t, "explain", s.rowel("explain", id.String()), "First failure: task 0 of step 0 on n1", "No node is blamed")
}

func TestAllocationOfSrunIsBlamedOnItsNode(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 2, "")
	s.activateHeal("", rerunGrants)
	if _, _, code := cli(t, s.cluster, "", "srun", "-n2", "-O", "-t5", "sh", "-c", `touch n1.fault; exit 7`); code != 7 {
		t.Errorf("srun exits with %d", code)
	}
	s.wantAttempts(1, "NODE_FAIL|n1|n1")
	if _, _, code := cli(t, s.cluster, "", "srun", "-n2", "-O", "-t5", "sh", "-c", "exit 3"); code != 3 {
		t.Errorf("srun exits with %d", code)
	}
	s.wantAttempts(2, "FAILED|n2|")
	wantInOrder(t, "explain", s.rowel("explain", "2"), "the checks of its nodes passed")
}

func TestClosedNodeEvictsNobodyUntilTheSiteCallsItBroken(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 3, "")
	s.rowel("plugin", "activate", "command", "--severity", "closed")
	s.activateHeal(`{"settle_seconds": 0}`, rerunGrants)
	id := s.startHanging(2, "n2", loseGPU)
	s.touch("crash")
	s.awaitOutput("the job runs on", "explain", id.String())

	_, warnings, _ := cli(t, s.cluster, "", "plugin", "activate", "command", "--severity", "broken", "--interval", "1s")
	wantInOrder(t, "the activation", warnings, "check command fails on 1 of 3 nodes (n2)", "GPU has fallen off the bus")
	s.wantAttempts(id, "NODE_FAIL|n[1-2]|n2", "COMPLETED|n[1,3]|")
}

func TestBrokenNodeDoesNotConsumeTheQueue(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 3, "")
	s.activateHeal("", rerunGrants)
	s.touch("slow-checks")
	s.touch("n1.fault")
	s.sbatch(`test ! -e "$SLURMD_NODENAME.fault" && echo done >>events`, "--array=1-30", "--no-requeue")
	s.awaitFile("events", "done", 25)
	if err := os.Remove(filepath.Join(s.dir, "slow-checks")); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "the array has ended", func() bool { return s.rowel("squeue", "-h") == "" })
	if done := strings.Count(s.contents("events"), "done"); done < 27 { // a very slow machine lets the node try twice more
		t.Errorf("%d of 30 jobs are lost", 30-done)
	}
}

func TestFailedRunCountsAtTheDeadlineAndStopsTheNodesStarts(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 2, "")
	s.rowel("plugin", "activate", "command", "--fail-after", "100")
	s.activateHeal(`{"check_seconds": 3}`, rerunGrants)
	id := s.startTraining(1, "n1", loseGPU)
	s.touch("crash")
	s.wantAttempts(id, "NODE_FAIL|n1|n1", "COMPLETED|n2|")
	wantInOrder(t, "the status", s.rowel("status"), "check command fails on n1, which start no job until it passes")
}
