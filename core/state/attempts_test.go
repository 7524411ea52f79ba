package state

import (
	"bytes"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// requeued returns a replica whose one job was queued again by root, with exit code 3.
func requeued(t *testing.T) (*replica, core.JobID) {
	r := newReplica(t)
	r.addNode("n1", 2, 0)
	id := r.run("n1")
	one[core.Controlled](r, core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, By: "root"})
	used := core.Usage{CPUTime: 5 * time.Second, MaxRSS: 1 << 20}
	one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobFailed, ExitCode: 3, Usage: used}}})
	return r, id
}

func attempts(r *replica) []*core.Job { return slices.Collect(r.View().AttemptsEndedSince(0)) }

func TestAttemptOfAJobQueuedAgainIsKept(t *testing.T) {
	r, id := requeued(t)
	wantState(r, id, core.JobPending)
	kept := attempts(r)
	want(t, "attempts", ids(kept), []core.JobID{id})
	want(t, "state", kept[0].State, core.JobRequeued)
	want(t, "exit code", kept[0].ExitCode, 3)
	want(t, "CPU time", kept[0].Usage.CPUTime, 5*time.Second)
	want(t, "node", kept[0].Placements[0].Node, "n1")
	want(t, "ended at", kept[0].EndedAt, r.now)
	want(t, "queued again", kept[0].QueuedAgain(), true)
	want(t, "later ones", len(slices.Collect(r.View().AttemptsEndedSince(r.index))), 0)
}

func TestAttemptLostWithItsNodeSaysSo(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	r.mustStart(r.submit(job(func(s *core.JobSpec) { s.Requeue = true }))[0], "n1")
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "silent"}}})
	kept := attempts(r)[0]
	want(t, "state", kept.State, core.JobNodeFail)
	want(t, "message", kept.Message, "node n1 is down: silent")
}

func TestForgetDropsAttemptsThatHistoryHas(t *testing.T) {
	r, _ := requeued(t)
	later := r.now.Add(time.Hour)
	one[core.Forgotten](r, core.Forget{EndedBefore: later, HistoryIndex: r.index - 1})
	want(t, "attempts that history lacks", len(attempts(r)), 1)
	one[core.Forgotten](r, core.Forget{EndedBefore: later, HistoryIndex: math.MaxUint64})
	want(t, "attempts", len(attempts(r)), 0)
}

func TestAttemptsOutliveSnapshots(t *testing.T) {
	r, _ := requeued(t)
	copied := New()
	if err := copied.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	want(t, "attempts", slices.Collect(copied.View().AttemptsEndedSince(0)), attempts(r))
	want(t, "digest", copied.View().Digest(), r.View().Digest())
}

func TestNobodyReportsARequeue(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	id := r.run("n1")
	r.refused(core.Invalid, core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobRequeued}}})
}

func TestClusterWithControllersOfTheFirstVersionKeepsNoAttempts(t *testing.T) {
	r := newReplica(t)
	r.Reach(1)
	r.addNode("n1", 1, 0)
	r.mustStart(r.submit(job(func(s *core.JobSpec) { s.Requeue = true }))[0], "n1")
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "silent"}}})
	want(t, "attempts", len(attempts(r)), 0)
	want(t, "version of snapshots", decodedSnapshot(t, r.Store)[0].GetHeader().GetVersion(), 5)
}
