package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testguest"
)

const clerkScript = `
rowel.automation {
  inputs = { "job-ends", "measured", "requests" },
  grants = { "action:hold_end", "action:requeue", "action:update", "action:signal", "action:submit" },
  run = function(request)
    for _, e in ipairs(request.events) do
      if e.kind == "ending" and e.job.state == "FAILED" and e.job.attempt == 1 then
        rowel.act { kind = "requeue", job = e.job.id, reason = "once more" }
        rowel.act { kind = "update", job = e.job.id, set = { mem_mib = 2 * e.job.request.mem_mib }, reason = "more memory" }
      elseif e.kind == "ended" and e.job.name == "waits" then
        rowel.act { kind = "submit", job = e.job.id, set = { job_name = "long", time_seconds = 7200 }, tag = "long", reason = "too long" }
        rowel.act { kind = "submit", job = e.job.id, set = { job_name = "copy" }, key = "copy", value = "1", reason = "again" }
      elseif e.kind == "refused" and e.tag == "long" then
        rowel.act { kind = "warn", reason = e.reason }
      end
    end
    for _, job in ipairs(request.running) do
      if job.name == "waits" and job.comment == "ready" then
        rowel.act { kind = "signal", job = job.id, signal = 10, scope = "script", reason = "go on" }
      end
    end
    rowel.wake(request.now + 1000)
  end,
}`

const oneHourRule = `
function slurm_job_submit(job)
  if job.time_limit > 60 then slurm.log_user("at most an hour") return slurm.ERROR end
  return slurm.SUCCESS
end
function slurm_job_modify() return slurm.SUCCESS end`

func TestAutomationDoesWhatAnOperatorDoes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	submit := func(name, script string, options ...string) (id core.JobID) {
		args := []string{"submit", "--parsable", "-J", name, "-t10", "--mem=100M", "-o/dev/null", "-D", c.dir, "--wrap", script}
		_, _ = fmt.Sscan(c.rowel(append(args, options...)...), &id)
		return id
	}
	c.install(t, testguest.File(t, "plugins/admission/lua"))
	c.rowel("plugin", "activate", "lua", "--file", writeFile(t, c.dir, "job_submit.lua", oneHourRule, 0o644))
	c.rowel("plugin", "activate", writeFile(t, c.dir, "clerk.lua", clerkScript, 0o644), "--grant", "action:hold_end", "--grant", "action:requeue",
		"--grant", "action:update", "--grant", "action:signal", "--grant", "action:submit")

	retried := submit("retried", `[ "$SLURM_MEM_PER_NODE" = 200 ]`)
	dependent := submit("dependent", "true", fmt.Sprint("--dependency=afterok:", retried), "--kill-on-invalid-dep=yes")
	c.rowel("wait", fmt.Sprint(retried))
	if ended := c.finish(dependent, hangTimeout); ended.State != core.JobCompleted {
		t.Errorf("the dependent job is %s", ended.State)
	}
	if states := c.rowel("sacct", "-nPXD", "-j", fmt.Sprint(retried), "-o", "State"); states != "FAILED\nCOMPLETED\n" {
		t.Errorf("the attempts are %q", states)
	}

	waits := submit("waits", `[ "$SLURM_JOB_NAME" != copy ] || { echo "$ROWEL_JOB_HINTS" >hints; mv hints copied; exit; }
		trap 'exit 0' USR1; touch trapped; while sleep 0.1; do :; done`)
	c.waitForFile("trapped")
	c.rowel("scontrol", "update", fmt.Sprint("JobId=", waits), "Comment=ready")
	c.waitForFile("copied")
	if hints, _ := os.ReadFile(filepath.Join(c.dir, "copied")); !strings.Contains(string(hints), "clerk.copy=1") {
		t.Errorf("the copy has the hints %q", hints)
	}
	eventually(t, hangTimeout, "the rule's refusal is the warning", func() bool {
		status, _ := c.client.Status(t.Context())
		return strings.Contains(strings.Join(status.GetWarnings(), "\n"), "at most an hour")
	})

	if audit := c.rowel("audit"); !strings.Contains(audit, fmt.Sprintf("job %d: again new_job=%d user=", waits, waits+1)) {
		t.Errorf("the audit log does not name the copy:\n%s", audit)
	}

	forged := c.script("forged", "true")
	forged.Spec.Terms = &core.Terms{Hints: core.Hints{"clerk.copy=1"}}
	if _, err := c.client.Submit(t.Context(), "forged", []core.Submission{forged}); core.CodeOf(err) != "hint_reserved" {
		t.Errorf("a forged annotation: %v", err)
	}
}

