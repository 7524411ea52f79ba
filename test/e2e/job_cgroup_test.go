package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// newLeftoversCluster has one node, and the program testdata/leftovers.c in its directory.
func newLeftoversCluster(t *testing.T, settings ...string) *cluster {
	t.Helper()
	compiler := testenv.Program(t, "cc", "gcc")
	c := newCluster(t, 1, "")
	c.addAgent("n1", 4, settings...)
	compile := exec.Command(compiler, "-pthread", "-o", filepath.Join(c.dir, "leftovers"), "../testdata/leftovers.c")
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return c
}

// hasThreads reports whether any thread is left of the process whose ID is in a file.
func (c *cluster) hasThreads(pidFile string) bool {
	pid, err := os.ReadFile(filepath.Join(c.dir, pidFile))
	if err != nil {
		c.t.Fatal(err)
	}
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%s/task/*/status", strings.TrimSpace(string(pid))))
	for _, thread := range threads {
		if status, err := os.ReadFile(thread); err == nil && !strings.Contains(string(status), "State:\tZ") {
			return true
		}
	}
	return false
}

func TestProgramWithoutAMainThreadEndsWithItsJob(t *testing.T) {
	t.Parallel()
	for _, cgroups := range []string{"auto", "off"} {
		t.Run(cgroups, func(t *testing.T) {
			t.Parallel()
			c := newLeftoversCluster(t, fmt.Sprintf("control_groups = %q", cgroups), `unkillable_timeout = "1h"`)
			ids := c.submit(
				c.script("left", "./leftovers thread left & until test -s left; do sleep 0.05; done"),
				c.script("cancelled", "exec ./leftovers thread cancelled"),
			)
			c.awaitFile("cancelled", "\n", 1)
			c.cancel(ids[1])
			for i, want := range []core.JobState{core.JobCompleted, core.JobCancelled} {
				job := c.finish(ids[i], hangTimeout)
				if job.State != want || c.hasThreads(job.Spec.Name) {
					t.Errorf("job %q is %s, and has threads: %v", job.Spec.Name, job.State, c.hasThreads(job.Spec.Name))
				}
			}
		})
	}
}

func TestEachAttemptHasANewCgroupThatEndsWithIt(t *testing.T) {
	testenv.Root(t, "create cgroups")
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 1)
	seen := map[string]bool{}
	for range 3 { // one shim runs them all
		job := c.script("where", `grep -o '/.*rowel-[^/]*' /proc/self/cgroup | head -n 1`)
		job.Spec.Output = "out"
		_, lines := c.outputOf(job)
		if len(lines) != 1 || seen[lines[0]] {
			t.Fatalf("the job's cgroup is %q, after %v", lines, seen)
		}
		seen[lines[0]] = true
		inVersion1, _ := filepath.Glob("/sys/fs/cgroup/*" + lines[0])
		inVersion2, _ := filepath.Glob("/sys/fs/cgroup" + lines[0])
		if len(inVersion1)+len(inVersion2) > 0 {
			t.Errorf("left: %v %v", inVersion1, inVersion2)
		}
	}
}

func TestProcessThatLeavesItsSessionEndsWithItsStep(t *testing.T) {
	testenv.Root(t, "create cgroups")
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 1)
	writeFile(t, c.dir, "task", `setsid sh -c 'echo $$ > pid; exec sleep 600' > /dev/null 2>&1 < /dev/null &
		until test -s pid; do sleep 0.05; done`, 0o644)
	id := c.submit(c.script("step", rowel+" run sh task; touch ended; "+untilFile("exit")))[0]
	c.waitForFile("ended")
	eventually(t, hangTimeout, "the process is gone while its job runs", func() bool { return !c.hasThreads("pid") })
	writeFile(t, c.dir, "exit", "", 0o644)
	if job := c.finish(id, hangTimeout); job.State != core.JobCompleted {
		t.Errorf("the job is %s", job.State)
	}
}

func TestMaxRSSCountsEachPageOnceAndNoPageCache(t *testing.T) {
	testenv.Slow(t)
	testenv.Root(t, "create cgroups")
	t.Parallel()
	const wantMiB = 120
	c := newLeftoversCluster(t)
	onDisk, err := os.CreateTemp("/var/tmp", "rowel-test") // the test's own directory may be on a tmpfs
	if err != nil {
		t.Fatal(err)
	}
	defer os.Remove(onDisk.Name())
	defer onDisk.Close()
	cached := "head -c 100M /dev/zero > " + onDisk.Name() + "; "
	for _, command := range []string{
		"./leftovers fork 120", cached + "./leftovers shared 15",
		rowel + " run ./leftovers fork 120", rowel + " run ./leftovers shared 15",
	} {
		job := c.script("memory", command)
		job.Spec.MemoryMiB = 500
		c.submit(job)
	}
	for i, row := range []string{"1.batch", "2.batch", "3.0", "4.0"} {
		c.finish(core.JobID(i+1), hangTimeout)
		var bytes int
		eventually(t, hangTimeout, row+" is in the history", func() bool {
			text := c.rowel("sacct", "-nP", "--noconvert", "-j", row, "-o", "jobid,maxrss")
			_, figure, _ := strings.Cut(text, row+"|")
			figure, _, _ = strings.Cut(figure, "\n")
			bytes, _ = strconv.Atoi(figure)
			return bytes > 0
		})
		if mib := bytes >> 20; mib < wantMiB*9/10 || mib > wantMiB*11/10 {
			t.Errorf("MaxRSS of %s is %d MiB, want %d", row, mib, wantMiB)
		}
	}
}

func TestShutdownOfAnotherNodeCompletesNoJob(t *testing.T) {
	t.Parallel()
	t.Run("announced", func(t *testing.T) { shutDownSecondNode(t, false) })
	t.Run("while the controller is down", func(t *testing.T) { shutDownSecondNode(t, true) })
}

func shutDownSecondNode(t *testing.T, withoutController bool) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 3)
	second := c.addAgent("n2", 3, `kill_wait = "1m"`)
	writeFile(t, c.dir, "task", `trap 'exit 0' TERM; echo up >> up; while :; do sleep 0.05; done`, 0o644)
	submit := []string{"sbatch", "--no-requeue", "-o/dev/null", "--wrap"}
	c.rowel(append(submit, rowel+" run -N1 -n1 -w n2 sh task; echo over >> over", "-N2")...)
	c.rowel(append(submit, rowel+" run --het-group=1 sh task; echo over >> over", "-w", "n1", ":", "-w", "n2")...)
	c.rowel(append(submit, rowel+" run --het-group=1 sh task; echo over >> over", "-k", "-w", "n1", ":", "-k", "-w", "n2")...)
	c.awaitFile("up", "up", 3)

	controller := c.leader()
	if withoutController {
		controller.kill()
	}
	c.rowel("agent", "--shutdown", "--config", filepath.Join(c.dir, "n2.hcl"))
	if withoutController {
		c.awaitFile("over", "over", 3)
		second.kill()
		controller.start()
	}
	for _, id := range []core.JobID{1, 2, 4} {
		if job := c.finish(id, hangTimeout); job.State != core.JobNodeFail || job.Failed().Node != "n2" {
			t.Errorf("job %d is %s, after a failure of %q", id, job.State, job.Failed().Node)
		}
	}
}

func TestShutdownGivesJobsTheirGraceAndRequeuesThem(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2, `kill_wait = "1m"`)
	const script = `trap 'sleep 0.5; echo saved >> checkpoints; exit 1' TERM; echo up >> up; while :; do sleep 0.05; done`
	again, once := c.script("again", script), c.script("once", script)
	again.Spec.Requeue, once.Spec.NoRequeue = true, true
	ids := c.submit(again, once)
	c.awaitFile("up", "up", 2)

	if err := os.RemoveAll(filepath.Join(c.dir, "n1", "spool", "ssh")); err != nil { // an unprivileged agent has no such sockets
		t.Fatal(err)
	}
	c.rowel("agent", "--shutdown", "--config", filepath.Join(c.dir, "n1.hcl"))
	if saved, _ := os.ReadFile(filepath.Join(c.dir, "checkpoints")); string(saved) != "saved\nsaved\n" {
		t.Errorf("at the command's exit, the checkpoints are %q", saved)
	}
	if job := c.finish(ids[1], hangTimeout); job.State != core.JobNodeFail {
		t.Errorf("the job without requeue is %s", job.State)
	}
	eventually(t, hangTimeout, "the other job waits for a node that does not shut down", func() bool {
		return strings.Contains(c.rowel("explain", ids[0].String()), "shutdown")
	})
}
