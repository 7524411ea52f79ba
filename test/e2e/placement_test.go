package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestStepsFollowUnequalShares(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n9", 1)
	c.addAgent("n10", 3)
	job := c.script("uneven", "echo $SLURMD_NODENAME $SLURM_JOB_NODELIST $SLURM_TASKS_PER_NODE; "+
		rowel+" run sh -c 'echo $SLURM_PROCID $SLURMD_NODENAME'")
	job.Spec.Tasks, job.Spec.MaxNodes, job.Spec.Output = 4, 4, "out"
	ended, lines := c.outputOf(job)
	want := []string{"0 n9", "1 n10", "2 n10", "3 n10", "n9 n[9-10] 1,3"}
	if !slices.Equal(lines, want) || ended.State != core.JobCompleted {
		t.Errorf("the job ended %s with output %q, want %q", ended.State, lines, want)
	}
}

func TestNodeThatLosesHardwareIsDrained(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2, `gres = "gpu:4"`).stop()
	c.addAgent("n1", 2, `gres = "gpu:2"`)
	eventually(t, hangTimeout, "n1 has 2 GPUs", func() bool { return c.node("n1").Capacity.Gres == "gpu:2" })
	if node := c.node("n1"); !node.Drain || !strings.Contains(node.DrainReason, "gpu:4 to") {
		t.Errorf("n1 is %s (%s), want it drained for its GPUs", node.State(), node.DrainReason)
	}
}

func TestJobIsCompletingUntilEveryEpilogHasEnded(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	epilog := writeFile(t, c.dir, "epilog", fmt.Sprintf("#!/bin/sh\ncd %s\ntouch began-$SLURMD_NODENAME\n"+
		"until [ -e end-$SLURMD_NODENAME ]; do sleep 0.05; done\ntouch ended-$SLURMD_NODENAME\n", c.dir), 0o755)
	for _, name := range []string{"n1", "n2"} {
		c.addAgent(name, 1, fmt.Sprintf("}\nhooks {\n  epilog = %q", epilog))
	}
	appears := func(name string) {
		t.Helper()
		eventually(t, hangTimeout, name, func() bool { _, err := os.Stat(filepath.Join(c.dir, name)); return err == nil })
	}
	job := c.script("gang", rowel+" run true; exit 3")
	job.Spec.Nodes, job.Spec.Tasks = 2, 2
	id := c.submit(job)[0]
	state := func() string {
		return strings.TrimSpace(c.rowel("squeue", "-h", "-t", "all", "-j", id.String(), "-o", "%T"))
	}
	appears("began-n1")
	appears("began-n2")
	eventually(t, hangTimeout, "the job is COMPLETING", func() bool { return state() == "COMPLETING" })
	cli(t, c, "", "scancel", "-f", "-s", "USR1", id.String())
	cli(t, c, "", "scancel", id.String())

	writeFile(t, c.dir, "end-n1", "", 0o644)
	appears("ended-n1")
	c.agents[0].stop() // its report is repeated
	c.agents[0].start()
	if got := state(); got != "COMPLETING" {
		t.Errorf("the job is %s while the epilog runs on n2", got)
	}
	writeFile(t, c.dir, "end-n2", "", 0o644)
	ended := c.finish(id, hangTimeout)
	if _, err := os.Stat(filepath.Join(c.dir, "ended-n2")); err != nil || ended.State != core.JobFailed || ended.ExitCode != 3 {
		t.Errorf("the job ended %s with exit code %d (%v), want FAILED with 3 after both epilogs", ended.State, ended.ExitCode, err)
	}
	if c.node("n1").Drain || c.node("n2").Drain {
		t.Errorf("drained: %q, %q", c.node("n1").DrainReason, c.node("n2").DrainReason)
	}
}

func TestZeroMemoryNeverGetsTheDefault(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	all := c.node("n1").Capacity.MemoryMiB
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", `partition "main" { mem_per_cpu_mib = 50 }`, 0o644))
	job := c.script("all", "true")
	job.Options = []string{"mem"}
	ended := c.finish(c.submit(job)[0], hangTimeout)
	if got := ended.Placements[0].MemoryMiB; got != all || !ended.Spec.Requeue {
		t.Errorf("the job held %d MiB, want %d; requeue %v", got, all, ended.Spec.Requeue)
	}
}
