package mail

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestMailAboutATimeLimitShowsTheUseOfTheNodes(t *testing.T) {
	job := &core.Job{State: core.JobTimeout, Spec: &core.JobSpec{}}
	if got := introduction(&core.Diagnosis{}, job); got != "" {
		t.Errorf("with nothing to say: %q", got)
	}
	d := &core.Diagnosis{Silence: time.Hour, Outlier: "n40", Difference: "it is idle"}
	for i := range 50 {
		d.Nodes = append(d.Nodes, core.NodeActivity{Node: fmt.Sprint("n", i), CPUs: 8, BusyCPUs: 7.5, MemoryBytes: 3 << 20})
	}
	d.Nodes[40].GPUs = 4
	got := introduction(d, job)
	const start = "Node n40 differs from the others: it is idle.\nIts last output was 1h0m0s before its time limit.\n\n" +
		"Use of the nodes in the last half minute:\n  n0: 7.5 of 8 CPUs, 3 MiB\n"
	const end = "  n31: 7.5 of 8 CPUs, 3 MiB\n  n40: 7.5 of 8 CPUs, 0.0 of 4 GPUs, 3 MiB\n\n"
	if !strings.HasPrefix(got, start) || !strings.HasSuffix(got, end) {
		t.Error(got)
	}
}
