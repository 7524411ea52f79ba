package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

const waivingSpec = `
account "lab" {}
account "guests" {}
jobs { bill_node_failures = false }
priority {
  half_life  = "87600h"
  fair_share = 1
}`

func TestJobRerunsFirstWhenItsNodeFailsItsCheck(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 5, waivingSpec)
	s.activateHeal("", verdictGrants)
	rival := s.sbatch("echo rival >>events", "-Aguests", "-N4", "--hold")
	id := s.startTraining(4, "n3", loseGPU, "-Alab", "--nice=1000", "--mail-type=ALL")
	dependent := s.sbatch("echo dependent >>events", "-Aguests", "--dependency=afterok:"+id.String(), "--kill-on-invalid-dep=yes")
	s.rowel("scontrol", "release", rival.String())
	eventually(t, hangTimeout, "the attempt has used enough to show in a bill", func() bool {
		return s.number("sacct", "-nPX", "-j", id.String(), "-o", "ElapsedRaw") >= 2
	})
	s.touch("crash")

	s.wantAttempts(id, "NODE_FAIL|n[1-4]|n3", "COMPLETED|n[1-2,4-5]|")
	for _, other := range []core.JobID{rival, dependent} {
		if ended := s.finish(other, hangTimeout); ended.State != core.JobCompleted {
			t.Errorf("job %d ended %s: %s", other, ended.State, ended.Message)
		}
	}
	for _, later := range []string{"rival", "dependent"} {
		wantInOrder(t, "the order of jobs", s.contents("events"), "rerun", "rerun", "rerun", "rerun", later)
	}
	wantInOrder(t, "the node's reason", s.node("n3").Why(), "check command", "GPU has fallen off the bus")

	wantInOrder(t, "explain", s.rowel("explain", id.String()),
		"NODE_FAIL", "node n3 has failed", "GPU has fallen off the bus", "task 2 of step 0 on n3", "signal 9", "not billed")
	s.awaitFile("mail", "Requeued", 1)
	wantInOrder(t, "the mail", s.contents("mail"),
		"Requeued", "First failure: task 2 of step 0 on n3", "fault was that of node n3", "not billed")
	wantInOrder(t, "report", s.rowel("report"), "FAILED-NODE", "LOST-GPU-HOURS", "n3", "command")

	billed := strings.Fields(s.rowel("sacct", "-nPXD", "-j", id.String(), "-o", "CPUTimeRAW"))
	rerun, _ := strconv.Atoi(billed[1])
	if usage := s.number("sshare", "-nP", "-Alab", "-o", "RawUsage"); max(usage-rerun, rerun-usage) > 1 {
		t.Errorf("the account is billed %d CPU seconds, and the attempts have used %s", usage, billed)
	}
	want := []failureSum{{Node: "n3", Cause: "command", Attempts: 1}}
	if got := s.nodeFailures(); !slices.Equal(got, want) {
		t.Errorf("the report has the failures %+v, want %+v", got, want)
	}
}

// number returns the integer that a command prints first, or 0.
func (c *cluster) number(args ...string) (n int) {
	c.t.Helper()
	_, _ = fmt.Sscan(c.rowel(args...), &n)
	return n
}

type failureSum struct {
	Node, Cause string
	Attempts    int
}

func (c *cluster) nodeFailures() []failureSum {
	c.t.Helper()
	var report struct {
		NodeFailures []failureSum `json:"node_failures"`
	}
	if err := json.Unmarshal([]byte(c.rowel("report", "--json")), &report); err != nil {
		c.t.Fatal(err)
	}
	return report.NodeFailures
}

