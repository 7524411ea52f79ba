package jobcmd_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core/wire"
)

func TestCancelTellsAboutEachJobThatFails(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Unknown = "8_3"
	got := f.Run(t, "cancel", "7", "8_3", "12_[1-2]")
	if diff := cmp.Diff(clitest.Result{Code: 1, Stderr: "rowel: there is no job 8_3\n"}, got); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"7", "8_3", "12_1", "12_2"}, f.Cancelled); diff != "" {
		t.Error(diff)
	}
}

func TestCancelSendsItsFilterForTheControllerToDecide(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Run(t, "cancel", "-u", "bob,eve", "-t", "PENDING", "-n", "sweep", "-p", "long", "7", "12_3").OK(t)
	if diff := cmp.Diff([]string{"7", "12_3"}, f.Cancelled); diff != "" {
		t.Error(diff)
	}
	want := &wire.JobFilter{
		Users: []string{"bob", "eve"}, Names: []string{"sweep"}, Partitions: []string{"long"},
		States: []wire.JobState{wire.JobState_JOB_STATE_PENDING},
	}
	if !proto.Equal(want, f.Filter) {
		t.Errorf("sent %v, want %v", f.Filter, want)
	}
}

func TestJobsAreHeldReleasedQueuedAgainAndUpdated(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	for _, words := range [][]string{
		{"hold", "7", "12_[1-2]"},
		{"hold", "--releasable", "7"},
		{"release", "7"},
		{"requeue", "--hold", "7"},
		{"suspend", "7"},
		{"resume", "7"},
		{"cancel", "-s", "USR1", "7"},
		{"cancel", "--signal=sigterm", "--full", "7"},
		{"cancel", "-b", "-s", "10", "7"},
		{"cancel", "-s", "KILL", "7"},
		{"update", "7", "--time=2:00:00", "-J", "next", "--priority", "9", "--array-limit=3"},
	} {
		f.Run(t, words...).OK(t)
	}
	want := []string{
		"hold releasable=false 7 12_1 12_2", "hold releasable=true 7", "release 7", "requeue hold=true 7", "suspend 7", "resume 7",
		"signal 10 SIGNAL_SCOPE_UNSPECIFIED 7", "signal 15 SIGNAL_SCOPE_ALL 7", "signal 10 SIGNAL_SCOPE_SCRIPT 7", "signal 9 SIGNAL_SCOPE_ALL 7",
		"update name=next time=7200 priority=9 limit=3 7",
	}
	if diff := cmp.Diff(want, f.Controls); diff != "" {
		t.Error(diff)
	}
	f.Unknown = "8"
	f.Run(t, "release", "7", "8").Fails(t, 1, "there is no job 8")
	rowel.Run(t, "update", "7").Fails(t, 64, "update: nothing to change")
	rowel.Run(t, "update", "7", "--nice=low").Fails(t, 64, "update: --nice: invalid value \"low\": use a non-negative whole number")
}

func TestCommandsAboutJobsNeverTakeAnEmptyCommandLineForEverything(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	for _, cmd := range []string{"cancel", "hold", "release", "requeue", "suspend", "resume"} {
		rowel.Run(t, cmd).Fails(t, 64, cmd+": no jobs selected")
		f.Run(t, cmd, "-u", "").Fails(t, 64, cmd+": --user needs a value")
	}
	if len(f.Cancelled)+len(f.Controls) > 0 {
		t.Errorf("sent %q and %q", f.Cancelled, f.Controls)
	}
}
