package jobcmd_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/rowelhq/rowel/core/wire"
)

func TestQueuePrintsTheColumnsOfSqueue(t *testing.T) {
	want := `     JOBID PARTITION NAME  USER  ST    TIME NODES NODELIST(REASON)
         7 main      train alice R  1:00:05     2 n[1-2]
12_[4-7%2] main      sweep bob   PD    0:00     1 (Resources)
      12_3 main      sweep bob   F     0:42     1 n1
`
	if diff := cmp.Diff(want, rowel.Populated(t).Run(t, "queue").OK(t)); diff != "" {
		t.Error(diff)
	}
}

func TestQueueHasMoreColumnsOnRequest(t *testing.T) {
	want := "JOBID PARTITION NAME USER ACCOUNT QOS PRIORITY TIME_LIMIT ST TIME NODES NODELIST(REASON)"
	lines := strings.Split(rowel.Populated(t).Run(t, "queue", "-l").OK(t), "\n")
	if got := strings.Join(strings.Fields(lines[0]), " "); got != want {
		t.Errorf("got %s", got)
	}
	if got := strings.Join(strings.Fields(lines[1]), " "); got != "7 main train alice 1048576 1:30:00 R 1:00:05 2 n[1-2]" {
		t.Errorf("got %s", got)
	}
}

func TestQueueWithoutHeader(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	if got := f.Run(t, "queue", "-h").OK(t); got != "" {
		t.Errorf("an empty queue printed %q", got)
	}
}

func TestQueueAsksForWhatItWasAskedFor(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Run(t, "queue", "-u", "alice,bob", "-t", "PD,running", "-j", "7,8", "--all", "--stale").OK(t)
	want := &wire.ListJobsRequest{
		External: true,
		Stale:    true, All: true, Users: []string{"alice", "bob"}, Ids: []uint64{7, 8},
		States: []wire.JobState{wire.JobState_JOB_STATE_PENDING, wire.JobState_JOB_STATE_RUNNING},
	}
	if diff := cmp.Diff(want, f.Listed, protocmp.Transform()); diff != "" {
		t.Error(diff)
	}
}

func TestQueueRefusesUnknownStatesAndJobs(t *testing.T) {
	rowel.Run(t, "queue", "-t", "SLEEPING").Fails(t, 64, `unknown job state "SLEEPING"`)
	rowel.Run(t, "queue", "-j", "7_3").Fails(t, 64, `"7_3" is an element of an array`)
}
