package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestStepsAreListedMeasuredSignalledAndCancelled(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 1, 2, 2, strings.NewReplacer("srun", rowel+" run").Replace(`
		srun -J short -N1 -n1 false
		srun -J long sh -c 'trap "touch usr1-$SLURM_PROCID" USR1; touch up-$SLURM_PROCID; while :; do sleep 0.05; done'
		touch after; `)+awaitFile("end"))
	id := c.submit(job)[0]
	c.waitForFile("up-0")
	c.waitForFile("up-1")
	c.wantLines("squeue -hs -o %i,%j,%A,%N", "1.1,long,2,n[1-2] 1.batch,batch,1,n1")
	c.wantLines("squeue -h --steps=1.1,1.0 -O stepid,stepstate", "1.1 RUNNING")
	c.wantLines("squeue -hs -w n2 -o %i", "1.1")
	c.wantLines("sacct -nP -j 1 -o jobid,state,exitcode",
		"1|RUNNING|0:0 1.batch|RUNNING|0:0 1.0|FAILED|1:0 1.1|RUNNING|0:0")
	c.wantLines("sstat -nP -o jobid,ntasks 1", "1.1|2")
	c.wantLines("sstat -anp -o jobid,nodelist -j 1", "1.batch|n1| 1.1|n[1-2]|")
	for _, step := range []string{"1.batch", "1.1"} {
		eventually(t, hangTimeout, "sstat has the memory of "+step, func() bool {
			kib, _ := strconv.Atoi(strings.TrimRight(c.rowel("sstat", "-nP", "-o", "maxrss", step), "K\n"))
			return kib > 100
		})
	}
	if out := c.rowel("scontrol", "show", "step", "1.1"); !strings.Contains(out, "Tasks=2 Name=long") {
		t.Errorf("scontrol show step: %s", out)
	}

	c.rowel("scancel", "--signal=USR1", "1.1")
	c.waitForFile("usr1-0")
	c.waitForFile("usr1-1")
	if _, stderr, code := cli(t, c, "", "scancel", "1.9"); code != 1 {
		t.Errorf("cancelling an unknown step exits %d: %s", code, stderr)
	}
	c.rowel("scancel", "1.1")
	c.waitForFile("after")
	writeFile(t, c.dir, "end", "", 0o644)
	c.finish(id, hangTimeout)
	c.wantLines("sacct -nP -j 1 -o jobid,jobname,state",
		"1|gang|COMPLETED 1.batch|batch|COMPLETED 1.0|short|FAILED 1.1|long|CANCELLED")
	c.wantLines("sacct -nP -j 1.1,1.batch -o jobid,nnodes", "1.batch|1 1.1|2")
	c.wantLines("sacct -nPX -j 1 -o jobid", "1")
	c.wantLines("history -P --noheader -o jobid", "1")
	c.wantLines("history --steps -P --noheader -o jobid", "1 1.batch 1.0 1.1")
	c.rowel("scancel", "1.1") // finished already
}

func TestSacctListsTheScriptOfAJobWithoutSteps(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 1, 1, 1, "touch up; sleep 300")
	id := c.submit(job)[0]
	c.waitForFile("up")
	c.rowel("scancel", "1.batch")
	c.finish(id, hangTimeout)
	c.wantLines("sacct -nP -j 1 -o jobid", "1 1.batch")
	c.wantLines("sacct -nP -j 1.batch -o jobid,state,exitcode", "1.batch|CANCELLED|0:15")
	c.rowel("run", "true")
	c.finish(2, hangTimeout)
	c.wantLines("sacct -nP -j 1,2 -o jobid", "1 1.batch 2 2.0")

	eventually(t, hangTimeout, "sdiag counts both jobs", func() bool {
		out := c.rowel("sdiag")
		return strings.Contains(out, "Jobs submitted: 2\nJobs started:   2\n") && strings.Contains(out, "JobService_Submit") &&
			!strings.Contains(out, "Jobs completed: 0")
	})
	eventually(t, hangTimeout, "sinfo has the node's free memory", func() bool {
		mib, _ := strconv.Atoi(strings.TrimSpace(c.rowel("sinfo", "-h", "-o", "%e")))
		return mib > 0
	})
}

func TestStepsOfArrayElementsAndRequeuedAttempts(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 1, 1, 1, rowel+` run -J try${SLURM_RESTART_COUNT:-0} true
		[ "${SLURM_RESTART_COUNT:-0}" != 0 ] || { touch up; exec `+rowel+` run -J cut sh -c 'touch running; sleep 300'; }`)
	job.Spec.Array, _ = core.ParseArray("3")
	id := c.submit(job)[0]
	c.waitForFile("running")
	c.wantLines("squeue -h -s 1_3.1 -o %i", "1_3.1")
	c.rowel("requeue", "1_3")
	c.finish(id, hangTimeout)
	c.wantLines("sacct -nP -j 1_3 -o jobid,jobname", "1_3|gang 1_3.batch|batch 1_3.0|try1")
	got := sortedLines(c.rowel("sacct", "-nPD", "-j", "1_3.0,1_3.1", "-o", "jobname,state"))
	if want := "[cut|CANCELLED try0|COMPLETED try1|COMPLETED]"; fmt.Sprint(got) != want {
		t.Errorf("all attempts: %v, want %s", got, want)
	}
}

func TestStepsDuringAnOutageReachEveryController(t *testing.T) {
	t.Parallel()
	c, job := gang(t, 3, 1, 1, fmt.Sprintf(`%[1]s -J before true; touch up; %[2]s
		%[1]s -J during true; %[1]s -J during false; touch done`, rowel+" run", awaitFile("down")))
	id := c.submit(job)[0]
	c.waitForFile("up")
	for _, r := range c.replicas {
		r.kill()
	}
	writeFile(t, c.dir, "down", "", 0o644)
	c.waitForFile("done")
	c.agents[0].kill()
	c.agents[0].start()
	for _, r := range c.replicas {
		r.start()
	}
	c.finish(id, 2*time.Minute)
	const want = "1|gang|COMPLETED\n1.batch|batch|COMPLETED\n1.0|before|COMPLETED\n1.1|during|COMPLETED\n1.2|during|FAILED\n"
	if got := c.rowel("sacct", "-nP", "-j", "1", "-o", "jobid,jobname,state"); got != want {
		t.Errorf("sacct:\n%swant\n%s", got, want)
	}
	if got := c.rowel("sacct", "-nP", "-j", "1", "-o", "state"); got != strings.Repeat("COMPLETED\n", 4)+"FAILED\n" {
		t.Errorf("sacct without an ID column: %q, want the same lines", got)
	}
	for _, r := range c.replicas {
		eventually(t, hangTimeout, r.name+" has the steps", func() bool {
			return c.rowel("history", "--address", r.api, "--stale", "--steps", "-P", "--noheader", "-o", "jobid,jobname,state") == want
		})
	}
	eventually(t, hangTimeout, "the spool has no step records", func() bool {
		left, err := os.ReadDir(filepath.Join(c.dir, "n1", "spool", "records"))
		return err == nil && len(left) == 0
	})
}
