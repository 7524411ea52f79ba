package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestScrontabSurvivesAFailover(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.addAgent("n1", 2)
	entry := "#SCRON -t5 --mem=100 -D " + c.dir + "\n" + fmt.Sprintf("0 0 1 %d * ", time.Now().AddDate(0, 6, 0).Month()) +
		"touch $F.$SLURM_JOB_ID; until rm go; do sleep 0.1; done"
	table := "F=ran\n" + entry
	exits := func(want int, stdin string, args ...string) {
		t.Helper()
		if _, stderr, code := cli(t, c, stdin, args...); code != want || code == 0 && stderr != "" {
			t.Fatalf("%v exits with %d, want %d: %s", args, code, want, stderr)
		}
	}
	prints := func(want string, args ...string) {
		t.Helper()
		eventually(t, hangTimeout, fmt.Sprintf("%v prints %q", args, want), func() bool { return c.rowel(args...) == want })
	}
	queue := []string{"squeue", "-h", "-Si", "-o%i %t %r"}
	start := func(id string) { c.rowel("scontrol", "update", "JobId="+id, "StartTime=now") }

	exits(core.ExitFailure, table, "scrontab", "-")
	c.automate(t, "scrontab", `{"explicit_scancel": true}`)
	exits(0, table, "scrontab")
	exits(core.ExitFailure, "", "scrontab", "-l", "-r")
	exits(core.ExitFailure, "", "scrontab", "-")
	exits(core.ExitFailure, "61 * * * * x", "scrontab", "-")
	exits(core.ExitFailure, "", "scancel", "--me")
	exits(core.ExitFailure, "", "scancel", "1")
	exits(core.ExitFailure, "", "scancel", "1", "999")
	c.rowel("sacctmgr", "-i", "add", "qos", "one", "MaxSubmitJobsPerUser=1")
	exits(core.ExitFailure, strings.Repeat("#SCRON -q one\n@daily x\n", 2), "scrontab", "-")
	prints("1 PD BeginTime\n", queue...)
	start("1")
	c.waitForFile("ran.1")
	c.leader().kill()
	writeFile(t, c.dir, "go", "", 0o644)
	prints("1 PD BeginTime\n", queue...)
	prints(table, "scrontab", "-l")

	start("1")
	prints("1 R None\n", queue...)
	exits(0, table, "scrontab", "-")
	start("2")
	prints("1 R None\n2 PD Dependency\n", queue...)
	writeFile(t, c.dir, "go", "", 0o644)
	prints("2 R None\n", queue...)
	c.rowel("scontrol", "requeue", "2")
	prints("2 PD BeginTime\n", queue...)
	start("2")
	prints("2 R None\n", queue...)
	c.rowel("scontrol", "requeuehold", "2")
	eventually(t, hangTimeout, "the run is skipped", func() bool {
		jobs, _, err := c.client.Job(t.Context(), core.JobRef{ID: 2}, false)
		return err == nil && jobs[0].Spec.On().Begin.After(time.Now()) && jobs[0].Spec.On().Begin.Before(core.UndecidedBegin())
	})
	c.rowel("scontrol", "release", "2")
	prints("2 PD BeginTime\n", queue...)

	c.rowel("snapshot", "save", "before.snap")
	c.rowel("scrontab", "-r")
	c.rowel("snapshot", "restore", "before.snap")
	prints(table, "scrontab", "-l")
	start("2")
	prints("2 R None\n", queue...)
	writeFile(t, c.dir, "go", "", 0o644)
	prints("2 PD BeginTime\n", queue...)

	c.rowel("scancel", "--cron", "2")
	prints("", queue...)
	prints(strings.ReplaceAll(table, "\n", "\n#DISABLED: "), "scrontab", "-l")
	exits(0, "# empty\n", "scrontab", "-")
	prints("# empty\n", "scrontab", "-l")
	c.rowel("scrontab", "-r")
	exits(core.ExitFailure, "", "scrontab", "-l")
	c.rowel("plugin", "activate", c.install(t, testguest.File(t, "plugins/admission/require-account")).String())
	exits(core.ExitFailure, table, "scrontab", "-")
	prints("", queue...)
}
