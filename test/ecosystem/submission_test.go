package ecosystem

import "testing"

// Where Slurm refuses or acts silently, Rowel's default is to warn.
func TestSubmissionWarnings(t *testing.T) {
	t.Parallel()
	c := startCluster(t, defaultSpec, []string{"n0", "n1"})
	c.want(t, readFile(t, "testdata/submission.sh"), readFile(t, "testdata/submission.want"))
}
