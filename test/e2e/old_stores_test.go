package e2e

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// oldStores has the data directories of three controllers of 0.6.0 after kill -9, each with another snapshot, and their
// commit index. TestRecordOldStores wrote it.
const oldStores = "../testdata/three-stores-0.6.0.tar.gz"

// lockOldPeers returns the Raft addresses in oldStores, which no other test run uses until this test ends.
func lockOldPeers(t *testing.T) []string {
	cache, err := testenv.CacheDir()
	if err != nil {
		t.Fatal(err)
	}
	unlock, err := testenv.Lock(filepath.Join(cache, "old-peers"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(unlock)
	return []string{"127.0.6.1:26821", "127.0.6.2:26821", "127.0.6.3:26821"}
}

// TestControllersStartTogetherOnOldStores replaces all controllers of a cluster whose level this version does not serve.
func TestControllersStartTogetherOnOldStores(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir(), peers: lockOldPeers(t)}
	command(t, "tar", "--no-same-owner", "-xzf", oldStores, "-C", c.dir)
	var last float64
	if _, err := fmt.Sscan(c.contents("commit"), &last); err != nil {
		t.Fatal(err)
	}
	c.form(3, "", "")
	c.checkStatesAgreeAfter(last)

	c.wantLines("squeue --noheader --name=series --format=%T", "PENDING PENDING PENDING")
	c.addAgent("n2", 1)
	if ended := c.finish(c.sbatch("true", "--nodelist=n2"), hangTimeout); ended.State != core.JobCompleted {
		t.Errorf("a new job ended %s (%s)", ended.State, ended.Message)
	}
}

// checkStatesAgreeAfter requires that all controllers are ready, and have the same state at an index beyond last.
func (c *cluster) checkStatesAgreeAfter(last float64) {
	t := c.t
	for _, r := range c.replicas {
		eventually(t, hangTimeout, r.name+" is ready", r.ready)
	}
	eventually(t, hangTimeout, "the leader has compared the states", func() bool {
		return c.leader().metric(t, `rowel_state_checkpoint_index{of="agreed"}`) > last
	})
	for _, r := range c.replicas {
		eventually(t, hangTimeout, r.name+" has a digest", func() bool {
			return r.metric(t, `rowel_state_checkpoint_index{of="noted"}`) > last
		})
		if r.metric(t, "rowel_state_dissenters") > 0 || !r.ready() {
			t.Errorf("%s reports a divergence, or has stopped", r.name)
		}
	}
}