func TestUsersBugFailsOnceWithItsFirstFailure(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 2, "")
	s.activateHeal("", verdictGrants)
	id := s.startTraining(2, "n2", `echo "KeyError: learning_rate" >&2; exit 3`, "--requeue=expedite", "--mail-type=FAIL")
	dependent := s.sbatch("true", "--dependency=afterok:"+id.String(), "--kill-on-invalid-dep=yes")
	wantInOrder(t, "explain of the running job", s.rowel("explain", id.String()), "is RUNNING", "Its last output was", "is training")
	s.touch("crash")

	s.wantAttempts(id, "FAILED|n[1-2]|")
	findings := []string{
		"First failure: task 1 of step 0 on n2 exited with code 3", "Output around the first failure", "KeyError: learning_rate",
	}
	wantInOrder(t, "explain", s.rowel("explain", id.String()), findings...)
	record, diagnosis, _ := cli(t, s.cluster, "", "job", "show", id.String())
	wantInOrder(t, "job show", diagnosis+record, append(findings, "FirstFailure=task 1 of step 0 on n2")...)
	s.awaitFile("mail", "Failed", 1)
	wantInOrder(t, "the mail", s.contents("mail"), findings...)
	if ended := s.finish(dependent, hangTimeout); ended.State != core.JobCancelled {
		t.Errorf("the dependent job ended %s", ended.State)
	}
	// The failed task asks for a run on both nodes, and so does the job's end, unless it can share that run.
	if runs := strings.Count(s.contents("probes"), "\n"); runs < 4 || runs > 6 {
		t.Errorf("the check has run %d times, want once or twice more on each of the two nodes", runs)
	}
	wantInOrder(t, "the verdict", s.rowel("explain", id.String()), "No node is blamed", "the checks of its nodes passed")
	s.wantLines("sinfo -h -o %t:%D", "idle:2")
	if _, warnings, code := cli(t, s.cluster, "", "sbatch", "--hold", "--requeue=expedite", "--wrap", "true"); code != 0 || warnings != "" {
		t.Errorf("sbatch --requeue=expedite: exit %d with %q", code, warnings)
	}
}

func TestJobThatMayNotBeRequeuedEndsAsANodeFailure(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 2, "")
	s.activateHeal("", verdictGrants)
	id := s.startTraining(2, "n2", loseGPU, "--no-requeue")
	s.touch("crash")

	s.wantAttempts(id, "NODE_FAIL|n[1-2]|n2")
	record, diagnosis, _ := cli(t, s.cluster, "", "job", "show", id.String())
	wantInOrder(t, "job show", diagnosis+record, "First failure: task 1 of step 0 on n2 was killed by signal 9",
		"The fault was that of node n2", "GPU has fallen off the bus", "CUDA error", "FailedNode=n2")
	if strings.Contains(diagnosis, "not billed") {
		t.Errorf("by default, the attempt is billed:\n%s", diagnosis)
	}
}

func TestJobThatTripsTheCheckItselfIsRerunOnce(t *testing.T) {
	t.Parallel()
	// Neither the drain limit nor the detection of outages may be what stops it.
	s := newCheckedSite(t, 1, 3, "drain_limit { percent = 100 }")
	s.activateHeal(`{"outage_nodes": 0}`, verdictGrants)
	id := s.sbatch(loseGPU, "--requeue=expedite")

	s.wantAttempts(id, "NODE_FAIL|n1|n1", "FAILED|n2|")
	s.wantLines("sinfo -h -t idle -n n3 -o %t", "idle")
}

func TestSharedOutageRerunsNoJob(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 3, "")
	s.activateHeal("", verdictGrants)
	wide := s.startTraining(2, "n2", "exit 5")
	narrow := s.sbatch(untilFile("next") + "exit 5")
	s.touch("outage")
	s.touch("crash")
	s.wantAttempts(wide, "FAILED|n[1-2]|")

	s.touch("next") // the check of its only node cannot show that others fail too
	s.wantAttempts(narrow, "FAILED|n3|")
}

