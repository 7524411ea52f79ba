package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestSuccessfulJobsRunOnce lets two jobs exit 0 while their agent is stopped, and then reboots the node.
func TestSuccessfulJobsRunOnce(t *testing.T) {
	t.Parallel()
	testenv.Root(t, "change the boot ID in a mount namespace")
	for name, meanwhile := range map[string]func(*cluster){
		"controller down": func(c *cluster) { c.replicas[0].kill(); c.replicas[0].start() },
		"node marked down": func(c *cluster) {
			eventually(c.t, hangTimeout, "the dependent has given up", func() bool {
				return strings.Contains(c.rowel("squeue", "-ho%r"), string(core.ReasonDependencyNeverSatisfied))
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, "health { down_after = \"12s\" }\n")
			agent := c.addAgent("n1", 2)
			for _, option := range []string{"--requeue", "--no-requeue"} {
				c.rowel("sbatch", option, "-o/dev/null", "--wrap", "echo >>starts-$SLURM_JOB_ID; "+awaitFile("go"))
			}
			c.rowel("sbatch", "-o/dev/null", "--dependency=afterok:2", "--wrap", "true")
			c.waitForFile("starts-1")
			c.waitForFile("starts-2")
			agent.kill()
			writeFile(t, c.dir, "go", "", 0o644)
			eventually(t, hangTimeout, "the shims have exited", func() bool { return len(processesOf(t, filepath.Join(c.dir, "n1"))) == 0 })
			meanwhile(c)
			agent.changeBootID()
			agent.start()

			c.finish(3, hangTimeout)
			if got := c.rowel("sacct", "-nPXD", "-oJobID,State"); got != "1|COMPLETED\n2|COMPLETED\n3|COMPLETED\n" {
				t.Errorf("sacct shows:\n%s", got)
			}
			if starts, err := os.ReadFile(filepath.Join(c.dir, "starts-1")); err != nil || len(starts) != 1 {
				t.Errorf("the job started %d times (%v)", len(starts), err)
			}
		})
	}
}

func TestForeignRestoreKeepsUnfinishedExports(t *testing.T) {
	t.Parallel()
	logs := t.TempDir()
	old := newCluster(t, 1, "command \"export\" { argv = [\"/bin/false\"] }\n")
	old.automate(t, "export", "")
	old.rowel("scancel", strings.TrimSpace(old.rowel("sbatch", "--parsable", "--hold", "--wrap", "true")))
	old.replicas[0].awaitLogged("command failed")
	saved := filepath.Join(logs, "saved.snap")
	old.rowel("snapshot", "save", saved)

	c := newCluster(t, 1, logCommand(logs, "export"))
	c.rowel("snapshot", "restore", "--foreign", saved)
	c.rowel("scancel", strings.TrimSpace(c.rowel("sbatch", "--parsable", "--hold", "--wrap", "true")))
	eventually(t, hangTimeout, "both jobs are exported", func() bool {
		text, _ := os.ReadFile(filepath.Join(logs, "export"))
		return strings.Contains(string(text), `{"id":1,`) && strings.Contains(string(text), `{"id":2,`)
	})
	if status := c.rowel("status"); strings.Contains(status, "lost events") {
		t.Errorf("status:\n%s", status)
	}
}
