package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// loseController replaces the only controller by an empty one.
func (c *cluster) loseController() {
	controller := c.replicas[0]
	controller.kill()
	removeAll(c.t, controller.data)
	lendMachineCode(c.t, controller.data)
	controller.start()
	eventually(c.t, hangTimeout, "the new controller is ready", controller.ready)
}

func TestNodeThatIsAwayDuringTwoRestoresBringsTheRightResults(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const isRepeated, laterBackup = "the restore is repeated", "a later backup"
	for _, name := range []string{isRepeated, laterBackup} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, "")
			first, backup := c.addAgent("n1", 8), filepath.Join(c.dir, "nightly.backup")
			c.addAgent("n2", 8)
			restore := func() { c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup) }
			saved, later := c.submitNoted("saved", "true", "-wn1"), c.submitNoted("later", "true", "-wn1", "-H")
			script := rowel + " srun sh -c 'echo ran >>tasks; exec sleep 600' &\n" +
				"until test -e killed; do sleep 0.05; done; kill -9 $!; echo over >>over"
			wide := c.sbatch(script, "-N2", "--mem=10", "--no-requeue", "--hold").String()
			c.awaitFile("saved", "ran", 1)
			c.rowel("backup", "save", backup)

			c.rowel("scontrol", "release", later+","+wide)
			c.awaitFile("tasks", "ran", 2)
			c.awaitFile("later", "ran", 1)
			writeFile(t, c.dir, "saved.go", "", 0o644)
			writeFile(t, c.dir, "later.go", "", 0o644)
			eventually(t, hangTimeout, "only the wide job is left", func() bool { return strings.Count(c.rowel("squeue", "-h"), "\n") == 1 })
			first.kill()
			c.loseController()
			restore()
			c.awaitOutput("NODE_FAIL", "sacct", "-Xn", "-j", wide, "--format=State")
			writeFile(t, c.dir, "killed", "", 0o644) // its script ignores that, and exits 0
			c.awaitFile("over", "over", 1)

			if name == laterBackup {
				backup = filepath.Join(c.dir, "later.backup")
				c.rowel("backup", "save", backup)
				c.loseController()
			}
			restore()
			first.start()

			eventually(t, hangTimeout, "the queue is empty", func() bool { return c.rowel("squeue", "-h") == "" })
			c.rowel("srun", "-wn1", "--mem=10", "true") // which follows the node's reports
			runs := c.finishedRuns()
			for id, want := range map[string]string{saved: "COMPLETED", later: "COMPLETED", wide: "NODE_FAIL"} {
				if runs[id].state != want {
					t.Errorf("job %s is %s, want %s", id, runs[id].state, want)
				}
			}
			if starts := c.contents("saved") + c.contents("later"); starts != "ran\nran\n" {
				t.Errorf("the logs of the finished jobs are %q", starts)
			}
		})
	}
}