func TestHealChecksNoNodeUnlessTheSiteOptsIn(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 2, "")
	wantUnchecked := func(options ...string) {
		t.Helper()
		s.wantAttempts(s.sbatch(loseGPU, options...), "FAILED|n1|")
		if runs := strings.Count(s.contents("probes"), "\n"); runs != 2 {
			t.Errorf("the check has run %d times, want only its first run on each of the two nodes", runs)
		}
	}
	s.activateHeal("", repairGrants)
	wantUnchecked("--requeue=expedite")
	if status := s.rowel("status"); strings.Contains(status, "automation heal") {
		t.Errorf("heal warns without the new grants:\n%s", status)
	}

	s.activateHeal(`{"rerun": "expedite"}`, verdictGrants)
	wantUnchecked("--requeue")
	s.wantAttempts(s.sbatch(`test ! -e "$SLURMD_NODENAME.fault"`, "--requeue=expedite"), "NODE_FAIL|n1|n1", "COMPLETED|n2|")
}

func TestVerdictSurvivesAFailover(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 3, 3, "")
	s.activateHeal("", verdictGrants)
	id := s.startTraining(2, "n2", loseGPU)
	dependent := s.sbatch("true", "--dependency=afterok:"+id.String(), "--kill-on-invalid-dep=yes")
	s.touch("slow-checks")
	s.touch("crash")
	s.awaitFile("probes", "n2\n", 2)
	wantInOrder(t, "explain during the verdict", s.rowel("explain", id.String()), "First failure: task 1", "an automation decides")

	s.leader().kill()
	s.leader()
	if err := os.Remove(filepath.Join(s.dir, "slow-checks")); err != nil {
		t.Fatal(err)
	}
	s.wantAttempts(id, "NODE_FAIL|n[1-2]|n2", "COMPLETED|n[1,3]|")
	if ended := s.finish(dependent, hangTimeout); ended.State != core.JobCompleted {
		t.Errorf("the dependent job ended %s: %s", ended.State, ended.Message)
	}
	wantInOrder(t, "explain", s.rowel("explain", id.String()), "node n2 has failed", "task 1 of step 0 on n2")
}

// ownVerdictScript decides otherwise than heal: it also trusts an exit code, and reruns a job only for that.
const ownVerdictScript = `
rowel.automation {
  inputs = { "job-ends" },
  grants = { "action:check", "action:blame", "action:drain", "action:requeue" },
  run = function(request)
    for _, event in ipairs(request.events) do
      local job = event.job
      assert(event.kind ~= "refused", event.reason)
      if event.kind == "ending" then
        rowel.act { kind = "check", job = job.id }
      elseif event.kind == "checked" and #event.faults > 0 then
        local fault = event.faults[1]
        rowel.act { kind = "blame", job = job.id, nodes = { fault.node }, cause = "hardware", reason = fault.reason }
      elseif event.kind == "checked" and job.first_failure and job.first_failure.exit_code == 42 then
        local nodes = { job.first_failure.node }
        rowel.act { kind = "drain", nodes = nodes, reason = "the loss is not a number" }
        rowel.act { kind = "blame", job = job.id, nodes = nodes, cause = "nan", reason = "the loss is not a number" }
        rowel.act { kind = "requeue", job = job.id, ahead = true, reason = "on another node" }
      end
    end
  end,
}`

func TestSitesOwnAutomationGivesTheVerdict(t *testing.T) {
	t.Parallel()
	s := newCheckedSite(t, 1, 3, "")
	s.rowel("plugin", "activate", writeFile(t, s.dir, "verdict.lua", ownVerdictScript, 0o644),
		"--grant", "action:check", "--grant", "action:blame", "--grant", "action:drain", "--grant", "action:requeue")
	id := s.startTraining(2, "n2", "exit 42")
	s.touch("crash")
	s.wantAttempts(id, "NODE_FAIL|n[1-2]|n2", "COMPLETED|n[1,3]|")
	s.wantAttempts(s.sbatch("exit 1", "-wn1"), "FAILED|n1|")
	s.wantAttempts(s.sbatch(loseGPU, "-wn3", "--no-requeue"), "NODE_FAIL|n3|n3")

	var causes []string
	for _, sum := range s.nodeFailures() {
		causes = append(causes, sum.Node+" "+sum.Cause)
	}
	slices.Sort(causes)
	if want := []string{"n2 nan", "n3 hardware"}; !slices.Equal(causes, want) {
		t.Errorf("the report has the causes %q, want %q", causes, want)
	}
}
