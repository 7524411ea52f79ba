package e2e

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestFairPolicyReclaimsABorrowedQuota(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	spec := "partition \"main\" {\n default = true\n preempt = \"requeue\"\n preempt_peers = true\n}\n"
	quotas := `{"accounts": {"a": {"quota": {"cpus": 1}}, "b": {"quota": {"cpus": 1}}}}`
	c.install(t, testguest.File(t, "plugins/policy/fair"))
	for _, args := range [][]string{
		{"apply", "--yes", writeFile(t, c.dir, "spec.hcl", spec, 0o644)},
		{"plugin", "activate", "fair@0.3.0", "--config", writeFile(t, c.dir, "fair.json", quotas, 0o644)},
	} {
		if _, stderr, code := cli(t, c, "", args...); code != 0 {
			t.Fatalf("rowel %v: %s", args, stderr)
		}
	}
	runs := func(id core.JobID, attempt uint32) func() bool {
		return func() bool {
			jobs, _, err := c.client.Job(t.Context(), core.JobRef{ID: id}, false)
			return err == nil && jobs[0].State == core.JobRunning && jobs[0].Attempt == attempt
		}
	}
	borrower, owner := c.script("borrower", "exec sleep 600"), c.script("owner", "true")
	borrower.Spec.Account, owner.Spec.Account = "a", "b"
	ids := c.submit(borrower, borrower)
	eventually(t, hangTimeout, "the second job borrows", runs(ids[1], 1))
	if job := c.finish(c.submit(owner)[0], 2*time.Minute); job.State != core.JobCompleted {
		t.Errorf("the quota's owner ended %s", job.State)
	}
	eventually(t, hangTimeout, "the borrower runs again", runs(ids[1], 2))
	eventually(t, hangTimeout, "the job within quota is undisturbed", runs(ids[0], 1))
	for _, id := range ids {
		cli(t, c, "", "cancel", id.String())
		c.finish(id, hangTimeout)
	}
}
