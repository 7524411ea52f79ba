package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testguest"
)

// TestPluginStateAndFeeds runs a plugin of each kind with state or feeds through a failover, and replays the policy.
func TestPluginStateAndFeeds(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.addAgent("n1", 4)
	tally := testguest.File(t, "test/testdata/tally")
	for _, name := range []string{"tally", "quota", "blocklist"} {
		c.rowel("plugin", "install", testguest.File(t, "test/testdata/"+name))
	}
	c.rowel("plugin", "activate", "blocklist@1.0.0", "--interval", "1s", "--fail-after", "1", "--recover-after", "1")

	c.putFeed("gate", "third")
	c.rowel("plugin", "shadow", "tally@1.0.0")
	eventually(t, hangTimeout, "the shadow reads the feed and counts to three", func() bool {
		c.finish(c.submit(c.script("shadowed", ""))[0], hangTimeout)
		report, err := c.client.ShadowReport(t.Context())
		return err == nil && strings.Contains(report.LastFault, "third call")
	})
	c.rowel("plugin", "shadow", "stop")
	c.putFeed("gate", "closed")
	c.putFeed("quota", "3")
	c.rowel("plugin", "activate", "tally@1.0.0")
	c.rowel("plugin", "activate", "quota@1.0.0")
	c.wantState("tally", "calls", "") // neither the shadow nor the trial run writes

	file := filepath.Join(c.dir, "cycles.bin")
	record := start(t, "recording", "plugin", "record", file, "--address", strings.Join(c.addresses(), ","))
	eventually(t, hangTimeout, "the recording has begun", func() bool { info, err := os.Stat(file); return err == nil && info.Size() > 0 })
	first := c.submit(c.script("first", ""))[0]
	c.rowel("update", fmt.Sprint(first), "--time=5")
	c.rowel("submit", "--test-only", "--wrap", "true")
	c.wantState("quota", "used", "2")
	open := "open " + strings.Repeat("x", 2*core.MaxPieceBytes)
	c.putFeed("gate", open)
	c.finish(first, hangTimeout)

	c.leader().kill()
	if got := c.rowel("plugin", "data", "get", "gate"); got != open {
		t.Errorf("the feed has %d bytes after the failover, want %d", len(got), len(open))
	}
	var submissions sync.WaitGroup
	var accepted atomic.Int32
	for range 8 {
		job := c.script("second", "")
		submissions.Go(func() {
			if _, err := c.client.Submit(t.Context(), api.NewRequestKey(), []core.Submission{job}); err == nil {
				accepted.Add(1)
			}
		})
	}
	if submissions.Wait(); accepted.Load() != 1 {
		t.Fatalf("%d concurrent submissions got the last place in the quota", accepted.Load())
	}
	c.finish(first+1, hangTimeout)
	c.wantState("quota", "used", "3")
	c.wantState("tally", fmt.Sprint("job/", first), "started")
	c.wantState("tally", fmt.Sprint("job/", first+1), "started")
	record.stop()
	if out := c.rowel("plugin", "replay", tally, file); strings.Count(out, "all equal") != 2 || !strings.Contains(out, "the recorded module") {
		t.Errorf("the replay is not exact:\n%s", out)
	}

	c.rowel("plugin", "state", "clear", "quota")
	if out := c.rowel("plugin", "state", "show", "quota"); !strings.Contains(out, "\n0 of ") {
		t.Errorf("the state after clear:\n%s", out)
	}
	c.putFeed("blocked", "ticket 17")
	eventually(t, hangTimeout, "the check reads the feed", func() bool { return strings.Contains(c.node("n1").Why(), "ticket 17") })
	c.rowel("plugin", "data", "remove", "blocked")
	eventually(t, hangTimeout, "the node is back", func() bool { return len(c.node("n1").Objections) == 0 })
}
