package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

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
			first.Spec.TimeLimit = time.Hour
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
				c.expire(id)
			}
			c.finish(second, hangTimeout)
			order, _ := os.ReadFile(filepath.Join(c.dir, "order"))
			if got := c.finish(id, hangTimeout).State; got != end || string(order) != "task\nnext\n" {
				t.Errorf("the job ended as %s, and the order was %q", got, order)
			}
		})
	}
}

// freeze stops an agent until the returned function is called.
func freeze(t *testing.T, agent *process) (thaw func()) {
	pid := agent.daemon()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	thaw = func() { _ = syscall.Kill(pid, syscall.SIGCONT) } // it may have exited
	t.Cleanup(thaw)
	eventually(t, hangTimeout, "all threads of the agent stop", func() bool { // they run on until one takes the signal
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
		return !slices.ContainsFunc(threads, func(path string) bool {
			status, _ := os.ReadFile(path) // a thread that has exited is not listed next time
			return !strings.Contains(string(status), "State:\tT")
		})
	})
	return thaw
}

func TestHungNodeHoldsNoOtherNode(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for hung, healthy := range map[int]string{0: "n2", 1: "n1"} {
		t.Run(healthy, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, "health { down_after = \"1h\" }\n")
			c.addAgent("n1", 1)
			c.addAgent("n2", 1)
			c.rowel("sbatch", "-N2", "-o/dev/null", "--wrap", "touch up; "+awaitFile("go"))
			c.waitForFile("up")
			thaw, want := freeze(t, c.agents[hung]), core.JobCompleted
			if hung == 0 {
				c.rowel("scancel", "1")
				want = core.JobCancelled
			} else {
				writeFile(t, c.dir, "go", "", 0o644)
			}
			c.rowel("sbatch", "--exclusive", "-w", healthy, "-o/dev/null", "--wrap", "true")
			c.finish(2, hangTimeout)
			if got := c.rowel("squeue", "-ho%T"); got != "COMPLETING\n" {
				t.Errorf("the first job is %q", got)
			}
			thaw()
			if job := c.finish(1, hangTimeout); job.State != want {
				t.Errorf("the first job is %s", job.State)
			}
		})
	}
}

func TestLateResultReachesAllComponents(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, option := range []string{"--requeue", "--no-requeue"} {
		t.Run(option, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, "health { down_after = \"12s\" }\n")
			first := c.addAgent("n1", 1)
			c.addAgent("n2", 1)
			c.rowel("sbatch", option, "-o/dev/null", "-wn1", ":", "-wn2", writeFile(t, c.dir, "job.sh", "#!/bin/sh\ntouch up\n"+awaitFile("go"), 0o755))
			c.rowel("sbatch", "-o/dev/null", "-dafterok:2", "-wn2", "--wrap", "true")
			c.waitForFile("up")
			thaw := freeze(t, first)
			writeFile(t, c.dir, "go", "", 0o644)
			eventually(t, hangTimeout, "both components are stopped", func() bool { return c.rowel("squeue", "-htR,CG") == "" })
			thaw()
			c.finish(3, hangTimeout)
			if got := c.rowel("sacct", "-nPXD", "-oJobID,State,ExitCode"); got != "1+0|COMPLETED|0:0\n1+1|COMPLETED|0:0\n3|COMPLETED|0:0\n" {
				t.Errorf("sacct shows:\n%s", got)
			}
		})
	}
}
