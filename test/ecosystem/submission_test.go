package ecosystem

import "testing"

// Rowel warns where Slurm acts silently, and where a site lets jobs wait for nodes that do not exist yet.
func TestSubmissionWarnings(t *testing.T) {
	t.Parallel()
	c := startCluster(t, defaultSpec+"jobs { refuse_infeasible = false }\n", []string{"n0", "n1"})
	c.want(t, readFile(t, "testdata/submission.sh"), readFile(t, "testdata/submission.want"))
}
