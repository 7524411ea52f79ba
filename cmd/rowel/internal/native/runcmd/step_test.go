package runcmd_test

import (
	"slices"
	"strings"
	"testing"
)

// inJob makes the process one of a job with 4 CPUs on one node.
func inJob(t *testing.T, tasks string) {
	t.Helper()
	for name, value := range map[string]string{"JOB_ID": "7", "JOB_NODELIST": "n1", "NODENAME": "n1", "JOB_CPUS_PER_NODE": "4", "NTASKS": tasks} {
		t.Setenv("ROWEL_"+name, value)
		t.Setenv("SLURM_"+name, value)
	}
}

func TestRunInsideAJobStartsItsTasks(t *testing.T) {
	inJob(t, "3")
	for options, want := range map[string]string{
		"":        "0/3 1/3 2/3",
		"-n2":     "0/2 1/2",
		"-l -n2":  "0: 0/2 1: 1/2",
		"-N1 -n1": "0/1",
	} {
		words := slices.Concat([]string{"run"}, strings.Fields(options), []string{"sh", "-c", "echo $SLURM_PROCID/$SLURM_NTASKS"})
		lines := strings.Split(strings.TrimSpace(rowel.Run(t, words...).OK(t)), "\n")
		slices.Sort(lines)
		if got := strings.Join(lines, " "); got != want {
			t.Errorf("run %s printed %q, want %q", options, got, want)
		}
	}
}

func TestRunInsideAJobExitsWithTheHighestCode(t *testing.T) {
	inJob(t, "4")
	rowel.Run(t, "run", "sh", "-c", "exit $SLURM_PROCID").Fails(t, 3, "")
	rowel.Run(t, "run", "-n1", "sh", "-c", "kill -9 $$").Fails(t, 137, "")
}

func TestRunInsideAJobRefusesWhatTheJobDoesNotHave(t *testing.T) {
	inJob(t, "1")
	rowel.Run(t, "run", "-n5", "true").Fails(t, 1, "5 tasks need 5 CPUs on node n1, where the job has 4")
	rowel.Run(t, "run", "-N2", "-n2", "true").Fails(t, 1, "the step needs 2 nodes, and can use 1")
	rowel.Run(t, "run", "-o", "/etc/passwd/out", "true").Fails(t, 65, "--output: open /etc/passwd/out")
	rowel.Run(t, "run", "/missing").Fails(t, 2, "start task 0")
	rowel.Run(t, "run", "--mpi=pmix", "true").Fails(t, 1, "the job has no step manager")
}
