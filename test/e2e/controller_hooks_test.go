package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// hookProgram logs its call. As a prolog it waits for the file NAME.go, and fails if that has text.
const hookProgram = `#!/bin/sh
cd "${0%/*}"
echo "$SLURM_SCRIPT_CONTEXT,$SLURM_JOB_NODELIST,$SLURM_JOB_EXIT_CODE2" >>"$SLURM_JOB_NAME"
[ "$SLURM_SCRIPT_CONTEXT" = prolog_slurmctld ] || exit 0
until [ -e "$SLURM_JOB_NAME.go" ] || [ ! -e "$0" ]; do sleep 0.05; done
[ ! -s "$SLURM_JOB_NAME.go" ] || exit 1
echo passed >>"$SLURM_JOB_NAME"
`

// hookSite is a cluster of two nodes with the automations prolog and epilog. Each job has a log of its name.
type hookSite struct {
	*cluster
	logs string
}

func newHookSite(t *testing.T, controllers int) hookSite {
	logs := t.TempDir()
	program, blocks := writeFile(t, logs, "hook", hookProgram, 0o755), ""
	for _, name := range []string{"prolog", "epilog"} {
		blocks += fmt.Sprintf("command %q {\nargv = [%q, \"slurmctld-hook\", %[1]q, %[3]q]\n}\n", name, rowel, program)
	}
	s := hookSite{newCluster(t, controllers, blocks), logs}
	s.addAgent("n1", 8)
	s.addAgent("n2", 8)
	s.automate(t, "prolog", "")
	s.automate(t, "epilog", "")
	return s
}

func (s hookSite) submit(name string, options ...string) (id core.JobID) {
	args := []string{"submit", "--parsable", "-J", name, "-wn1", "--mem=10M", "-o/dev/null", "-D", s.logs, "--wrap", "echo job >>" + name + "; exit 3"}
	_, _ = fmt.Sscan(s.rowel(append(args, options...)...), &id)
	return id
}

func (s hookSite) log(name string) string {
	text, _ := os.ReadFile(filepath.Join(s.logs, name))
	return strings.Join(strings.Fields(string(text)), " ")
}

func (s hookSite) awaitLog(name, part string) {
	s.t.Helper()
	eventually(s.t, hangTimeout, "the log of "+name+" has "+part, func() bool { return strings.Contains(s.log(name), part) })
}

// wantLog waits for the epilog, and compares the log.
func (s hookSite) wantLog(name, want string) {
	s.t.Helper()
	s.awaitLog(name, "epilog")
	if got := s.log(name); got != want {
		s.t.Errorf("the log of %s is %q, want %q", name, got, want)
	}
}

// runAnother takes a job through all its steps, so that an earlier one has had the time to do so.
func (s hookSite) runAnother(name string) {
	s.t.Helper()
	writeFile(s.t, s.logs, name+".go", "", 0o644)
	s.submit(name)
	s.wantLog(name, "prolog_slurmctld,n1, passed job epilog_slurmctld,n1,3:0")
}

func TestLaunchWaitsForTheControllersPrologAcrossAFailover(t *testing.T) {
	t.Parallel()
	s := newHookSite(t, 3)
	s.submit("held")
	s.awaitLog("held", "prolog")
	s.runAnother("first")
	s.leader().kill()
	s.awaitLog("held", "prolog_slurmctld,n1, prolog_slurmctld,n1,")
	s.runAnother("second")
	if log := s.log("held"); strings.Contains(log, "job") {
		t.Fatalf("the job has run before its prolog has ended: %s", log)
	}
	writeFile(t, s.logs, "held.go", "", 0o644)
	s.awaitLog("held", "job")
	s.awaitLog("held", "epilog_slurmctld,n1,3:0")
}

func TestTasksWaitForTheControllersProlog(t *testing.T) {
	t.Parallel()
	s := newHookSite(t, 1)
	ended := make(chan int)
	go func() {
		_, _, code := cli(t, s.cluster, "", "run", "-Jtasks", "-N2", "--mem=10M", "-D", s.logs, "sh", "-c", "echo job >>tasks")
		ended <- code
	}()
	s.awaitLog("tasks", "prolog")
	s.runAnother("other")
	writeFile(t, s.logs, "tasks.go", "", 0o644)
	if code := <-ended; code != 0 {
		t.Errorf("rowel run exits %d", code)
	}
	s.wantLog("tasks", "prolog_slurmctld,n[1-2], passed job job epilog_slurmctld,n[1-2],0:0")
}

func TestFailedControllerPrologRequeuesOrCancels(t *testing.T) {
	t.Parallel()
	s := newHookSite(t, 1)
	writeFile(t, s.logs, "once.go", "fail", 0o644)
	if job := s.finish(s.submit("once", "--no-requeue"), hangTimeout); job.State != core.JobCancelled {
		t.Errorf("a job with --no-requeue is %s", job.State)
	}
	s.wantLog("once", "prolog_slurmctld,n1, epilog_slurmctld,n1,0:0")

	writeFile(t, s.logs, "again.go", "fail", 0o644)
	again := s.submit("again", "--requeue")
	s.awaitLog("again", "epilog")
	writeFile(t, s.logs, "again.go", "", 0o644)
	if job := s.finish(again, hangTimeout); job.ExitCode != 3 || job.Attempt < 2 || strings.Count(s.log("again"), "job") != 1 {
		t.Errorf("attempt %d has exited %d, and the log is %q", job.Attempt, job.ExitCode, s.log("again"))
	}

	cancelled := s.submit("cancelled")
	s.awaitLog("cancelled", "prolog")
	s.rowel("cancel", fmt.Sprint(cancelled))
	s.wantLog("cancelled", "prolog_slurmctld,n1, epilog_slurmctld,n1,0:0")

	released := s.submit("released")
	s.awaitLog("released", "prolog")
	s.rowel("plugin", "deactivate", "prolog")
	if job := s.finish(released, hangTimeout); job.ExitCode != 3 {
		t.Errorf("after the deactivation the job is %s", job.State)
	}
}
