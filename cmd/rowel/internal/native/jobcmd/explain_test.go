package jobcmd_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestExplainSaysInPlainWordsWhyAJobWaits(t *testing.T) {
	want := `Job 12 (sweep, user ann, partition gpu) is pending: Resources, waits until 2 nodes are free.
It requests 2 nodes with 4 CPUs, 1024 MiB each.

Of 12 nodes
  9 are not in partition gpu: n[1-3] and 6 more
  2 are drained or down: n[10-11]
  1 can run it now

3 jobs of its partition are ahead of it; it is expected to start at 2026-12-01T13:00:00 on n[10,12] if every job runs to its time limit.
`
	if diff := cmp.Diff(want, rowel.NewFakeAPI(t).Run(t, "explain", "12").OK(t)); diff != "" {
		t.Error(diff)
	}
}
