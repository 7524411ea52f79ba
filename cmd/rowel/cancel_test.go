package main

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestCancelTellsAboutEachJobThatFails(t *testing.T) {
	f := newFakeAPI(t)
	f.unknown = "8_3"
	got := f.run(t, "cancel", "7", "8_3", "12_[1-2]")
	if diff := cmp.Diff(result{1, "", "rowel: there is no job 8_3\n"}, got, cmp.AllowUnexported(result{})); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"7", "8_3", "12_1", "12_2"}, f.cancelled); diff != "" {
		t.Error(diff)
	}
}

func TestCancelSendsItsFilterForTheControllerToDecide(t *testing.T) {
	f := newFakeAPI(t)
	f.run(t, "cancel", "-u", "bob,eve", "-t", "PENDING", "-n", "sweep", "-p", "long", "7", "12_3").ok(t)
	if diff := cmp.Diff([]string{"7", "12_3"}, f.cancelled); diff != "" {
		t.Error(diff)
	}
	want := &wire.JobFilter{
		Users: []string{"bob", "eve"}, Names: []string{"sweep"}, Partitions: []string{"long"},
		States: []wire.JobState{wire.JobState_JOB_STATE_PENDING},
	}
	if !proto.Equal(want, f.filter) {
		t.Errorf("sent %v, want %v", f.filter, want)
	}
}

func TestJobsAreHeldReleasedQueuedAgainAndUpdated(t *testing.T) {
	f := newFakeAPI(t)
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
		f.run(t, words...).ok(t)
	}
	want := []string{
		"hold releasable=false 7 12_1 12_2", "hold releasable=true 7", "release 7", "requeue hold=true 7", "suspend 7", "resume 7",
		"signal 10 SIGNAL_SCOPE_UNSPECIFIED 7", "signal 15 SIGNAL_SCOPE_ALL 7", "signal 10 SIGNAL_SCOPE_SCRIPT 7", "signal 9 SIGNAL_SCOPE_ALL 7",
		"update name=next time=7200 priority=9 limit=3 7",
	}
	if diff := cmp.Diff(want, f.controls); diff != "" {
		t.Error(diff)
	}
	f.unknown = "8"
	f.run(t, "release", "7", "8").fails(t, 1, "there is no job 8")
	rowel(t, "update", "7").fails(t, 64, "update: nothing to change")
	rowel(t, "update", "7", "--nice=low").fails(t, 64, "update: --nice: invalid value \"low\": use a non-negative whole number")
}

func TestCommandsAboutJobsNeverTakeAnEmptyCommandLineForEverything(t *testing.T) {
	f := newFakeAPI(t)
	for _, cmd := range []string{"cancel", "hold", "release", "requeue", "suspend", "resume"} {
		rowel(t, cmd).fails(t, 64, cmd+": no jobs selected")
		f.run(t, cmd, "-u", "").fails(t, 64, cmd+": --user needs a value")
	}
	if len(f.cancelled)+len(f.controls) > 0 {
		t.Errorf("sent %q and %q", f.cancelled, f.controls)
	}
}

func TestWaitExitsWithTheHighestCode(t *testing.T) {
	f := newFakeAPI(t)
	f.jobs = []*core.Job{endedJob(core.JobCompleted, 0, 0), endedJob(core.JobFailed, 3, 0), endedJob(core.JobFailed, 0, 9)}
	f.run(t, "wait", "7").fails(t, 137, "job 7 was killed by signal 9 (SIGKILL)")
	rowel(t, "wait").fails(t, 64, "wait: missing argument JOB...")
}

func TestLogsKeepsStreamsApart(t *testing.T) {
	f := newFakeAPI(t)
	f.output = []*wire.LogsResponse{stdoutChunk("out\n"), stderrChunk("err\n")}
	for want, words := range map[result][]string{
		{0, "out\n", "err\n"}: {"logs", "-f", "7"},
		{0, "out\n", ""}:      {"logs", "--stream=stdout", "7"},
		{0, "", "err\n"}:      {"logs", "--stream=stderr", "12_3"},
	} {
		if got := f.run(t, words...); got != want {
			t.Errorf("%q gave %+v, want %+v", words, got, want)
		}
	}
	rowel(t, "logs", "--stream=both", "7").fails(t, 64, "use stdout or stderr")
}
