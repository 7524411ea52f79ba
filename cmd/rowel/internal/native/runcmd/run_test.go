package runcmd_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/runcmd"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

func stdoutChunk(text string) *wire.LogsResponse {
	return &wire.LogsResponse{Stream: wire.OutputStream_OUTPUT_STREAM_STDOUT, Data: []byte(text)}
}

func stderrChunk(text string) *wire.LogsResponse {
	return &wire.LogsResponse{Stream: wire.OutputStream_OUTPUT_STREAM_STDERR, Data: []byte(text)}
}

func TestAttachShowsOutputAndExitsAsTheJobDid(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Output = []*wire.LogsResponse{stdoutChunk("out\n"), stderrChunk("err\n")}
	f.Jobs = []*core.Job{clitest.EndedJob(core.JobFailed, 3, 0)}
	f.Jobs[0].Reason = core.ReasonNonZeroExitCode

	got := f.Run(t, "attach", "7")

	if diff := cmp.Diff(clitest.Result{Code: 3, Stdout: "out\n", Stderr: "err\n"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestAttachTellsHowAJobEndedThatDidNotExit(t *testing.T) {
	for _, c := range []struct {
		state   core.JobState
		signal  int32
		reason  core.Reason
		message string
		code    int
		told    string
	}{
		{core.JobCompleted, 0, core.ReasonNone, "", 0, ""},
		{core.JobFailed, 9, core.ReasonRaisedSignal, "", 137, "job 7 was killed by signal 9 (SIGKILL)"},
		{core.JobFailed, 15, core.ReasonNone, "it wrote more than it may", 143, "job 7 ended as FAILED: it wrote more than it may"},
		{core.JobFailed, 0, core.ReasonNonZeroExitCode, "its disk is full", 1, "job 7 ended as FAILED: NonZeroExitCode (its disk is full)"},
		{core.JobFailed, 0, core.ReasonJobLaunchFailure, "no such directory", 1, "job 7 ended as FAILED: JobLaunchFailure (no such directory)"},
		{core.JobTimeout, 15, core.ReasonTimeLimit, "", 1, "job 7 ended as TIMEOUT: TimeLimit"},
		{core.JobCancelled, 15, core.ReasonNone, "", 1, "job 7 ended as CANCELLED by alice"},
		{core.JobNodeFail, 0, core.ReasonNodeDown, "n1 does not answer", 1, "job 7 ended as NODE_FAIL: NodeDown (n1 does not answer)"},
	} {
		f := rowel.NewFakeAPI(t)
		j := clitest.EndedJob(c.state, 0, c.signal)
		j.Reason, j.Message, j.CancelledBy = c.reason, c.message, "alice"
		f.Jobs = []*core.Job{j}
		got := f.Run(t, "attach", "7")
		if told := strings.TrimSpace(strings.TrimPrefix(got.Stderr, "rowel: ")); got.Code != c.code || told != c.told {
			t.Errorf("%s: exit code %d, told %q; want %d, %q", c.state, got.Code, told, c.code, c.told)
		}
	}
}

// attached runs follow on a job that is not over until its channel is closed.
type attached struct {
	*clitest.FakeAPI
	interrupts chan os.Signal
	stderr     *watchedBuffer
	outcome    chan error
}

func attach(t *testing.T, j *core.Job) *attached {
	t.Helper()
	f := rowel.NewFakeAPI(t)
	f.Jobs = []*core.Job{j}
	f.JobsEnded = make(chan struct{})
	client, err := api.New([]string{f.Address}, api.WithRetryTimeout(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	a := &attached{FakeAPI: f, interrupts: make(chan os.Signal), stderr: newWatchedBuffer(), outcome: make(chan error, 1)}
	job := &core.Submission{Spec: *j.Spec, Payload: core.Payload{Argv: []string{"true"}}}
	go func() {
		a.outcome <- runcmd.Follow(context.Background(), client, job, &runcmd.Attachment{
			Stdout: &bytes.Buffer{}, Stderr: a.stderr, Interrupts: a.interrupts, ReasonInterval: time.Millisecond,
		})
	}()
	return a
}

func (a *attached) exitCode(t *testing.T) int {
	t.Helper()
	err := <-a.outcome
	var exit *command.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	if exit == nil {
		return 0
	}
	return exit.Code
}

func TestFollowSaysWhyAJobWaits(t *testing.T) {
	waiting := clitest.RunningJob()
	waiting.State, waiting.Placements = core.JobPending, nil
	waiting.Reason, waiting.Message = core.ReasonResources, "4 CPUs are not free"
	a := attach(t, waiting)
	a.stderr.until(t, "rowel: job 7 is pending: Resources (4 CPUs are not free)\n")

	unlock := a.Lock()
	a.Jobs = []*core.Job{clitest.EndedJob(core.JobCompleted, 0, 0)}
	unlock()
	close(a.JobsEnded)
	if code := a.exitCode(t); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func TestFollowCancelsTheJobAtTheFirstInterrupt(t *testing.T) {
	a := attach(t, clitest.RunningJob())
	a.OnCancel = func() { // holds the lock
		a.Jobs = []*core.Job{clitest.EndedJob(core.JobCancelled, 0, 15)}
		close(a.JobsEnded)
	}
	<-a.Shown
	a.interrupts <- unix.SIGINT
	if code := a.exitCode(t); code != 1 {
		t.Errorf("exit code %d", code)
	}
	if diff := cmp.Diff([]string{"7"}, a.Cancelled); diff != "" {
		t.Error(diff)
	}
}

func TestFollowLeavesTheJobAtTheSecondInterrupt(t *testing.T) {
	a := attach(t, clitest.RunningJob())
	<-a.Shown
	a.interrupts <- unix.SIGINT
	a.stderr.until(t, "rowel: cancelling job 7; interrupt again to detach\n")
	a.interrupts <- unix.SIGINT
	if code := a.exitCode(t); code != 130 {
		t.Errorf("exit code %d, want 130", code)
	}
}

func TestAttachTellsOfLostOutputUnlessTheJobNeverRan(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.LoseOutput = true
	f.Jobs = []*core.Job{clitest.EndedJob(core.JobCompleted, 0, 0)}
	if got := f.Run(t, "attach", "7"); got.Code != 1 || got.Stderr != "rowel: cannot read the output of job 7: what the controller said\n" {
		t.Errorf("got %+v", got)
	}

	f.Jobs[0].State, f.Jobs[0].Reason = core.JobFailed, core.ReasonJobLaunchFailure
	if got := f.Run(t, "attach", "7"); got.Code != 1 || got.Stderr != "rowel: job 7 ended as FAILED: JobLaunchFailure\n" {
		t.Errorf("got %+v", got)
	}
}

func TestRunRefusesNothingToRun(t *testing.T) {
	rowel.Run(t, "run").Fails(t, 64, "run: missing command")
	rowel.Run(t, "run", "--array=1-3", "x").Fails(t, 64, `run: unknown option "--array"`)
}
