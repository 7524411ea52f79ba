package history_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
)

// ran is a job of a user with 4 CPUs, by minutes after the epoch.
func ran(id core.JobID, user string, submitted, started, ended int) *core.Job {
	minute := func(n int) time.Time { return epoch.Add(time.Duration(n) * time.Minute) }
	return &core.Job{
		ID: id, Attempt: 1, State: core.JobCompleted, Spec: &core.JobSpec{User: user, Account: "physics", Partition: "main"},
		SubmittedAt: minute(submitted), StartedAt: minute(started), EndedAt: minute(ended),
		Placements: []core.Placement{{Node: "n1", Resources: core.Resources{CPUs: 4, Gres: "gpu:2"}}},
		Usage:      core.Usage{CPUTime: time.Minute},
	}
}

func TestReportCountsWhatIsInItsSpan(t *testing.T) {
	r := history.NewReport(epoch, epoch.Add(time.Hour))
	r.Add(ran(1, "ada", -90, -30, 30)) // half of it before
	r.Add(ran(2, "ada", 0, 10, 20))
	late := ran(3, "bob", 20, 50, 90)
	late.EndedAt, late.State = time.Time{}, core.JobRunning
	r.Add(late)
	again := ran(2, "ada", 0, 30, 40) // a second attempt has not waited since the submission
	again.Attempt, again.State = 2, core.JobFailed
	r.Add(again)
	r.Finish()

	const perMinute = 4 * 60
	want := []history.Sum{
		{Name: "ada", Jobs: 1, Failed: 1, CPUSeconds: 50 * perMinute, GPUSeconds: 25 * perMinute, Used: 180, Wait: 600, LongestWait: 600},
		{Name: "bob", Jobs: 1, CPUSeconds: 10 * perMinute, GPUSeconds: 5 * perMinute, Wait: 1800, LongestWait: 1800},
	}
	if diff := cmp.Diff(want, r.Users); diff != "" {
		t.Errorf("by user (-want +got):\n%s", diff)
	}
	if r.All.CPUSeconds != 60*perMinute || len(r.Accounts) != 1 || r.Accounts[0].Jobs != 2 {
		t.Errorf("all took %+v, by account it was %+v", r.All, r.Accounts)
	}
	if diff := cmp.Diff([]core.JobID{3, 2}, ids(r.Waits)); diff != "" {
		t.Errorf("the longest waits (-want +got):\n%s", diff)
	}
	if busy, waiting := r.Busy[len(r.Busy)/4], r.Waiting[len(r.Waiting)/8]; busy != 8 || waiting != 1 {
		t.Errorf("after a quarter %g CPUs were in use, after an eighth %g jobs waited; want 8 and 1", busy, waiting)
	}
}

func TestReportSumsNodeFailuresByNodeAndCause(t *testing.T) {
	r := history.NewReport(epoch, epoch.Add(time.Hour))
	for i, lost := range []struct {
		node, cause    string
		started, ended int
	}{{"n1", "down", 0, 10}, {"n2", "gpu", -30, 10}, {"n2", "gpu", 20, 30}, {"n2", "gpu", -30, -5}} {
		job := ran(core.JobID(i+1), "ada", -60, lost.started, lost.ended)
		job.State = core.JobNodeFail
		job.SetFailure(core.Failure{Node: lost.node, Cause: lost.cause})
		r.Add(job)
	}
	r.Add(ran(9, "ada", 0, 0, 10))
	r.Finish()
	want := []history.FailureSum{
		{Node: "n2", Cause: "gpu", Attempts: 2, CPUSeconds: 4 * 3000, GPUSeconds: 2 * 3000},
		{Node: "n1", Cause: "down", Attempts: 1, CPUSeconds: 4 * 600, GPUSeconds: 2 * 600},
	}
	if diff := cmp.Diff(want, r.NodeFailures); diff != "" {
		t.Errorf("failures (-want +got):\n%s", diff)
	}
	if gpus := r.BusyGPUs[1]; gpus != 6 {
		t.Errorf("%g GPUs were allocated at first, want 6", gpus)
	}
}
