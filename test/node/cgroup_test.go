//go:build node

package node

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// tellCgroup is a command that tells its own cgroup, after a label.
func tellCgroup(label string) string {
	return `bash -c 'tell ` + label + ` "/sys/fs/cgroup$(cut -d: -f3 /proc/self/cgroup)"'`
}

func TestCgroupOfEachAttemptIsNewAndBelongsToRoot(t *testing.T) {
	n := useNode(t)
	j := n.start(ann, strings.Join([]string{
		tellCgroup("script"),
		"srun -n1 " + tellCgroup("step"),
		"srun -n2 " + tellCgroup("task$SLURM_PROCID"),
		"srun -n2 bash -c pause",
	}, "\n"), "--ntasks=2")

	attempt := path.Dir(j.awaitMessage("script"))
	name := regexp.MustCompile("^" + jobCgroups + "/rowel-[0-9a-f]+-job" + j.id + `\.\d+-\w+$`)
	if !name.MatchString(attempt) {
		t.Errorf("the job's cgroup is %s, want %s", attempt, name)
	}
	children := map[string]string{"script": "main", "step": "step-0", "task0": "step-1/task-0", "task1": "step-1/task-1"}
	for label, child := range children {
		if got, want := j.awaitMessage(label), path.Join(attempt, child); got != want {
			t.Errorf("%s runs in %s, want %s", label, got, want)
		}
	}
	if owned := n.shell("find " + attempt + " ! -user root ! -name cgroup.procs"); owned != "" {
		t.Errorf("the user owns:\n%s", owned)
	}

	n.run("scontrol", "requeue", j.id)
	j.resume()
	j.awaitEnd("COMPLETED")
	inNewCgroup := func(m message) bool {
		return m.attempt == 1 && strings.HasPrefix(m.text, "script") && !strings.Contains(m.text, attempt+"/")
	}
	if !slices.ContainsFunc(theWitness.heard(j.id), inNewCgroup) {
		t.Errorf("the second attempt has no cgroup of its own")
	}
}

// startLeaderless starts a program, and waits until /proc shows it as a zombie although a thread runs.
const startLeaderless = `workload leaderless &
	until grep -q '^State:.Z' /proc/$!/status; do sleep 0.2; done
`

func TestCgroupEndsAProcessWithoutAMainThread(t *testing.T) {
	t.Run("at the end", func(t *testing.T) {
		n := useNode(t)
		n.submit(ann, startLeaderless).awaitEnd("COMPLETED")
		n.expectNoProcess(ann, "workload")
	})
	t.Run("at a cancellation", func(t *testing.T) {
		n := useNode(t)
		j := n.submit(ann, "trap '' TERM; exec workload leaderless")
		n.awaitShell("ps -u ann -o stat= | grep Z")
		j.cancel()
		j.awaitEnd("CANCELLED")
		n.expectNoProcess(ann, "workload")
	})
	t.Run("after its shim", func(t *testing.T) {
		n := useNode(t)
		j := n.start(ann, startLeaderless+"tell shim $PPID; pause", "--no-requeue")
		n.shell("kill -KILL " + j.awaitMessage("shim"))
		j.awaitEnd("NODE_FAIL")
		n.expectNoProcess(ann, "workload")
	})
}

func TestSuspensionStopsAProcessWithoutAMainThread(t *testing.T) {
	n := useNode(t)
	j := n.start(ann, startLeaderless+"pause")
	const isStopped = "ps -L -u ann -o stat=,comm= | grep '^T.* workload'"
	n.run("scontrol", "suspend", j.id)
	n.awaitShell(isStopped)
	n.run("scontrol", "resume", j.id)
	n.awaitShell("test -z \"$(" + isStopped + ")\"")
	j.finish()
}

func TestCgroupPassesNoOOMKillToTheNextJob(t *testing.T) {
	n := useNode(t)
	n.submit(ann, startLeaderless+"workload fill 100 0").awaitEnd("OUT_OF_MEMORY")
	n.submit(bob, "true", "--mem=500").awaitEnd("COMPLETED")
}

func TestCgroupEndsAStepsDaemonWithTheStep(t *testing.T) {
	n := useNode(t)
	j := n.start(ann, `srun bash -c 'setsid workload fill 1 777 &>/dev/null </dev/null & until pgrep -x workload; do sleep 0.2; done'
		pause`)
	n.expectNoProcess(ann, "workload")
	j.finish()
}

func TestCgroupLimitsProcesses(t *testing.T) {
	n := useNode(t)
	n.configureAgent("max_processes = 30")
	j := n.submit(ann, "workload fork 1 1 10 && tell few; workload fork 1 60 40 || tell refused")
	j.awaitMessage("few")
	j.awaitMessage("refused")
	j.awaitEnd("COMPLETED")
}

func TestCgroupForbidsSwapAndLeavesLockedMemoryUnlimited(t *testing.T) {
	n := useNode(t)
	j := n.start(ann, tellCgroup("script")+`; srun bash -c 'tell memlock $(ulimit -l)'; pause`)
	if limit := j.awaitMessage("memlock"); limit != "unlimited" {
		t.Errorf("a task can lock %s KiB", limit)
	}
	if limit := n.shell("cat " + path.Dir(j.awaitMessage("script")) + "/memory.swap.max"); limit != "0" {
		t.Errorf("the job can use %s bytes of swap", limit)
	}
	j.finish()
}

func TestCgroupsOfManyJobsAreRemoved(t *testing.T) {
	const count = 40
	n := useNode(t)
	n.configureAgent(privateDirs)
	j := n.submit(ann, "setsid sleep 777 &", fmt.Sprintf("--array=1-%d%%4", count), inHome(ann))
	n.awaitOutput(strings.Repeat("COMPLETED\n", count-1)+"COMPLETED", "sacct", "-nPX", "-j", j.id, "-o", "State")
}
