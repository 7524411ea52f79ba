package state

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

func retiringReplica(t *testing.T) *replica {
	r := newReplica(t)
	r.Reach(feature.RetiredPayloads)
	r.addNode("n1", 8, 0)
	return r
}

func (r *replica) revive(ref core.JobRef, held core.Hold) error {
	r.t.Helper()
	return one[core.Controlled](r, core.RequeueJobs{JobSelection: these(ref), By: "ann", Hold: held, Finished: true}).Errors[0]
}

func TestFinishedJobIsRequeuedAlsoFromASnapshot(t *testing.T) {
	first := retiringReplica(t)
	id := first.run("n1")
	one[core.Reported](first, core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobFailed, ExitCode: 3}}})
	second := retiringReplica(t)
	if err := second.Restore(bytes.NewReader(snapshot(t, first.Store))); err != nil {
		t.Fatal(err)
	}
	second.index, second.now = first.index, first.now
	for _, r := range []*replica{first, second} {
		checkInvariants(t, r.View())
		want(t, "error", r.revive(whole(id), core.HeldByUser), nil)
		got := r.View().Job(id)
		if got.State != core.JobPending || got.Held != core.HeldByUser || got.ExitCode != 0 || !got.EndedAt.IsZero() {
			t.Errorf("the requeued job is %+v", got)
		}
		attempts := slices.Collect(r.View().AttemptsEndedSince(0))
		if len(attempts) != 1 || !attempts[0].QueuedAgain() || attempts[0].ExitCode != 3 {
			t.Errorf("the earlier attempts are %+v", attempts)
		}
		one[core.Controlled](r, core.ReleaseJobs{JobSelection: these(whole(id)), By: "ann"})
		r.mustStart(id, "n1")
		want(t, "attempt", r.View().Job(id).Attempt, 2)
		want(t, "script", string(r.View().Payload(id).Script), "#!/bin/sh\ntrue\n")
		checkInvariants(t, r.View())
	}
	want(t, "tally", second.View().state.Checksum == first.View().state.Checksum, true)
}

func TestArrayIsRequeuedWholeOnlyOnceItHasFinished(t *testing.T) {
	r := retiringReplica(t)
	id := r.submit(job(array(t, "0-1")))[0]
	first, second := r.mustStart(id, "n1"), r.mustStart(id, "n1")
	r.report(first, core.JobCompleted)
	want(t, "error", r.revive(whole(id), core.NotHeld), nil)
	r.report(second, core.JobCancelled)
	want(t, "array", arrayOf(r, id), []string{"1_0 COMPLETED", "1_1 PENDING"})
	want(t, "error", r.revive(element(id, 0), core.NotHeld), nil)
	want(t, "array", arrayOf(r, id), []string{"1_0 PENDING", "1_1 PENDING"})
	r.cancel(whole(id))
	want(t, "error", r.revive(whole(id), core.NotHeld), nil)
	want(t, "array", arrayOf(r, id), []string{"1_0 PENDING", "1_1 PENDING"})
	checkInvariants(t, r.View())
}

func TestRequeuedJobThatNeverStartedWaitsForItsDependencyAgain(t *testing.T) {
	r := retiringReplica(t)
	before := r.run("n1")
	id := r.submit(job(func(s *core.JobSpec) {
		s.Terms = &core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterOK, On: whole(before)}}}
	}))[0]
	r.cancel(whole(id))
	want(t, "error", r.revive(whole(id), core.NotHeld), nil)
	want(t, "reason", r.View().Job(id).Reason, core.ReasonDependency)
}

func TestFinishedJobIsNotRequeuedWithoutItsScriptOrPastALimit(t *testing.T) {
	r := retiringReplica(t)
	refused := func(id core.JobID, why string) {
		t.Helper()
		if err := r.revive(whole(id), core.NotHeld); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("job %d: got %v, want %q", id, err, why)
		}
	}
	never := r.submit(job(func(s *core.JobSpec) { s.NoRequeue = true }))[0]
	r.cancel(whole(never))
	refused(never, "--no-requeue")

	large := submission("large", slices.Repeat([]core.JobSpec{job()}, db.MaxRetiredBytes>>20)...)
	for i := range large.Jobs {
		large.Jobs[i].Payload.Script = append(large.Jobs[i].Payload.Script, bytes.Repeat([]byte("#"), 1<<20)...)
	}
	ids := one[core.Submitted](r, large).Jobs
	for _, id := range ids {
		r.cancel(whole(id))
	}
	refused(ids[0], "no longer kept")
	want(t, "error", r.revive(whole(ids[1]), core.NotHeld), nil)
	r.specify(func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{{Name: "few", Limits: core.Limits{Group: core.Bounds{Submitted: most(1)}}}}
		s.Partitions = []core.Partition{{Name: core.DefaultPartition, Default: true, QOS: "few"}}
	})
	refused(ids[2], "limit")

	one[core.Forgotten](r, core.Forget{EndedBefore: r.now.Add(time.Hour), HistoryIndex: r.index})
	want(t, "retired bytes", r.View().state.RetiredBytes, 0)
	checkInvariants(t, r.View())
}

func TestExclusiveUserKeepsOtherUsersOffItsNodes(t *testing.T) {
	r := retiringReplica(t)
	r.addNode("n2", 8, 0)
	bob := func(s *core.JobSpec) { s.User, s.UID = "bob", 2 }
	own := func(s *core.JobSpec) { s.Terms = &core.Terms{ExclusiveUser: true} }
	ids := r.submit(job(own), job(bob), job(), job(bob), job(own))
	at := func(i int, node string) core.Start { return core.Start{Job: ids[i], Nodes: []string{node}} }
	want(t, "started", r.plan(at(0, "n1"), at(1, "n1"), at(2, "n1"), at(3, "n2"), at(4, "n2")).Started,
		[]core.JobID{ids[0], ids[2], ids[3]})
	r.report(ids[0], core.JobCompleted)
	r.mustStart(ids[1], "n1")
}
