package spool

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func kept(t *testing.T, s *Spool) (list string) {
	t.Helper()
	results, err := s.KeptResults()
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range results {
		list += fmt.Sprintf("%d.%d:%t ", r.GetReport().GetJob(), r.GetReport().GetAttempt(), r.GetJob() != nil)
	}
	return list
}

func TestKeptResultsSurviveATornWriteAndARepetition(t *testing.T) {
	s := At(t.TempDir())
	end := func(job core.JobID, attempt uint32) {
		_ = s.KeepResult(core.JobReport{Job: job, Attempt: attempt, State: core.JobCompleted})
	}
	for job := range uint64(3) {
		_ = s.KeepLaunch(&wire.Job{Id: job + 1, Attempt: 1})
	}
	end(1, 1)
	end(3, 1)
	path := filepath.Join(s.dir, resultsName)
	info, _ := os.Stat(path)
	if err := os.Truncate(path, info.Size()-3); err != nil {
		t.Fatal(err)
	}
	end(2, 1)
	end(1, 1)
	end(1, 2)
	if got, want := kept(t, s), "1.1:true 2.1:true 1.2:false "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestKeptResultsAreBounded(t *testing.T) {
	s := At(t.TempDir())
	for job := range uint64(100) {
		_ = s.KeepLaunch(&wire.Job{Id: job + 1, Attempt: 1, Message: strings.Repeat("x", maxResultBytes/20)})
		_ = s.KeepResult(core.JobReport{Job: core.JobID(job + 1), Attempt: 1, State: core.JobCompleted})
	}
	got := kept(t, s)
	if n := strings.Count(got, "true"); n < 14 || n > 30 || !strings.HasSuffix(got, " 100.1:true ") {
		t.Errorf("got %s", got)
	}
}

func TestLongJobKeepsItsLaunchAndItsLastTimeLimit(t *testing.T) {
	s, long := At(t.TempDir()), Attempt{Job: 500, Number: 2}
	if err := os.MkdirAll(filepath.Dir(s.RecordPath(long)), 0o700); err != nil {
		t.Fatal(err)
	}
	writing, err := s.Begin(long)
	if err != nil {
		t.Fatal(err)
	}
	defer writing.Close()
	_ = s.KeepLaunch(&wire.Job{Id: 499, Attempt: 1}) // lost in a power cut
	_ = s.KeepLaunch(&wire.Job{Id: 500, Attempt: 2})
	for job := range uint64(60) {
		if job%20 == 0 {
			_ = s.KeepTimeLimit(&wire.SetTimeLimit{Job: 500, Attempt: 2, Seconds: job})
		}
		_ = s.KeepLaunch(&wire.Job{Id: job + 1, Attempt: 1, Message: strings.Repeat("x", maxResultBytes/10)})
		_ = s.KeepResult(core.JobReport{Job: core.JobID(job + 1), Attempt: 1, State: core.JobCompleted})
	}
	all, err := s.Recall()
	if launches := all.GetUnfinished(); err != nil || len(launches) != 1 || launches[0].GetId() != 500 {
		t.Errorf("%d launches, %v", len(launches), err)
	}
	if limits := all.GetTimeLimits(); len(limits) != 1 || limits[0].GetSeconds() != 40 {
		t.Errorf("the limits are %v", limits)
	}
}

func TestLaunchOfAVeryWideJobDisplacesNoResult(t *testing.T) {
	s := At(t.TempDir())
	for job := range uint64(3) {
		_ = s.KeepLaunch(&wire.Job{Id: job + 1, Attempt: 1, Message: strings.Repeat("x", maxResultBytes)})
		_ = s.KeepResult(core.JobReport{Job: core.JobID(job + 1), Attempt: 1, State: core.JobCompleted})
	}
	if got, want := kept(t, s), "1.1:false 2.1:false 3.1:false "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnusableFileOfResultsIsReported(t *testing.T) {
	s := At(t.TempDir())
	path := filepath.Join(s.dir, resultsName)
	_ = s.KeepResult(core.JobReport{Job: 1, Attempt: 1, State: core.JobCompleted})
	if err := errors.Join(os.Rename(path, filepath.Join(s.dir, oldResultsName)), os.Mkdir(path, 0o700)); err != nil {
		t.Fatal(err)
	}
	if err := s.KeepLaunch(&wire.Job{Id: 2, Attempt: 1}); !errors.Is(err, syscall.EISDIR) {
		t.Errorf("a write: %v", err)
	}
	if all, err := s.Recall(); !errors.Is(err, syscall.EISDIR) || len(all.GetResults()) != 1 {
		t.Errorf("a read: %v, %v", all, err)
	}
}

func TestTimeLimitWithoutItsLaunchIsRecalledAlone(t *testing.T) {
	s := At(t.TempDir())
	_ = s.KeepTimeLimit(&wire.SetTimeLimit{Job: 1, Attempt: 1, Seconds: 60})
	_ = s.KeepLaunch(&wire.Job{Id: 2, Attempt: 1})
	if all, err := s.Recall(); err != nil || len(all.GetTimeLimits()) != 1 || len(all.GetUnfinished()) != 1 {
		t.Errorf("got %v, %v", all, err)
	}
}

func FuzzKeptResults(f *testing.F) {
	f.Add([]byte("\nEgQIARAB\n!"))
	f.Fuzz(func(t *testing.T, text []byte) {
		s := At(t.TempDir())
		if err := os.WriteFile(filepath.Join(s.dir, resultsName), text, 0o600); err != nil {
			t.Fatal(err)
		}
		_ = s.KeepResult(core.JobReport{Job: 77, Attempt: 5, State: core.JobCompleted})
		if got := kept(t, s); !strings.Contains(got, "77.5:") {
			t.Errorf("the last result is lost: %s", got)
		}
	})
}

func TestRebootReplacesAKeptResultThatItMayHaveCaused(t *testing.T) {
	for exitCode, want := range map[int32]core.JobState{137: core.JobNodeFail, 1: core.JobFailed} {
		s := At(t.TempDir())
		_ = s.KeepResult(core.JobReport{Job: 1, Attempt: 1, State: core.JobFailed, ExitCode: exitCode})
		_ = s.KeepResult(core.JobReport{Job: 1, Attempt: 1, State: core.JobNodeFail})
		results, _ := s.KeptResults()
		if got, _ := wire.ToReport(results[0].GetReport()); got.State != want {
			t.Errorf("exit code %d: %s is kept", exitCode, got.State)
		}
	}
}

func TestCancellationOutranksOtherOrdersToStop(t *testing.T) {
	s := At(t.TempDir())
	for _, by := range []string{"", "ann", "", "bob"} {
		_ = s.KeepCancellation(&wire.Terminate{Job: 1, Attempt: 1, CancelledBy: by})
	}
	_ = s.KeepResult(core.JobReport{Job: 1, Attempt: 1, State: core.JobCancelled})
	if results, _ := s.KeptResults(); results[0].GetCancellation().GetCancelledBy() != "ann" {
		t.Errorf("got %v", results)
	}
}

func TestOrderToStopIsRecalledBeforeTheResult(t *testing.T) {
	s := At(t.TempDir())
	for job := range uint64(3) {
		_ = s.KeepLaunch(&wire.Job{Id: job + 1, Attempt: 1})
	}
	_ = s.KeepCancellation(&wire.Terminate{Job: 1, Attempt: 1})
	_ = s.KeepCancellation(&wire.Terminate{Job: 2, Attempt: 1})
	_ = s.KeepResult(core.JobReport{Job: 1, Attempt: 1, State: core.JobCancelled})
	all, err := s.Recall()
	if orders := all.GetCancellations(); err != nil || len(orders) != 1 || orders[0].GetJob() != 2 {
		t.Errorf("got %v, %v", orders, err)
	}
}

// A script that exits within its grace time is still ordered to stop, while its epilog runs.
func TestLaterOrderKeepsAGraceTime(t *testing.T) {
	s := At(t.TempDir())
	_ = s.KeepCancellation(&wire.Terminate{Job: 1, Attempt: 1, IsGrace: true})
	_ = s.KeepCancellation(&wire.Terminate{Job: 1, Attempt: 1, Why: "preempted"})
	_ = s.KeepResult(core.JobReport{Job: 1, Attempt: 1, State: core.JobCompleted})
	results, err := s.KeptResults()
	if err != nil || len(results) != 1 {
		t.Fatalf("got %v, %v", results, err)
	}
	if order := results[0].GetCancellation(); !order.GetIsGrace() || order.GetWhy() != "preempted" {
		t.Errorf("the order is %v", order)
	}
}
