package state

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/queue"
	"github.com/rowelhq/rowel/core/wire"
)

func TestRefusalSaysWhatAStartedJobCanStillChange(t *testing.T) {
	nice, limit := core.JobChanges{Nice: most(1)}, core.JobChanges{Nice: most(1), TimeLimit: new(time.Minute)}
	for _, c := range []struct {
		state      string
		update     core.UpdateJobs
		changeable string
	}{
		{"running", core.UpdateJobs{Changes: nice}, "name, comment and time limit"},
		{"running", core.UpdateJobs{Changes: limit, Running: true}, "name, comment and time limit"},
		{"running", core.UpdateJobs{Changes: limit}, "name and comment"},
		{"cancelled", core.UpdateJobs{Changes: nice}, "name and comment"},
	} {
		r := withNodes(newReplica(t))
		id := r.jobIn(c.state)
		want(t, "refusal", core.MessageOf(queue.Updatable(r.View().Job(id), &c.update, r.level)),
			core.NewMessage("update_job_started", "1", r.View().Job(id).State, c.changeable))
	}
}

func TestUpdateOfAnArrayCompletesOnlyItsPendingPart(t *testing.T) {
	r := withNodes(newReplica(t))
	r.specify(func(s *core.ClusterSpec) { s.Partitions[0].TimeLimit = core.Duration(time.Minute) })
	elements := r.submit(job(array(t, "1-2")))[0]
	running := r.mustStart(elements, "n1")
	r.apply(core.UpdateJobs{JobSelection: selected(elements), Changes: core.JobChanges{TimeLimit: new(core.Unlimited)}, Running: true, By: "ada"})
	want(t, "pending", r.View().Job(elements).Spec.TimeLimit, time.Minute)
	want(t, "running", r.View().Job(running).Spec.TimeLimit, core.Unlimited)
}

func TestUpdateIsCheckedAgainstThePartitionsBounds(t *testing.T) {
	r := withNodes(newReplica(t))
	r.specify(func(s *core.ClusterSpec) {
		s.Partitions[0].MaxTime, s.Partitions[0].MaxNodes = core.Duration(time.Hour), 2
	})
	id, three := r.submit(job())[0], new(job(on(3))).Size()
	for name, update := range map[string]core.UpdateJobs{
		"a longer time": {Changes: core.JobChanges{TimeLimit: new(2 * time.Hour)}},
		"more nodes":    {Changes: core.JobChanges{Size: core.SizeChanges{Nodes: most(3)}}},
		"a whole size":  {Changes: core.JobChanges{Name: new("x")}, Size: &three},
	} {
		update.JobSelection, update.By = ownedBy(0, selected(id)), "ann"
		want(t, name+" is refused", r.code(update) != "", true)
	}
	r.specify(func(s *core.ClusterSpec) {
		s.Partitions[0].MaxTime, s.Partitions[0].State = core.Duration(time.Minute), core.PartitionDrain
	})
	want(t, "a name beyond a lowered bound", r.updateAs(nil, id, core.JobChanges{Name: new("x")}), "")
	want(t, "a time in a partition that takes no new job", r.updateAs(nil, id, core.JobChanges{TimeLimit: new(time.Minute)}), "")
}

func TestAnotherAccountNeedsAccessToTheJobsReservation(t *testing.T) {
	r := newReservingReplica(t, wire.FeatureLevel)
	r.specify(func(s *core.ClusterSpec) {
		s.Accounts, s.Reservations = []core.Account{{Name: "lab"}, {Name: "other"}}, slices.Clone(s.Reservations)
		s.Reservations[0].Users, s.Reservations[0].Accounts = nil, []string{"lab"}
	})
	id := r.submit(job(inReservations("a"), func(s *core.JobSpec) { s.Account = "lab" }))[0]
	want(t, "refusal", r.updateAs(nil, id, core.JobChanges{Account: new("other")}), "reservation_denied")
}

func TestBeginTimeForTheNextAttemptEndsItsDelay(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.runAs()
	requeueRunning(r, id)
	r.mustStart(id, "n1")
	r.requeue(id)
	want(t, "refusal", r.updateAs(nil, id, core.JobChanges{Begin: new(start.Truncate(time.Second))}), "")
	r.report(id, core.JobCancelled)
	want(t, "delay", r.View().Job(id).Paused().Backoff.Until, time.Time{})
}

func TestRequeuedElementCountsAgainstItsArraysPresentLimit(t *testing.T) {
	for limit, starts := range map[uint32]int{1: 0, 2: 1, 0: 1} {
		r := withNodes(newReplica(t))
		elements := r.submit(job(array(t, "1-4%2")))[0]
		again := r.mustStart(elements, "n1")
		r.mustStart(elements, "n1")
		requeueRunning(r, again)
		r.apply(core.UpdateJobs{JobSelection: selected(elements), Changes: core.JobChanges{MaxAtOnce: &limit}, By: "ann"})
		want(t, fmt.Sprint("starts with the limit ", limit), len(r.plan(core.Start{Job: again, Nodes: []string{"n1"}}).Started), starts)
	}
	r := withNodes(newReplica(t))
	elements := r.submit(job(array(t, "1-4%1")))[0]
	again := r.mustStart(elements, "n1")
	requeueRunning(r, again)
	must(r.cancel(element(elements, 4)))
	r.mustStart(elements, "n1")
	want(t, "beside the one that runs", r.plan(core.Start{Job: again, Nodes: []string{"n1"}}).Started, nil)
}

