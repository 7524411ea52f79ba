package runcmd

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
)

func TestRunPassesOnTheOutputAndExitCodeOfItsStep(t *testing.T) {
	c := devtest.Start(t, "cpus = 2")
	srun := c.Command("srun", "-Q", "-c2", "sh", "-c", "echo $SLURM_JOB_NAME $SLURM_STEP_ID $SLURM_CPUS_PER_TASK; exit 3")
	out, _ := srun.Output()
	if code := srun.ProcessState.ExitCode(); code != 3 || string(out) != "sh 0 2\n" {
		t.Errorf("exit code %d and output %q", code, out)
	}
}

func TestRunFailsIfItsJobIsTerminatedAlthoughItsTasksSucceed(t *testing.T) {
	c := devtest.Start(t, "cpus = 2")
	for _, test := range []struct{ job, state, order string }{
		{"1", "CANCELLED", "scancel 1"},
		{"2", "TIMEOUT", "scontrol update JobId=2 TimeLimit=0:01"},
	} {
		srun := c.Command("srun", "-t10", "sh", "-c", "trap 'echo saved >$0; exit 0' TERM; echo ready >$0; sleep 600 & wait", test.state)
		if err := srun.Start(); err != nil {
			t.Fatal(err)
		}
		c.Await("the task", func() bool { return c.ReadFile(test.state) != "" })
		c.Rowel(strings.Fields(test.order)...)
		_ = srun.Wait()
		if code, left := srun.ProcessState.ExitCode(), c.ReadFile(test.state); code != 1 || left != "saved\n" {
			t.Errorf("%s: exit code %d, and the task has written %q", test.state, code, left)
		}
		c.Await(test.state, func() bool { return c.Rowel("squeue", "-h", "-tall", "-o%T", "-j"+test.job) == test.state+"\n" })
	}
}

func TestStepFailsWithoutItsDirectory(t *testing.T) {
	c := devtest.Start(t, "cpus = 2")
	out, err := c.Command("salloc", "-Q", c.Command().Path, "srun", "-D", "/no/such", "echo", "started").CombinedOutput()
	if err == nil || strings.Contains(string(out), "started") || !strings.Contains(string(out), "working directory /no/such") {
		t.Errorf("got %q, %v", out, err)
	}
}
