package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

// TestAutomationsSurviveAFailover has all five shipped automations in the middle of their work when the leader is killed.
func TestAutomationsSurviveAFailover(t *testing.T) {
	t.Parallel()
	logs := t.TempDir()
	logged := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(logs, name))
		return string(text)
	}
	c := newCluster(t, 3, logCommand(logs, "export")+logCommand(logs, "suspend")+logCommand(logs, "resume"))
	waitUntil := func(what string, holds func() bool) { t.Helper(); eventually(t, hangTimeout, what, holds) }
	job := func(id core.JobID) *core.Job {
		jobs, _, err := c.client.Job(t.Context(), core.JobRef{ID: id}, false)
		if err != nil {
			return &core.Job{}
		}
		return jobs[0]
	}
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", `
		account "lab" {}
		account "free" {}
		partition "main" { default = true }
		partition "watched" {}
		node "cloud" {
		  cloud {
		    cpus       = 1
		    memory_mib = 8192
		  }
		}`, 0o644))
	fault := filepath.Join(logs, "fault")
	n1 := c.addAgent("n1", 1, "}\n"+logCommand(logs, "reboot")+
		fmt.Sprintf("command \"probe\" {\nargv = [\"/usr/bin/test\", \"!\", \"-e\", %q]", fault))
	c.addAgent("n2", 2)
	c.rowel("plugin", "activate", c.install(t, testguest.File(t, "plugins/check/command")).String(), "--grant", "command:probe",
		"--interval", "1s", "--fail-after", "1", "--recover-after", "1")
	c.automate(t, "export", "")
	c.activateHeal(`{"settle_seconds": 1}`, repairGrants)
	c.automate(t, "power", `{"exclude_nodes": ["n1", "n2"], "idle_seconds": 3}`)
	c.automate(t, "budget", `{"period": "never", "accounts": {"lab": {"cpu_hours": 1.5}}}`)
	c.automate(t, "idle", `{"partitions": ["watched"], "interval_seconds": 1, "warn_seconds": 0, "grace_seconds": 5, "cpu_percent": 50}`)
	waitUntil("the budget is set", func() bool { return strings.Contains(c.rowel("audit"), "account lab") })
	submit := func(node, script string, options ...string) (id core.JobID) {
		args := append([]string{"submit", "--parsable", "-t60", "-o/dev/null", "-D", c.dir, "-w", node, "--wrap", script}, options...)
		_, _ = fmt.Sscan(c.rowel(args...), &id)
		return id
	}
	healed := submit("n1", "echo >>starts; [ $(wc -l <starts) -gt 1 ] || sleep 1000", "-Afree")
	first, second := submit("n2", awaitFile("go"), "-Alab"), submit("n2", "true", "-Alab")
	burst := submit("cloud", "true", "-Afree")
	waitUntil("the second job lacks budget", func() bool { return job(second).Reason == "AssocGrpCPUMinutesLimit" })
	asleep := submit("n2", "sleep 1000", "-Afree", "-pwatched")
	c.waitForFile("starts")
	writeFile(t, logs, "fault", "", 0o644)
	waitUntil("the commands have run", func() bool { return logged("reboot") != "" && logged("resume") != "" })

	c.leader().kill()
	_ = os.Remove(fault)
	n1.kill()
	n1.start()
	c.addAgent("cloud", 1)
	writeFile(t, c.dir, "go", "", 0o644)
	for _, id := range []core.JobID{healed, first, second, burst, asleep} {
		waitUntil(fmt.Sprint("job ", id, " is exported"), func() bool { return strings.Contains(logged("export"), fmt.Sprintf(`{"id":%d,`, id)) })
		if ended := c.finish(id, hangTimeout); (ended.State == core.JobCompleted) == (id == asleep) {
			t.Errorf("job %d is %s, cancelled by %q", id, ended.State, ended.CancelledBy)
		}
	}
	waitUntil("the cloud node is suspended", func() bool { return strings.HasPrefix(logged("suspend"), "cloud\n") })
	if logged("reboot") != "\n" || job(healed).Attempt != 2 {
		t.Errorf("reboots %q, attempts %d", logged("reboot"), job(healed).Attempt)
	}
	c.rowel("scontrol", "reboot", "ASAP", "reason=kernel", "n1")
	waitUntil("scontrol reboot has run the command", func() bool { return logged("reboot") == "\n\n" })
	if shown := c.rowel("sinfo", "-h", "-pmain", "-nn1", "-o%t"); shown != "drain^\n" {
		t.Errorf("sinfo shows %q", shown)
	}
}
