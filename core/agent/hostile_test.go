package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/test/testenv"
)

// limiting starts an agent whose jobs are limited by control groups; where that cannot be
// the test is skipped. At its end no group may be left.
func limiting(t *testing.T, changes ...func(*Agent)) (*testNode, *fakeStream) {
	t.Helper()
	n, s := connected(t, changes...)
	if !n.agent.groups || len(n.agent.lacks) > 0 {
		testenv.Missing(t, "writable cgroups: %v", n.agent.lacks)
	}
	t.Cleanup(func() {
		n.stop()
		host, err := cgroup.Open(n.cfg.SpoolDir)
		if err != nil {
			t.Fatal(err)
		}
		_ = host.Sweep(func(name string) bool {
			t.Errorf("control group %s is left", name)
			return false
		})
	})
	return n, s
}

func TestMemoryHogEndsAsOutOfMemory(t *testing.T) {
	t.Parallel()
	_, s := limiting(t)
	job := testJob(t, 1)
	s.launch(job, script("head -c 200M /dev/zero | tail -n 1 > /dev/null; echo survived > here; exit 3"))
	report := s.report()
	if report.State != core.JobOutOfMemory || report.Reason != core.ReasonOutOfMemory || report.ExitCode != 3 ||
		!strings.Contains(report.Message, "exceeded its 64 MiB on n1") {
		t.Errorf("report %+v, want OUT_OF_MEMORY with the script's exit code", report)
	}
	fence(t, s)
}

func TestForkBombStaysWithinItsProcesses(t *testing.T) {
	t.Parallel()
	_, s := limiting(t, func(a *Agent) { a.cfg.MaxProcs = 40 })
	job := testJob(t, 1)
	makePipe(t, job.Spec.WorkDir+"/pipe")
	// After the bomb the script starts nothing: there may be no process left for it.
	s.launch(job, script("bomb() { bomb | bomb & }; bomb 2> /dev/null; echo $$ > leader; read never < pipe"))
	pidIn(t, job.Spec.WorkDir+"/leader")
	began := time.Now()
	s.terminate(job)
	if report := s.report(); report.State != core.JobCancelled {
		t.Errorf("report %+v, want CANCELLED", report)
	}
	t.Logf("ended after %v", time.Since(began))
	fence(t, s)
}

func TestDaemonEndsWithItsJob(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	job := testJob(t, 1)
	s.launch(job, script(`setsid sh -c 'setsid sh -c "echo \$\$ > daemon; exec sleep 300" & exit' & while ! test -s daemon; do sleep 0.01; done`))
	if report := s.report(); report.State != core.JobCompleted {
		t.Errorf("report %+v, want COMPLETED", report)
	}
	if daemon := pidIn(t, job.Spec.WorkDir+"/daemon"); processAlive(daemon) {
		t.Error("the daemon outlived its job")
	}
}

func TestJobHasATemporaryDirectoryWhileItRuns(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	job := testJob(t, 1)
	job.Spec.Output = "out"
	s.launch(job, script(`echo "$SLURM_TMPDIR"; cd "$SLURM_TMPDIR" && mkdir -p a/b && touch a/b/c && chmod 500 a/b && stat -c %a .`))
	s.report()
	dir, mode, _ := strings.Cut(readFile(t, job.Spec.WorkDir+"/out"), "\n")
	if filepath.Dir(dir) != filepath.Join(n.cfg.SpoolDir, "tmp") || mode != "700\n" {
		t.Errorf("the directory is %q with rights %q", dir, mode)
	}
	if left, err := os.ReadDir(filepath.Join(n.cfg.SpoolDir, "tmp")); err != nil || len(left) != 0 {
		t.Errorf("left: %v (%v)", left, err)
	}
}

func TestJobHasTheUmaskAndLimitsOfItsSubmission(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	job := testJob(t, 1)
	job.Spec.Output = "out"
	payload := script("umask; ulimit -c; ulimit -n")
	payload.Environment = []string{"SLURM_UMASK=0027", "SLURM_RLIMIT_CORE=0", "SLURM_RLIMIT_NOFILE=123"}
	s.launch(job, payload)
	s.report()
	if got := readFile(t, job.Spec.WorkDir+"/out"); got != "0027\n0\n123\n" {
		t.Errorf("umask and limits are %q", got)
	}
	s.launch(testJob(t, 2), script("test $(umask) = 0022 && test $(ulimit -n) != 123"))
	if report := s.report(); report.State != core.JobCompleted {
		t.Errorf("report %+v: the next job has the limits too", report)
	}
}
