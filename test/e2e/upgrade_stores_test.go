//go:build compat

package e2e

import (
	"flag"
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestUpgradeOfStoresWithDifferentSnapshots starts this version on the stores of the last release's three controllers.
// One replays the whole log, and the others the parts after their snapshots, so a changed replay makes them diverge.
func TestUpgradeOfStoresWithDifferentSnapshots(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir(), binary: testenv.LastRelease().Binary(t)}
	last := c.writeStores()
	for _, r := range c.replicas {
		r.startUpgraded()
	}
	c.checkStatesAgreeAfter(last)
}

var recordStores = flag.String("record-stores", "", "a release's binary, with which TestRecordOldStores writes "+oldStores)

func TestRecordOldStores(t *testing.T) {
	if *recordStores == "" {
		return
	}
	c := &cluster{t: t, dir: t.TempDir(), binary: *recordStores, peers: lockOldPeers(t)}
	writeFile(t, c.dir, "commit", fmt.Sprintln(c.writeStores()), 0o644)
	command(t, "tar", "--sparse", "--exclude=cache", "--exclude=commands", "-czf", oldStores, "-C", c.dir, "commit", "ctl-1", "ctl-2", "ctl-3")
}

// writeStores runs three controllers until their snapshots differ, kills them, and returns their commit index.
func (c *cluster) writeStores() (last float64) {
	c.form(3, "", "")
	agent := c.addAgent("n1", 4)
	c.runDependentArrays()
	for _, r := range c.replicas[1:] {
		r.takeSnapshot()
		c.runDependentArrays()
	}
	snapshots := map[float64]bool{}
	for _, r := range c.replicas {
		snapshots[r.metric(c.t, snapshotIndexMetric)] = true
	}
	if len(snapshots) != len(c.replicas) {
		c.t.Fatalf("the controllers' snapshots are at the indexes %v, which must all differ", snapshots)
	}

	agent.stop()
	last = c.leader().metric(c.t, `rowel_raft_index{of="commit"}`)
	for _, r := range c.replicas {
		r.kill()
	}
	return last
}

const snapshotIndexMetric = `rowel_raft_index{of="snapshot"}`

// runDependentArrays leaves finished, failed, cancelled, held and waiting elements, with the commands of the
// cluster's release.
func (c *cluster) runDependentArrays() {
	sbatch := func(script string, options ...string) (id core.JobID) {
		printed := c.runReleased(append([]string{"sbatch", "--parsable", "-t60", "-o/dev/null", "--wrap", script}, options...)...)
		if _, err := fmt.Sscan(printed, &id); err != nil {
			c.t.Fatalf("sbatch printed %q: %v", printed, err)
		}
		return id
	}
	first := sbatch("test $SLURM_ARRAY_TASK_ID != 2", "--array=0-3", "--hold")
	second := sbatch("true", "--array=0-3", fmt.Sprint("--dependency=aftercorr:", first))
	sbatch("true", "--array=0-3", "--job-name=series", fmt.Sprintf("--dependency=singleton,afterok:%s", second))
	end := sbatch("true", fmt.Sprint("--dependency=afterany:", first))
	c.runReleased("cancel", fmt.Sprintf("%s_1", second))
	c.runReleased("release", first.String())
	c.finish(end, hangTimeout)
}

// takeSnapshot restarts a controller with settings that make it take one at once, and again with its own.
func (r *replica) takeSnapshot() {
	const usual, eager = "raft {\n", "raft {\nsnapshot_threshold = 1\nsnapshot_interval = \"1s\"\n"
	restart := func(old, with string) {
		r.stop()
		edit(r.t, r.config, old, with)
		r.start()
		eventually(r.t, hangTimeout, r.name+" is ready", r.ready)
	}
	restart(usual, eager)
	eventually(r.t, hangTimeout, r.name+" has a snapshot", func() bool { return r.metric(r.t, snapshotIndexMetric) > 0 })
	restart(eager, usual)
}
