package agent

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
)

func wantLost(t *testing.T, report core.JobReport, id core.JobID) {
	t.Helper()
	want := core.JobReport{
		Job: id, Attempt: 1, State: core.JobNodeFail, Reason: core.ReasonNodeDown,
		Message: "the job's shim process on n1 was killed",
	}
	if diff := cmp.Diff(want, report, anyUsage); diff != "" {
		t.Errorf("report (-want +got):\n%s", diff)
	}
}

func TestJobsRunOnWithoutTheirAgent(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	job := testJob(t, 5)
	s.launch(job, script("touch here; while ! test -e go; do sleep 0.01; done; exit 9"))
	within(t, "the job runs", func() bool { return exists(job.Spec.WorkDir + "/here") })
	n.stop()

	s = startNode(t, n.cfg.SpoolDir).accept()
	if got := s.welcome().GetRunning(); len(got) != 1 || got[0].GetJob() != 5 {
		t.Errorf("hello lists %v, want job 5", got)
	}
	s.launch(job, script("exit 1")) // as a leader would that is not sure
	makePipe(t, job.Spec.WorkDir+"/go")
	if report := s.report(); report.State != core.JobFailed || report.ExitCode != 9 {
		t.Errorf("report %+v, want exit code 9", report)
	}
}

func TestNodeWithoutItsSpoolIsLikeOneThatWasStartedAnew(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	boot := func() string {
		n := startNode(t, dir)
		defer n.stop()
		return n.accept().welcome().GetNode().GetBootId()
	}
	first := boot()
	if again := boot(); again != first {
		t.Errorf("the boot is %s after a restart of the agent, was %s", again, first)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if anew := boot(); anew == first {
		t.Errorf("the boot is %s still, though the node knows nothing of its jobs", anew)
	}
}

func TestJobOfAnEarlierAgentCanBeTerminated(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	job := testJob(t, 5)
	s.launch(job, script("touch here; exec sleep 300"))
	within(t, "the job runs", func() bool { return exists(job.Spec.WorkDir + "/here") })
	n.stop()

	s = startNode(t, n.cfg.SpoolDir).accept()
	s.welcome()
	s.terminate(job)
	if report := s.report(); report.State != core.JobCancelled || report.Signal != int32(unix.SIGTERM) {
		t.Errorf("report %+v, want CANCELLED by SIGTERM", report)
	}
}

func TestEndWithoutAcknowledgementSurvivesRestart(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	job := testJob(t, 5)
	s.launch(job, script("echo run >> runs; exit 9"))
	first := s.reports()
	n.stop()

	second := startNode(t, n.cfg.SpoolDir)
	s = second.accept()
	if got := s.welcome().GetRunning(); len(got) != 1 || got[0].GetJob() != 5 {
		t.Errorf("hello lists %v, want job 5", got)
	}
	s.launch(job, script("echo run >> runs"))
	if diff := cmp.Diff(first, s.reports(), anyUsage); diff != "" {
		t.Errorf("reports (-before +after):\n%s", diff)
	}
	s.acknowledge(first...)
	fence(t, s)
	if got := readFile(t, job.Spec.WorkDir+"/runs"); got != "run\n" {
		t.Errorf("runs: %q, want one", got)
	}
}

// shimOf returns the process that owns the job whose process is given.
func shimOf(t *testing.T, pid int) int {
	t.Helper()
	status := readFile(t, "/proc/"+strconv.Itoa(pid)+"/status")
	_, rest, _ := strings.Cut(status, "PPid:\t")
	parent, _, _ := strings.Cut(rest, "\n")
	shim, err := strconv.Atoi(parent)
	if err != nil {
		t.Fatal(err)
	}
	return shim
}

func TestJobWhoseShimIsKilledIsLost(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	job := testJob(t, 1)
	s.launch(job, script("setsid sleep 300 & echo $! > child; echo $$ > leader; wait"))
	leader, child := pidIn(t, job.Spec.WorkDir+"/leader"), pidIn(t, job.Spec.WorkDir+"/child")
	if err := unix.Kill(shimOf(t, leader), unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	wantLost(t, s.report(), 1)
	if processAlive(leader) || processAlive(child) {
		t.Error("the job outlived its report")
	}
	fence(t, s)
}

func TestSpareShimThatWasKilledCostsNoJob(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	fence(t, s)
	n.agent.shims.mu.Lock()
	spare := len(n.agent.shims.spare)
	n.agent.shims.mu.Unlock()
	if spare != 1 {
		t.Fatalf("%d spare shims, want one", spare)
	}
	job := testJob(t, 1)
	s.launch(job, script("echo $PPID > shim"))
	s.report()
	if err := unix.Kill(pidIn(t, job.Spec.WorkDir+"/shim"), unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.launch(testJob(t, 2), script("exit 3"))
	if report := s.report(); report.ExitCode != 3 {
		t.Errorf("report %+v, want exit code 3", report)
	}
}

func TestLostJobIsReportedAgainUntilAcknowledged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := spool.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	record, err := s.Begin(spool.Attempt{Job: 3, Number: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer record.Close()
	n := startNode(t, dir)
	stream := n.accept()
	stream.welcome()
	wantLost(t, stream.reports()[0], 3)
	n.stop()

	stream = startNode(t, dir).accept()
	stream.welcome()
	wantLost(t, stream.report(), 3)
	within(t, "the record is gone", func() bool { return !exists(filepath.Join(dir, "jobs", "3.1")) })
}

func TestJobThatRanWhenTheMachineWasStartedAnewIsLost(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := spool.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	record, err := s.Begin(spool.Attempt{Job: 3, Number: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer record.Close()
	if err := record.Started(spool.Process{PID: 1, Start: 1, Boot: "an earlier boot"}); err != nil {
		t.Fatal(err)
	}
	stream := startNode(t, dir).accept()
	stream.welcome()
	if report := stream.report(); report.State != core.JobNodeFail || !strings.Contains(report.Message, "n1 rebooted") {
		t.Errorf("report %+v, want NODE_FAIL since the machine was started anew", report)
	}
}

func TestUnreadableRecordIsReportedAndKept(t *testing.T) {
	t.Parallel()
	tests := map[string]string{
		"empty":     "",
		"torn":      `{"begun":{"job":3,"att`,
		"garbage":   "\x00\x01\n",
		"not ours":  `{"begun":{"job":4,"attempt":1}}` + "\n",
		"no ending": `{"begun":{"job":3,"attempt":1}}` + "\n" + `{"end":{"state":"RUNNING"}}` + "\n",
	}
	for name, content := range tests {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if _, err := spool.Open(dir); err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(dir, "jobs", "3.1")
			if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			s := startNode(t, dir).accept()
			s.welcome()
			wantLost(t, s.report(), 3)
			within(t, "the record is set aside", func() bool { return exists(path+spool.Unreadable) && !exists(path) })
			if got := readFile(t, path+spool.Unreadable); got != content {
				t.Errorf("record holds %q, want %q as it was", got, content)
			}
		})
	}
}

func TestFilesThatAreNoRecordsAreLeftAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := spool.Open(dir); err != nil {
		t.Fatal(err)
	}
	names := []string{"notes", "03.1", "3.1.unreadable", "0.1"}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(dir, "jobs", name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n := startNode(t, dir)
	s := n.accept()
	if got := s.welcome().GetRunning(); len(got) != 0 {
		t.Errorf("hello lists %v, want nothing", got)
	}
	n.stop()
	for _, name := range names {
		if !exists(filepath.Join(dir, "jobs", name)) {
			t.Errorf("%s is gone", name)
		}
	}
}

func TestResultSurvivesARebootDuringTheEpilog(t *testing.T) {
	t.Parallel()
	pid := filepath.Join(t.TempDir(), "pid")
	epilog := hook(t, "echo $$ > "+pid+"; exec sleep 300")
	n, s := connected(t, func(a *Agent) { a.cfg.Hooks = Hooks{Epilog: epilog, Timeout: timeout} })
	s.launch(testJob(t, 5), script("true"))
	running := pidIn(t, pid)
	n.stop()
	for _, pid := range []int{shimOf(t, running), running} {
		if err := unix.Kill(pid, unix.SIGKILL); err != nil {
			t.Fatal(err)
		}
		within(t, "the process is gone", func() bool { return !processAlive(pid) })
	}
	s = startNode(t, n.cfg.SpoolDir).accept()
	s.welcome()
	if report := s.report(); report.State != core.JobCompleted || report.Ran == 0 {
		t.Errorf("report %+v, want COMPLETED with its run time", report)
	}
}

func TestJobKilledBeforeARebootIsANodeFailure(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	s.launch(testJob(t, 5), script("kill -TERM $$"))
	before := s.reports()[0]
	n.stop()
	s = startNode(t, n.cfg.SpoolDir, func(a *Agent) { a.boot = "next" }).accept()
	s.welcome()
	if after := s.report(); before.State != core.JobFailed || after.State != core.JobNodeFail {
		t.Errorf("the job is %s before the reboot and %s after it, want FAILED and NODE_FAIL", before.State, after.State)
	}
}
