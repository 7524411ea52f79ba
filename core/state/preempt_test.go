package state

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func selected(ids ...core.JobID) core.JobSelection {
	var s core.JobSelection
	for _, id := range ids {
		s.Refs = append(s.Refs, whole(id))
	}
	return s
}

func in(partition string) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.Partition = partition }
}

// preempt applies a plan in which jobs make way for another on a node.
func (r *replica) preempt(id core.JobID, node string, victims ...core.JobID) core.Planned {
	r.t.Helper()
	p := core.Preempt{Start: core.Start{Job: id, Nodes: []string{node}}, Victims: victims}
	return one[core.Planned](r, core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Cycle: 7, Preempts: []core.Preempt{p}}})
}

// tiered is a cluster with one node of two CPUs on which a job runs, of a partition called after what
// becomes of it, and with an urgent one that waits.
func tiered(t *testing.T, partition string, changes ...func(*core.JobSpec)) (r *replica, runs, waits core.JobID) {
	r = newReplica(t)
	r.specify(specifyTiers)
	r.addNode("n1", 2, 1000)
	runs = r.submit(job(append(changes, in(partition), func(s *core.JobSpec) { s.CPUsPerTask, s.MemoryMiB = 2, 600 })...))[0]
	r.mustStart(runs, "n1")
	return r, runs, r.submit(job(in("urgent"), func(s *core.JobSpec) { s.MemoryMiB = 300 }))[0]
}

func TestPreemptedJobEndsAsSuch(t *testing.T) {
	r, runs, waits := tiered(t, "cancel")
	want(t, "plan", r.preempt(waits, "n1", runs), core.Planned{Preempted: []core.JobID{runs}})
	wantState(r, runs, core.JobCompleting)
	wantState(r, waits, core.JobPending)
	r.report(runs, core.JobCancelled)
	wantState(r, runs, core.JobPreempted)
	want(t, "for whom", r.View().Job(runs).Paused().PreemptedBy, waits)
	r.mustStart(waits, "n1")
}

func TestPreemptedJobIsQueuedAgain(t *testing.T) {
	r, runs, waits := tiered(t, "requeue")
	r.preempt(waits, "n1", runs)
	r.report(runs, core.JobCancelled)
	wantState(r, runs, core.JobPending)
	for attempt := range r.View().AttemptsEndedSince(0) {
		want(t, "attempt", attempt.State, core.JobPreempted)
	}
	want(t, "for whom", r.View().Job(runs).Paused().PreemptedBy, 0)

	r, runs, waits = tiered(t, "requeue", func(s *core.JobSpec) { s.NoRequeue = true })
	r.preempt(waits, "n1", runs)
	r.report(runs, core.JobCancelled)
	wantState(r, runs, core.JobPreempted)
}

func TestSuspendedJobMakesWayAtOnceAndRunsOnAfterwards(t *testing.T) {
	r, runs, waits := tiered(t, "suspend")
	want(t, "plan", r.preempt(waits, "n1", runs), core.Planned{Started: []core.JobID{waits}, Preempted: []core.JobID{runs}})
	wantState(r, runs, core.JobSuspended)
	want(t, "held", r.View().Node("n1").Allocated, core.Resources{CPUs: 1, MemoryMiB: 900}) // its memory is still its own
	r.report(waits, core.JobCompleted)
	wantState(r, runs, core.JobRunning)
	want(t, "suspended for", r.View().Job(runs).Paused().Earlier, time.Second)
	want(t, "held", r.View().Node("n1").Allocated, core.Resources{CPUs: 2, MemoryMiB: 600})
}

func TestExclusiveJobStartsBesideSuspendedOnesFromLevel6(t *testing.T) {
	for level, state := range map[uint32]core.JobState{5: core.JobPending, 6: core.JobRunning} {
		r, runs, _ := tiered(t, "suspend")
		r.Reach(level)
		alone := r.submit(job(in("urgent"), func(s *core.JobSpec) { s.Exclusive, s.MemoryMiB = true, 300 }))[0]
		r.preempt(alone, "n1", runs)
		wantState(r, alone, state)
	}
}

func TestNobodyMakesWayInVain(t *testing.T) {
	r, runs, _ := tiered(t, "suspend")
	large := r.submit(job(in("urgent"), func(s *core.JobSpec) { s.MemoryMiB = 500 }))[0]
	other := r.submit(job(in("cancel")))[0]
	equal := r.submit(job(in("urgent")))[0]
	for says, planned := range map[string]core.Planned{
		"would have too few resources": r.preempt(large, "n1", runs),
		"neither tier nor QOS":         r.preempt(other, "n1", runs),
		"cannot be preempted":          r.preempt(equal, "n1", other),
		"job 99 does not exist":        r.preempt(equal, "n1", 99),
		"has a duplicate":              r.preempt(equal, "n1", runs, runs),
		"is empty":                     r.preempt(equal, "n1"),
		"\"n9\" does not exist":        r.plan(core.Start{Job: equal, Nodes: []string{"n9"}}),
		"node n9 would have":           r.preempt(equal, "n9", runs),
		"job 1 is RUNNING, not pe":     r.preempt(runs, "n1", runs),
	} {
		if len(planned.Refused) != 1 || !strings.Contains(planned.Refused[0], says) || planned.Preempted != nil {
			t.Errorf("got %+v, want a refusal that says %q", planned, says)
		}
	}
	wantState(r, runs, core.JobRunning)
}

func TestSuspendedJobKeepsItsMemoryAndItsTime(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 1000)
	id := r.submit(job(func(s *core.JobSpec) { s.MemoryMiB = 600 }))[0]
	r.mustStart(id, "n1")
	end, _ := r.View().Job(id).ExpectedEnd()

	one[core.Controlled](r, core.SuspendJobs{JobSelection: selected(id), By: "root"})
	wantState(r, id, core.JobSuspended)
	want(t, "held", r.View().Node("n1").Allocated, core.Resources{MemoryMiB: 600})
	other := r.run("n1")
	want(t, "resumed", one[core.Controlled](r, core.ResumeJobs{JobSelection: selected(id), By: "root"}).Changed, 1)
	wantState(r, id, core.JobSuspended) // until its CPU is free
	r.report(other, core.JobCompleted)
	wantState(r, id, core.JobRunning)
	later, _ := r.View().Job(id).ExpectedEnd()
	want(t, "time limit put off", later.Sub(end), 4*time.Second)
	want(t, "ran", r.View().Job(id).Ran(r.now.Add(time.Second)), 2*time.Second)
}

func TestOnlyOperatorsSuspendAndResume(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 1000)
	id, owner := r.run("n1"), uint32(0)
	own := selected(id)
	own.Owner = &owner
	suspend, resume := core.SuspendJobs{JobSelection: own, By: "ann"}, core.ResumeJobs{JobSelection: own, By: "ann"}
	want(t, "kind", core.KindOf(one[core.Controlled](r, suspend).Errors[0]), core.Denied)
	one[core.Controlled](r, core.SuspendJobs{JobSelection: selected(id), By: "root"})
	want(t, "kind", core.KindOf(one[core.Controlled](r, resume).Errors[0]), core.Denied)
	if err := r.cancel(whole(id)); err != nil {
		t.Error(err)
	}
	r.report(id, core.JobCancelled)
	wantState(r, id, core.JobCancelled)
	want(t, "free", r.View().Node("n1").Free(), core.Resources{CPUs: 1, MemoryMiB: 1000})
}
