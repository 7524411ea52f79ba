package e2e

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// TestShadowOutlivesTheLeader tries a policy beside the embedded one, kills the leader, and finds the trial going on
// under the next one. No job is placed by it.
func TestShadowOutlivesTheLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.addAgent("n1", 2)
	policy := c.installPolicy(t, "mode")
	if _, stderr, code := cli(t, c, "", "plugin", "shadow", policy.String()); code != 0 {
		t.Fatalf("shadow exits %d: %s", code, stderr)
	}
	compared := func() bool {
		job := c.finish(c.submit(c.script("work", ""))[0], hangTimeout)
		if job.State != core.JobCompleted || !strings.HasPrefix(job.PlacedBy().Policy, "backfill@") {
			t.Fatalf("the job ended %s, placed by %s", job.State, job.PlacedBy().Policy)
		}
		report, err := c.client.ShadowReport(t.Context())
		return err == nil && report.Policy == policy && report.Cycles > 0 && report.Faults == 0
	}
	eventually(t, hangTimeout, "cycles are compared", compared)
	c.leader().kill()
	eventually(t, hangTimeout, "cycles are compared by the next leader", compared)
	if out, stderr, code := cli(t, c, "", "plugin", "shadow", "report"); code != 0 || !strings.Contains(out, "same jobs started ") {
		t.Errorf("report exits %d: %s%s", code, stderr, out)
	}
	out, stderr, code := cli(t, c, "", "simulate", "--policy", "mode", "--from-history")
	if code != 0 || !strings.Contains(out, "jobs (the cluster's history) on 1 nodes with 2 CPUs") || !strings.Contains(out, policy.String()) {
		t.Errorf("what it would have done with the same jobs: exit code %d: %s%s", code, stderr, out)
	}
	if _, stderr, code := cli(t, c, "", "plugin", "shadow", "stop"); code != 0 {
		t.Errorf("stop exits %d: %s", code, stderr)
	}
	if _, stderr, code := cli(t, c, "", "plugin", "shadow", "report"); code != core.ExitFailure || !strings.Contains(stderr, "no shadow policy") {
		t.Errorf("after the end, report exits %d: %s", code, stderr)
	}
}
