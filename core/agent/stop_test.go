package agent

import (
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
)

func makePipe(t *testing.T, path string) {
	t.Helper()
	if err := unix.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestTimeLimitKillsWhatIgnoresSIGTERM(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	job := testJob(t, 1)
	job.Spec.TimeLimit = time.Second
	s.launch(job, script(`trap "" TERM; sh -c 'echo $$ > child; while :; do sleep 300; done'`))
	child := pidIn(t, job.Spec.WorkDir+"/child")
	want := core.JobReport{
		Job: 1, Attempt: 1, State: core.JobTimeout, Reason: core.ReasonTimeLimit,
		Message: "it reached its time limit of 1s", Signal: 9,
	}
	got := s.report()
	if got.Failure == nil || got.Failure.Silence <= 0 {
		t.Errorf("it does not say for how long the job was silent: %+v", got.Failure)
	}
	want.Failure = got.Failure
	if diff := cmp.Diff(want, got, anyUsage); diff != "" {
		t.Errorf("report (-want +got):\n%s", diff)
	}
	if processAlive(child) {
		t.Errorf("child %d outlived the time limit", child)
	}
}

func TestNoticeComesBeforeTheTimeLimit(t *testing.T) {
	t.Parallel()
	for name, toScript := range map[string]bool{"script": true, "child": false} {
		t.Run(name, func(t *testing.T) {
			_, s := connected(t)
			// On a busy machine the signal may come before there is a trap for it: then once more, later.
			for id, after := core.JobID(1), 200*time.Millisecond; ; id, after = id+1, 3*after {
				job := testJob(t, id)
				job.Spec.TimeLimit = time.Minute
				job.Spec.Terms = &core.Terms{Signal: int32(unix.SIGUSR1), Notice: time.Minute - after, ToScript: toScript}
				s.launch(job, script(`trap "echo script > told; exit" USR1
sh -c 'trap "echo child > told; exit" USR1; while :; do sleep 0.01; done' & wait`))
				s.report()
				told, _ := os.ReadFile(job.Spec.WorkDir + "/told")
				if string(told) == name+"\n" {
					return
				}
				if after > timeout/2 || len(told) > 0 {
					t.Fatalf("%q was told, want the %s", told, name)
				}
			}
		})
	}
}

func TestTerminateEndsTheWholeSession(t *testing.T) {
	t.Parallel()
	tests := []struct{ name, script string }{
		{"background child", `sleep 300 & echo $! > child; wait`},
		{"child in a group of its own", `timeout 300 sh -c 'echo $$ > child; exec sleep 300'`},
		{"stopped child", `sh -c 'echo $$ > child; kill -STOP $$'; sleep 300`},
		{"orphan that ignores SIGTERM", `(trap "" TERM; sh -c 'echo $$ > child; while :; do sleep 300; done') & exec sleep 300`},
	}
	_, s := connected(t)
	for i, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			job := testJob(t, core.JobID(i+1))
			s.launch(job, script(test.script))
			child := pidIn(t, job.Spec.WorkDir+"/child")
			s.terminate(job)
			report := s.report()
			if report.State != core.JobCancelled || report.Message != "cancelled by alice" {
				t.Errorf("report %+v, want CANCELLED by alice", report)
			}
			if processAlive(child) {
				t.Errorf("child %d outlived the cancel", child)
			}
		})
	}
}

func TestTerminateLeavesAProgramItsGraceWhenItsShellIsGone(t *testing.T) {
	t.Parallel()
	_, s := connected(t, func(a *Agent) { a.killWait = time.Minute })
	job := testJob(t, 1)
	s.launch(job, script(`sh -c 'trap "echo saved > checkpoint; exit" TERM; echo $$ > child; while :; do sleep 0.01; done'; true`))
	pidIn(t, job.Spec.WorkDir+"/child")
	s.terminate(job)
	if report := s.report(); report.State != core.JobCancelled || report.Signal != int32(unix.SIGTERM) {
		t.Errorf("report %+v, want CANCELLED with the shell's SIGTERM", report)
	}
	if got := readFile(t, job.Spec.WorkDir+"/checkpoint"); got != "saved\n" {
		t.Errorf("checkpoint %q, want that the program had time to save", got)
	}
}

func TestTerminateOfUnknownJobReportsNothing(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	s.terminate(testJob(t, 5))
	fence(t, s)
}

func TestEndKillsWhatTheJobLeftBehind(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	job := testJob(t, 1)
	s.launch(job, script("sleep 300 & echo $! > child"))
	if report := s.report(); report.State != core.JobCompleted {
		t.Errorf("report %+v, want COMPLETED", report)
	}
	child := pidIn(t, job.Spec.WorkDir+"/child")
	within(t, "the child is gone", func() bool { return !processAlive(child) })
}

// ownerOf returns the user whom a file belongs to.
func ownerOf(t *testing.T, path string) uint32 {
	t.Helper()
	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil {
		t.Fatal(err)
	}
	return stat.Uid
}