func TestReservedCoresAreCountedWithinOnePlan(t *testing.T) {
	r := withNodes(newReplica(t))
	now := r.now.Truncate(time.Second)
	r.specify(func(s *core.ClusterSpec) {
		s.Reservations = []core.Reservation{{
			Name: "cores", Nodes: "n1", Parts: []core.ReservedPart{{Nodes: "n1", CPUs: 2}}, Users: []string{"ann"}, Magnetic: true,
			Start: now, End: now.Add(9 * time.Hour),
		}}
	})
	want(t, "named", r.startsOn(job(inReservations("cores")), "n1", "n1", "n1"), 2)
	id := r.runAs()
	want(t, "a full reservation attracts no job", r.View().Job(id).Spec.On().Reservation, "")
}

func TestReceiptHasTheReplyOfAnAuditedCommand(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "u")
	activate := core.ActivatePlugin{Plugin: strictRef("1.0.0")}
	r.apply(core.Keyed{Key: "activate", Command: core.Audited{Command: activate, Event: core.AuditEvent{At: r.now.Add(time.Hour)}}})
	want(t, "the event's time", r.View().AuditEvents(1, func(*core.AuditEvent) bool { return true })[0].At, r.now)
	activate.Config = "{}"
	r.activate(activate)
	for _, key := range []string{"back", "to none"} {
		r.apply(core.Keyed{Key: key, Command: core.RollbackPlugin{Name: "strict"}})
	}
	for key, has := range map[string]bool{"activate": true, "back": true, "to none": false} {
		want(t, key, len(r.View().Receipt(key).Result) > 0, has)
	}
}

func TestTrialsAndLookupsSayWhatIsMissing(t *testing.T) {
	r := newReplica(t)
	_, err := r.View().TrySubmit(submission("", job(in("none"))).Jobs[0], r.now)
	wantCode(t, err, "partition_not_found")
	_, found := r.View().Member("none")
	want(t, "a member", found, false)
	want(t, "a state beyond the last", r.View().Counts().Of(core.JobRequeued+1), 0)
	r.submit(job(array(t, "1-2")))
	_, err = r.View().Resolve(element(1, 3))
	wantCode(t, err, "array_element_not_found")
	edition := r.View().PluginSlotsEdition()
	r.automate("mender")
	want(t, "the slots have changed", r.View().PluginSlotsEdition() != edition, true)
}

func TestRunTimeOfAJobThatEndedSuspendedExcludesTheSuspension(t *testing.T) {
	r := withNodes(newReplica(t))
	id, began := r.runAs(), r.now
	r.now = r.now.Add(9 * time.Second)
	r.suspend(id)
	r.now = r.now.Add(time.Hour)
	r.tell(id, core.JobReport{State: core.JobFailed, EndedAt: began.Add(time.Minute), Ran: 10 * time.Second})
	job := r.View().Job(id)
	want(t, "start and run time", []any{job.StartedAt, job.Elapsed(r.now)}, []any{began, 10 * time.Second})
}

func TestRestoreTakesOverEventsAndCommandsOnce(t *testing.T) {
	r := holdingEnds(t, "mender")
	id := r.runAs()
	r.queueCommand("mender", core.Action{Stdin: "saved", Nodes: []string{"n1"}, Tag: "t"})
	saved := snapshot(t, r.Store)
	r.operator("later")
	r.queueCommand("later", core.Action{Tag: "of later"})
	r.accepted(core.FinishCalls{Outcomes: []core.CommandOutcome{{ID: r.commands()[1].ID}}})
	must(r.cancel(whole(id)))
	r.consume("mender", r.View().NextEvent())
	r.restoreState(saved, false)
	want(t, "commands", queuedCommands(r.View()), []string{"saved"})
	want(t, "results", waitingEnds(r.View(), "mender"), nil)
}

func TestRestoreEndsAnElementThatHasStartedSince(t *testing.T) {
	r := withNodes(newReplica(t))
	r.automate("watcher")
	elements := r.submit(job(array(t, "1-2")))[0]
	saved := snapshot(t, r.Store)
	started := r.mustStart(elements, "n1")
	r.restoreState(saved, false)
	want(t, "its record", r.recordsForHistory()[started], "REQUEUED#1 ")
	var events []core.AutomationEvent
	for batch := range r.View().EventsFrom(0) {
		events = append(events, batch.Events...)
	}
	want(t, "has an event of its requeue", slices.ContainsFunc(events, func(e core.AutomationEvent) bool { return e.Kind == core.EventRequeued }), true)
}
