package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestJobsMoveAwayFromANodeThatCannotLaunch(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	for _, name := range []string{"n1", "n2", "n3"} {
		tmp := filepath.Join(c.dir, name+".tmp")
		if err := os.Mkdir(tmp, 0o755); err != nil {
			t.Fatal(err)
		}
		c.addAgent(name, 2, fmt.Sprintf("tmp_dir = %q", tmp))
	}
	job := c.script("gang", rowel+" run echo ran")
	job.Spec.Nodes, job.Spec.Tasks, job.Spec.Output = 2, 2, "out"
	withBroken := func(node string, run func()) {
		t.Helper()
		tmp := filepath.Join(c.dir, node+".tmp")
		if err := os.Rename(tmp, tmp+".away"); err != nil {
			t.Fatal(err)
		}
		run()
		for _, name := range []string{"n1", "n2", "n3"} {
			if got := c.node(name); got.Drain != (name == node) {
				t.Errorf("%s is broken; %s has drain reason %q", node, name, got.DrainReason)
			}
		}
		if err := os.Rename(tmp+".away", tmp); err != nil {
			t.Fatal(err)
		}
		c.rowel("node", "resume", node)
		eventually(t, hangTimeout, "the nodes are idle", func() bool { return c.node("n1").Jobs+c.node("n2").Jobs == 0 })
	}
	prints := func(want, stdin string, args ...string) func() {
		return func() {
			if stdout, stderr, code := cli(t, c, stdin, args...); stdout != want || code != 0 {
				t.Errorf("%v: exit %d, printed %q, %q; want %q", args, code, stdout, stderr, want)
			}
		}
	}
	withBroken("n1", prints("ran\n", "", "run", "echo", "ran"))
	for _, node := range []string{"n1", "n2"} {
		withBroken(node, prints("in\nin\n", "in\n", "run", "-N2", "cat"))
		withBroken(node, func() {
			if ended, lines := c.outputOf(job); ended.State != core.JobCompleted || len(lines) != 2 {
				t.Errorf("%s is broken: the job ended %s (%s) with output %q", node, ended.State, ended.Message, lines)
			}
		})
	}
}

func TestJobThatEndsDuringAnOutageKeepsItsEndTime(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	node := c.addAgent("n1", 1)
	id := c.startGated("job")
	c.replicas[0].kill()
	node.kill()
	writeFile(t, c.dir, "job.go", "", 0o644)
	eventually(t, hangTimeout, "the job has ended", func() bool { return len(processesOf(t, filepath.Join(c.dir, "n1"))) == 0 })
	<-time.After(time.Second)
	back := time.Now()
	c.replicas[0].start()
	node.start()
	if job := c.finishGated("job", id); !job.EndedAt.Before(back) {
		t.Errorf("the job ended %v after the outage, want during it", job.EndedAt.Sub(back))
	}
}
