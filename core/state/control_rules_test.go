package state

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/wire"
)

func TestRequeuingJobCanBeCancelledAtEveryLevel(t *testing.T) {
	r := withNodes(atLevel(feature.Ends-1, newReplica(t)))
	id := r.jobIn("requeuing")
	must(r.cancel(whole(id)))
	r.report(id, core.JobCancelled)
	wantState(r, id, core.JobCancelled)
}

func TestFilterWithoutPartitionsPassesEach(t *testing.T) {
	r := newReplica(t)
	id := r.submit(job())[0]
	r.apply(core.CancelJobs{JobSelection: core.JobSelection{Filter: core.JobFilter{Users: []string{"ann"}}}, By: "ann"})
	wantState(r, id, core.JobCancelled)
}

func TestDeadlineRemovesOnlyAPendingJob(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.runAs(onTerms(core.Terms{End: r.now.Add(2 * time.Hour).Truncate(time.Second)}))
	r.now = r.now.Add(90 * time.Minute)
	e := r.staged()
	e.Jobs.Expire(id)
	want(t, "state", e.Job(id).State, core.JobRunning)
}

func TestAutomationMayUpdateARequeuingJobOnlyAsARunningOne(t *testing.T) {
	r := holdingEnds(t, "mender")
	id := r.jobIn("requeuing")
	update := func(c core.JobChanges) core.Code {
		return r.act("mender", core.Action{Kind: core.ActionUpdate, Job: id, Update: &core.UpdateJobs{JobSelection: selected(id), Changes: c, By: "mender"}})
	}
	want(t, "nice", update(core.JobChanges{Nice: most(1)}), "update_job_started")
	want(t, "comment", update(core.JobChanges{Comment: new("x")}), "")
	want(t, "the comment", r.View().Job(id).Spec.Comment, "x")
}

func TestRefusedUpdateOfTheNextAttemptChangesNothing(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.jobIn("requeuing")
	want(t, "refusal", r.updateAs(nil, id, core.JobChanges{Partition: new("none")}), "partition_not_found")
	want(t, "a refused update", r.View().Job(id).Paused().Next.Spec == nil, true)
}

func TestNextAttemptEndsWithTheJob(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.jobIn("requeuing")
	r.updateAs(nil, id, core.JobChanges{Nice: most(1)})
	must(r.cancel(whole(id)))
	r.report(id, core.JobCancelled)
	want(t, "next", r.View().Job(id).Paused().Next.Spec == nil, true)
}

func TestReleaseOfAnEndingJobWithoutAHoldChangesNothing(t *testing.T) {
	r := withNodes(newReplica(t))
	want(t, "changed", one[core.Controlled](r, releaseOf(whole(r.jobIn("requeuing")))).Changed, 0)
}

func TestHoldMessageNamesAFailedStartOnlyIfThereWasOne(t *testing.T) {
	r := withNodes(newReplica(t))
	held := r.runAs()
	r.apply(core.RequeueJobs{JobSelection: selected(held), By: "ada", Hold: core.HeldByOperator})
	r.report(held, core.JobCancelled)
	want(t, "requeued and held", r.View().Job(held).Coded.Code(), "held")
	again := r.runAs()
	r.tell(again, core.JobReport{State: core.JobBootFail, Unstarted: true})
	want(t, "one failed start", r.View().Job(again).Coded.Code() != "held_after_failed_starts", true)
}

func TestFaultyNodeNeverHoldsAJob(t *testing.T) {
	r := withNodes(atLevel(feature.FailedStarts-1, newReplica(t)))
	id := r.submit(job())[0]
	for range *r.View().Rules().JobRules(core.DefaultPartition).MaxFailedStarts {
		r.mustStart(id, "n1")
		r.tell(id, core.JobReport{State: core.JobBootFail, Unstarted: true, FaultyNode: "n1"})
		r.accepted(core.DrainNode{Name: "n1"})
	}
	want(t, "held", r.View().Job(id).Held, core.NotHeld)
}

func TestCancellationAfterANodeFailureKeepsTheExitCode(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.runAs(on(2))
	r.markDown("n2")
	must(r.cancel(whole(id)))
	r.tell(id, core.JobReport{State: core.JobFailed, ExitCode: 3})
	want(t, "exit code", r.View().Job(id).ExitCode, 3)
}

func TestJobThatLostANodeIsRequeuedOnlyIfItAskedToBe(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.runAs(on(2), requeueable)
	r.markDown("n2")
	job := *r.View().Job(id)
	want(t, "requeued by", job.RequeuedBy, db.RequeuedByController)
	for name, change := range map[string]func(*core.Job){
		"running":           func(j *core.Job) { j.State = core.JobRunning },
		"with a result":     func(j *core.Job) { j.Result = core.JobFailed },
		"after a bad start": func(j *core.Job) { j.RequeuedBy = db.RequeuedByAgent },
	} {
		other := job
		change(&other)
		want(t, name, []bool{lifecycle.StoppedByNodeFailure(&job), lifecycle.StoppedByNodeFailure(&other)}, []bool{true, false})
	}
}

func TestSuccessBeforeAPreemptionNamesNoPreemptor(t *testing.T) {
	r := preempting(t, wire.FeatureLevel, nil)
	id := r.runAs(in(core.PreemptCancel), cpus(4))
	r.preempt(r.urgent(), "n1", id)
	r.tell(id, core.JobReport{State: core.JobCompleted, EndedAt: r.now, Ran: time.Second})
	want(t, "preempted by", r.View().Job(id).Paused().PreemptedBy, 0)
}

