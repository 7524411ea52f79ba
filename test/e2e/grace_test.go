package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

const graceSpec = `
partition "spare" {
  preempt = "cancel"
  jobs { grace_time = "1h" }
}
partition "owner" { tier = 2 }
`

func TestExitWithinAGraceTimeDuringAnOutageIsNoResult(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const inService, afterRebuild = "in service", "after a rebuild"
	for _, name := range []string{inService, afterRebuild} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, "health { down_after = \"10s\" }\n")
			agent := c.addAgent("n1", 2)
			c.applySpec(graceSpec)
			script := rowel + " srun sh -c 'echo ran >>tasks; exec sleep 600'\n" +
				"echo over >>step; " + awaitFile("saved") + "; echo over >>script"
			victim := c.sbatch(script, "-pspare", "--mem=10", "--no-requeue").String()
			c.awaitFile("tasks", "ran", 1)
			backup := filepath.Join(c.dir, "nightly.backup")
			c.rowel("backup", "save", backup)

			c.sbatch("true", "-powner", "--exclusive")
			c.awaitFile("step", "over", 1)
			agent.stop()
			c.touch("saved")
			c.awaitFile("script", "over", 1)
			if name == afterRebuild {
				c.loseController()
				c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)
			} else {
				c.awaitOutput("down", "sinfo", "-h", "--format=%T")
			}
			agent.start()

			c.rowel("srun", "--exclusive", "true") // which follows the node's reports
			state := strings.TrimSpace(c.rowel("sacct", "-Xn", "-j", victim, "--format=State"))
			if state != "NODE_FAIL" && state != "PREEMPTED" {
				t.Errorf("the preempted job is %s", state)
			}
		})
	}
}
