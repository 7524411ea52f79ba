//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

const spec = `
partition "batch" {
  default  = true
  nodes    = "n1"
  max_time = "48h"
}
qos "short" {
  priority = 5
}
licenses = "matlab:2"
`

// TestDataOfTheRelease kills the last release's controller and agent, and starts the current ones on their directories.
// The rolling upgrade of a live cluster is in test/e2e/upgrade_test.go.
func TestDataOfTheRelease(t *testing.T) {
	t.Parallel()
	release := testenv.LastRelease()
	for _, logStore := range logStoresOf(release) {
		t.Run(logStore, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, release.Binary(t))
			c.raftKeys = logStoreKey(logStore)
			c.configure("1s", "")
			testUpgrade(t, release, c)
		})
	}
}

func testUpgrade(t *testing.T, release testenv.Version, c *cluster) {
	killController, killAgent := c.start("controller"), c.start("agent")
	c.await("n1", "nodes")
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", spec))
	finished := c.submit("true", "--wait", "--comment=only in the history")
	c.activateReleased(release, "require-account", `{"default": "physics"}`)
	c.await(`^$`, "squeue", "--noheader", "--states=all")

	inSnapshot := c.submit("echo element $SLURM_ARRAY_TASK_ID", "--hold", "--array=1-2", "--qos=short", "--licenses=matlab")
	c.rowel("snapshot", "save", "backup.snap")         // also leaves a snapshot in the data directory
	c.await("SnapshotService.Save", "audit", "--json") // recorded in the background
	inLog := c.submit("true", "--hold", "--dependency=afterok:"+inSnapshot, "--time=5", "--mem=10M")
	lock := writeFile(t, c.dir, "lock", "")
	inSpool := c.submit("mkdir once || exit; echo started; while test -e lock; do sleep 0.2; done; exit 3")
	c.await("started", "logs", inSpool)

	reads := []string{
		"history --jobs " + finished, "job show " + inSnapshot, "job show " + inLog, "job show " + inSpool,
		"partition show batch", "plugin history", "audit", "snapshot inspect backup.snap",
	}
	released, releasedSpec := c.readJSON(reads), c.rowel("export")
	killAgent()
	killController()
	offline := []string{"raft inspect controller"}
	releasedStore := c.readJSON(offline)

	c.binary = testenv.Binary(t)
	c.rowel("raft", "verify", "controller")
	compareJSON(t, "", releasedStore, c.readJSON(offline))
	c.start("controller")
	c.awaitUpgradedSpec(release, releasedSpec)
	compareJSON(t, "", released, c.readJSON(reads))

	check(t, os.Remove(lock)) // only the spool can tell the new agent how the job ends
	c.start("agent")
	c.await(`"exit_code": 3`, "job", "show", inSpool, "--json")
	c.rowel("release", inSnapshot, inLog)
	c.rowel("wait", inLog)
	if out, err := os.ReadFile(filepath.Join(c.dir, "slurm-"+inSnapshot+"_2.out")); string(out) != "element 2\n" {
		t.Errorf("the stored script printed %q (%v)", out, err)
	}
	c.await(`"account": "physics"`, "job", "show", c.submit("true", "--hold"), "--json") // the stored plugin runs

	c.rowel("snapshot", "restore", "backup.snap")
	c.await(`^`+inSnapshot+`_\[1-2\] PENDING\n$`, "squeue", "--noheader", "--format=%i %T")
}