func TestJobThatForbidsARequeueCanBeSuspendedForAnother(t *testing.T) {
	r := preempting(t, wire.FeatureLevel, nil)
	id := r.runAs(in(core.PreemptSuspend), cpus(4), noRequeue)
	r.preempt(r.urgent(), "n1", id)
	wantState(r, id, core.JobSuspended)
}

func TestRepeatedMarkOfANodeChangesNothing(t *testing.T) {
	r := withNodes(newReplica(t))
	r.markDown("n1")
	index := r.index
	r.markDown("n1")
	want(t, "index", r.View().Node("n1").ModifyIndex, index)
}

func TestResumeWithTheDownFlagFailsNoJob(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.runAs()
	r.accepted(core.DrainNode{Name: "n1", Down: true})
	wantState(r, id, core.JobRunning)
}

func TestMalformedStartIsRefusedBesideAMagneticReservation(t *testing.T) {
	r := withNodes(newReplica(t))
	now := r.now.Truncate(time.Second)
	r.specify(func(s *core.ClusterSpec) {
		s.Reservations = []core.Reservation{{
			Name: "cores", Nodes: "n[1-2]", Parts: []core.ReservedPart{{Nodes: "n[1-2]", CPUs: 2}}, Users: []string{"ann"}, Magnetic: true,
			Start: now, End: now.Add(9 * time.Hour),
		}}
	})
	id := r.submit(job(func(s *core.JobSpec) { s.Nodes, s.Tasks = 2, 3 }))[0]
	for name, start := range map[string]core.Start{
		"no nodes": {}, "an unknown node": {Nodes: []string{"n1", "none"}},
		"too few shares": {Nodes: []string{"n1", "n2"}, Shares: []core.Share{{Tasks: 3}}},
	} {
		start.Job = id
		want(t, name, len(r.plan(start).Refused), 1)
	}
	r.plan(core.Start{Job: id, Nodes: []string{"n1", "n2"}, Shares: []core.Share{{Tasks: 2}, {Tasks: 1}}})
	started := r.View().Job(id)
	want(t, "reservation", started.Spec.On().Reservation, "cores")
	want(t, "even shares are not stored", started.Placements[0].Tasks, 0)
}

func TestUnevenSharesAreStoredForEveryNode(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.submit(job(func(s *core.JobSpec) { s.Nodes, s.Tasks = 3, 6 }))[0]
	r.plan(core.Start{Job: id, Nodes: []string{"n1", "n2", "n3"}, Shares: []core.Share{{Tasks: 1}, {Tasks: 3}, {Tasks: 2}}})
	want(t, "tasks on the last", r.View().Job(id).Placements[2].Tasks, 2)
}

func TestListOfWhichOnePartitionIsLeftIsNoList(t *testing.T) {
	r := newReplica(t)
	r.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "a", Default: true, MaxNodes: 2}, {Name: "b", State: core.PartitionDrain}}
	})
	id := r.submit(job(among("a,b"), func(s *core.JobSpec) { s.Tasks, s.MaxNodes = 3, 3 }))[0]
	spec := r.View().Job(id).Spec
	want(t, "list and most nodes", []any{spec.On().Partitions, spec.MaxNodes}, []any{"", uint32(2)})
}

func TestStartInAnotherPartitionKeepsARequestedTimeLimit(t *testing.T) {
	r := newReplica(t)
	withPartitions(r)
	id := r.submit(job(among("short,long"), func(s *core.JobSpec) { s.TimeLimit = time.Minute }))[0]
	r.plan(core.Start{Job: id, Nodes: []string{"n2"}, Partition: "long"})
	want(t, "time limit", r.View().Job(id).Spec.TimeLimit, time.Minute)
	want(t, "a second start", len(r.plan(core.Start{Job: id, Nodes: []string{"n1"}, Partition: "short"}).Refused), 1)
	want(t, "partition", r.View().Job(id).Spec.Partition, "long")
}

func TestUpdateMovesAJobBetweenTheCountsOfPartitions(t *testing.T) {
	r := newReplica(t)
	withPartitions(r)
	r.updateAs(nil, r.submit(job(in("short")))[0], core.JobChanges{Partition: new("long")})
	want(t, "partitions with jobs", slices.Collect(keysOf(r.View().QueuedByPartition())), []string{"long"})
}

func TestUpdateWithoutAMoveNeedsNoOpenPartition(t *testing.T) {
	r := newReservingReplica(t, wire.FeatureLevel)
	r.specify(func(s *core.ClusterSpec) { s.Partitions = []core.Partition{{Name: "a", Default: true}, {Name: "b"}} })
	listed, reserved := r.submit(job(among("a,b")))[0], r.submit(job(in("a"), inReservations("a")))[0]
	r.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "a", Default: true, State: core.PartitionDrain, MaxTime: core.Duration(time.Second)}, {Name: "b", State: core.PartitionDrain}}
	})
	want(t, "a name with a list", r.updateAs(nil, listed, core.JobChanges{Name: new("x")}), "")
	want(t, "a name in a reservation", r.updateAs(nil, reserved, core.JobChanges{Name: new("x")}), "")
	want(t, "another reservation", r.updateAs(nil, reserved, core.JobChanges{Reservation: new("b")}), "")
}

func TestPreviewOfAnUpdateLeavesOutFinishedElements(t *testing.T) {
	r := withNodes(newReplica(t))
	elements := r.submit(job(array(t, "1-2")))[0]
	r.report(r.mustStart(elements, "n1"), core.JobCompleted)
	r.updateAs(nil, elements, core.JobChanges{Nice: most(1)})
	previews, err := r.View().PreviewUpdate(core.UpdateJobs{JobSelection: selected(elements), Changes: core.JobChanges{Nice: most(2)}, By: "ann"})
	must(err)
	want(t, "jobs", len(previews[0].Jobs), 1)
}
