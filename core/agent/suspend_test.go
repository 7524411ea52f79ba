package agent

import (
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func (s *fakeStream) suspend(job *core.Job, suspended bool) {
	s.t.Helper()
	s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Suspend{Suspend: &wire.SuspendJob{
		Job: uint64(job.ID), Attempt: job.Attempt, Suspended: suspended,
	}}})
}

// grows reports whether a file gets longer within a while.
func grows(t *testing.T, path string, within time.Duration) bool {
	t.Helper()
	before := int64(-1)
	for end := time.Now().Add(within); ; time.Sleep(5 * time.Millisecond) {
		info, err := os.Stat(path)
		if err == nil && before >= 0 && info.Size() > before {
			return true
		}
		if err == nil && before < 0 {
			before = info.Size()
		}
		if time.Now().After(end) {
			return false
		}
	}
}

func TestSuspendedJobStandsStillAndSoDoesItsTime(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	_, s := connected(t)
	job := testJob(t, 1)
	job.Spec.TimeLimit = 2 * time.Second
	s.launch(job, script(`sh -c 'while :; do echo x >> ticks; sleep 0.01; done' & wait`))
	ticks := job.Spec.WorkDir + "/ticks"
	if !grows(t, ticks, timeout) {
		t.Fatal("the job does not run")
	}
	began := time.Now()
	s.suspend(job, true)
	for grows(t, ticks, 300*time.Millisecond) { // until the order has come
		if time.Since(began) > timeout {
			t.Fatal("the job runs on")
		}
	}
	s.suspend(job, true) // repeated after a new connection
	time.Sleep(max(0, job.Spec.TimeLimit-time.Since(began)))
	s.suspend(job, false)
	if !grows(t, ticks, timeout) {
		t.Fatal("the job does not run on, past its time limit by the clock")
	}
	if report := s.report(); report.State != core.JobTimeout {
		t.Errorf("report %+v, want TIMEOUT", report)
	}
}

func TestSuspendedJobCanBeCancelled(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	job := testJob(t, 1)
	s.launch(job, script(`echo $$ > child; while :; do sleep 0.01; done`))
	pidIn(t, job.Spec.WorkDir+"/child")
	s.suspend(job, true)
	s.terminate(job)
	if report := s.report(); report.State != core.JobCancelled || report.Signal != int32(unix.SIGTERM) {
		t.Errorf("report %+v, want CANCELLED by SIGTERM", report)
	}
}

func TestSignalReachesThoseWhoAreMeant(t *testing.T) {
	t.Parallel()
	for want, scope := range map[string]wire.SignalScope{
		"child\n":  wire.SignalScope_SIGNAL_SCOPE_UNSPECIFIED,
		"script\n": wire.SignalScope_SIGNAL_SCOPE_SCRIPT,
	} {
		t.Run(scope.String(), func(t *testing.T) {
			_, s := connected(t)
			job := testJob(t, 1)
			s.launch(job, script(`trap "echo script > told; exit" USR1
sh -c 'trap "echo child > told; exit" USR1; echo $$ > child; while :; do sleep 0.01; done' & wait`))
			pidIn(t, job.Spec.WorkDir+"/child")
			s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Signal{Signal: &wire.SignalJob{
				Job: 1, Attempt: job.Attempt, Signal: int32(unix.SIGUSR1), Scope: scope,
			}}})
			s.report()
			if got := readFile(t, job.Spec.WorkDir+"/told"); got != want {
				t.Errorf("%q was told, want the %q", got, want)
			}
		})
	}
}
