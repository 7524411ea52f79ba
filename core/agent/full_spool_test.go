package agent

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// smallSpool starts an agent whose spool is a file system of 2 MiB.
func smallSpool(t *testing.T, changes ...func(*Agent)) (*testNode, *fakeStream) {
	t.Helper()
	testenv.Root(t, "mount a file system")
	dir := t.TempDir()
	if err := unix.Mount("spool", dir, "tmpfs", 0, "size=2m"); err != nil {
		testenv.Missing(t, "permission to mount a tmpfs: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	n := startNode(t, dir, changes...)
	s := n.accept()
	s.welcome()
	return n, s
}

// fill appends to a file until its file system is full.
func fill(t *testing.T, path string) {
	t.Helper()
	syscall.ForkLock.RLock() // another test's child would keep the file, and so its space, until it executes
	defer syscall.ForkLock.RUnlock()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.Write(make([]byte, 4<<20)); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("fill %s: %v", path, err)
	}
}

// logBuffer collects an agent's log.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) has(text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Contains(b.text.String(), text)
}

const untilGo = "touch here; while ! test -e go; do sleep 0.01; done"

// launchWithSteps starts a job with a step manager that runs until the file "go" exists.
func launchWithSteps(t *testing.T, s *fakeStream) *core.Job {
	t.Helper()
	job, payload := testJob(t, 1), script(untilGo)
	s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Launch{Launch: &wire.Launch{
		Job: wire.FromJob(job), Payload: wire.FromPayload(&payload), ManagedSteps: true,
	}}})
	within(t, "the job runs", func() bool { return exists(job.Spec.WorkDir + "/here") })
	return job
}

// runStep has the step manager of job 1 start and finish a step.
func runStep(n *testNode, caller string) {
	for i, body := range []*wire.StepBody{
		{Kind: &wire.StepBody_Request{Request: &wire.StepRequest{Name: caller}}},
		{Kind: &wire.StepBody_Result{Result: &wire.StepResult{State: wire.JobState_JOB_STATE_COMPLETED}}},
	} {
		n.agent.registry.find(spool.Attempt{Job: 1, Number: 1}).postStep(&wire.StepMessage{
			Job: 1, Attempt: 1, Caller: caller, Manager: true, Number: uint64(i + 1), Body: body,
		})
	}
}

// stepsUntilEnd returns the names of the steps that are reported until a job's end is.
func (s *fakeStream) stepsUntilEnd() map[string]bool {
	s.t.Helper()
	names := map[string]bool{}
	s.nextThat("reports the end", func(m *wire.AgentMessage) bool {
		for _, report := range m.GetReports().GetSteps() {
			for _, step := range report.GetSteps() {
				names[step.GetName()] = true
			}
		}
		return len(m.GetReports().GetReports()) > 0
	})
	return names
}

func TestStepsAreReportedAndLoggedWhileTheSpoolIsFull(t *testing.T) {
	t.Parallel()
	log := &logBuffer{}
	n, s := smallSpool(t, func(a *Agent) { a.logger = hclog.New(&hclog.LoggerOptions{Output: log}) })
	job := launchWithSteps(t, s)
	fill(t, filepath.Join(n.cfg.SpoolDir, "other"))
	runStep(n, "first")
	runStep(n, "second")
	within(t, "the agent logs the full spool", func() bool { return log.has("no space left") })
	makePipe(t, job.Spec.WorkDir+"/go")
	if steps := s.stepsUntilEnd(); !steps["first"] || !steps["second"] {
		t.Errorf("steps %v precede the job's end, want both", steps)
	}
}

func TestStepsOutlastAnAgentWhileTheSpoolIsFull(t *testing.T) {
	t.Parallel()
	n, s := smallSpool(t)
	job := launchWithSteps(t, s)
	fill(t, filepath.Join(n.cfg.SpoolDir, "other"))
	runStep(n, "first")
	s.nextThat("reports the step", func(m *wire.AgentMessage) bool { return len(m.GetReports().GetSteps()) > 0 })
	n.stop()
	makePipe(t, job.Spec.WorkDir+"/go")
	within(t, "the job has ended", func() bool {
		record, err := n.agent.spool.Read(spool.Attempt{Job: 1, Number: 1})
		return err == nil && record.End != nil
	})
	s = startNode(t, n.cfg.SpoolDir).accept()
	s.welcome()
	if steps := s.stepsUntilEnd(); !steps["first"] {
		t.Errorf("the next agent reports the steps %v, want the unacknowledged one", steps)
	}
}

func TestFinishedOutputIsDroppedBeforeTheNodeIsDrained(t *testing.T) {
	t.Parallel()
	n, s := smallSpool(t)
	first := testJob(t, 1)
	s.launch(first, script("echo hello"))
	s.report()
	within(t, "the end is acknowledged", n.agent.outbox.empty)
	fill(t, n.agent.spool.OutputPath(spool.Attempt{Job: 1, Number: 1}, spool.Stdout))
	s.launch(testJob(t, 2), script("head -c 1000000 /dev/zero"))
	if report := s.report(); report.State != core.JobCompleted || report.Drain != "" {
		t.Fatalf("report %+v, want COMPLETED", report)
	}
	s.read(&wire.ReadOutput{Request: 1}, first)
	if _, problem := s.rest(1, 0); !strings.Contains(problem, "dropped") {
		t.Errorf("error %q, want that the output was dropped", problem)
	}
}

func TestOutputThatDoesNotFitIsAnErrorAndLeavesRoomForOthers(t *testing.T) {
	t.Parallel()
	_, s := smallSpool(t)
	big, small := testJob(t, 1), testJob(t, 2)
	s.launch(big, script("head -c 3000000 /dev/zero; "+untilGo))
	within(t, "the job has written its output", func() bool { return exists(big.Spec.WorkDir + "/here") })
	s.launch(small, script("echo hello"))
	if report := s.report(); report.State != core.JobCompleted {
		t.Errorf("report %+v, want that another job runs", report)
	}
	s.read(&wire.ReadOutput{Request: 1}, small)
	if got, problem := s.rest(1, 0); got != "hello\n" || problem != "" {
		t.Errorf("got %q, error %q, want hello", got, problem)
	}
	makePipe(t, big.Spec.WorkDir+"/go")
	if report := s.report(); report.State != core.JobFailed || report.ExitCode != 1 || !strings.Contains(report.Message, "no space left") {
		t.Errorf("report %+v, want FAILED with 1 and a message about the output", report)
	}
	s.read(&wire.ReadOutput{Request: 2}, big)
	if got, problem := s.rest(2, 0); len(got) < 1<<20 || !strings.Contains(problem, "incomplete") {
		t.Errorf("got %d bytes, error %q, want what was stored and that it is incomplete", len(got), problem)
	}
}
