package test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestNextJobWaitsForTheTasksOnOtherNodes(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const (
		spec = "partition \"main\" {\n default = true\n preempt = \"cancel\"\n}\npartition \"urgent\" {\n tier = 2\n}\n"
		task = `trap 'sleep 2; echo task >> order; exit' TERM; echo up > up; while :; do sleep 0.05; done`
	)
	for _, end := range []core.JobState{core.JobCompleted, core.JobCancelled, core.JobTimeout, core.JobPreempted} {
		t.Run(end.String(), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, "")
			c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", spec, 0o644))
			for _, node := range []string{"n1", "n2"} {
				c.addAgent(node, 1, `kill_wait = "1m"`)
			}
			writeFile(t, c.dir, "task", task, 0o644)
			first := c.script("first", rowel+" run -N1 -n1 -w n2 sh task & "+untilFile("exit"))
			next := c.script("next", "echo next >> order")
			first.Spec.Nodes, first.Spec.Tasks, next.Spec.Nodes, next.Spec.Tasks = 2, 2, 2, 2
			if end == core.JobPreempted {
				next.Spec.Partition = "urgent"
			}
			id := c.submit(first)[0]
			c.awaitFile("up", "up", 1)
			second := c.submit(next)[0]
			switch end {
			case core.JobCompleted:
				writeFile(t, c.dir, "exit", "", 0o644)
			case core.JobCancelled:
				c.cancel(id)
			case core.JobTimeout:
				c.rowel("update", id.String(), "--time=0:01")
			}
			c.finish(second, hangTimeout)
			order, _ := os.ReadFile(filepath.Join(c.dir, "order"))
			if got := c.finish(id, hangTimeout).State; got != end || string(order) != "task\nnext\n" {
				t.Errorf("the job ended as %s, and the order was %q", got, order)
			}
		})
	}
}