func TestOperatorSkipsAndReplaysARun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const receiver = `cd "$0"; input=$(cat); case $input in *'"name":"bad"'*) [ -e fixed ] || exit 22; esac; echo "$input" >>received`
	c := newCluster(t, 1, fmt.Sprintf("command \"export\" {\nargv = %s\n}\n", hclList([]string{"/bin/sh", "-c", receiver, dir})))
	c.addAgent("n1", 1)
	c.automate(t, "export", `{"max_batch": 1}`)
	received := func(count int) {
		eventually(t, hangTimeout, fmt.Sprint(count, " jobs are exported"), func() bool {
			text, _ := os.ReadFile(filepath.Join(dir, "received"))
			return strings.Count(string(text), "\n") == count
		})
	}
	runs := func(state string, count int) {
		eventually(t, hangTimeout, fmt.Sprint(count, " runs are ", state), func() bool {
			var listed struct{ Runs []struct{ Error string } }
			err := json.Unmarshal([]byte(c.rowel("plugin", "runs", "export", "--state", state, "--json")), &listed)
			return err == nil && len(listed.Runs) == count
		})
	}
	for _, name := range []string{"bad", "bad", "bad", "bad", "bad", "good"} {
		c.submit(c.script(name, "true"))
	}
	received(1)
	runs("retrying", 5)
	if table := c.rowel("plugin", "runs"); strings.Count(table, "exit status 22") != 5 {
		t.Error(table)
	}
	c.rowel("plugin", "runs", "--state", "retrying", "--skip")
	runs("retrying", 0)
	if input := c.rowel("plugin", "runs", "--state", "skipped", "--input"); strings.Count(input, `"name":"bad"`) != 5 {
		t.Error(input)
	}
	writeFile(t, dir, "fixed", "", 0o644)
	c.rowel("plugin", "runs", "--state", "skipped", "--replay")
	received(6)
	if _, err := c.client.Runs(t.Context(), client.RunFilter{Automation: "exprot"}); core.CodeOf(err) != "plugin_not_installed" {
		t.Errorf("the runs of a misspelled automation: %v", err)
	}
	runs("waiting,running,retrying,failed,skipped", 0)
}

func TestBrokenAutomationHoldsNoEnd(t *testing.T) {
	t.Parallel()
	const script = `rowel.automation {
  grants = { "action:hold_end" },
  run = function(request)
    for _, e in ipairs(request.events) do
      if e.job and e.job.name == "odd" then error("odd job") end
    end
  end,
  inputs = { "job-ends" },
}`
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	c.rowel("plugin", "activate", writeFile(t, c.dir, "broken.lua", script, 0o644), "--grant", "action:hold_end")
	for _, name := range []string{"odd", "next"} {
		id := c.submit(c.script(name, "true"))[0]
		job := c.finish(id, hangTimeout)
		if waited := time.Since(job.EndedAt); waited >= 30*time.Second { // the time for an answer
			t.Errorf("the end of job %q was held for %v", name, waited)
		}
	}
	if status := c.rowel("status"); !strings.Contains(status, "automation broken") {
		t.Errorf("status:\n%s", status)
	}
}
