package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func (r *replica) queueCommand(slot string, action core.Action) {
	r.t.Helper()
	action.Kind, action.Command = core.ActionRun, "site"
	r.accepted(actions(r.View(), slot, action))
}

func queuedCommands(v *View) (inputs []string) {
	for call := range v.CommandCalls() {
		inputs = append(inputs, call.Stdin)
	}
	slices.Sort(inputs)
	return inputs
}

// waitingEnds describes the ends of jobs and commands that an automation has not consumed.
func waitingEnds(v *View, slot string) (ends []string) {
	for batch := range v.EventsFrom(v.EventCursor(slot).Next) {
		for _, event := range batch.Events {
			switch job := v.RecordOf(batch.Index, &event); {
			case event.Kind == core.EventResult:
				ends = append(ends, event.Tag+" "+event.Reason)
			case event.Kind != core.EventEnded && event.Kind != core.EventRequeued:
			case job == nil || job.ModifyIndex <= v.ConsumedIndex():
				ends = append(ends, fmt.Sprint(event.Job, " is not kept"))
			default:
				ends = append(ends, fmt.Sprint(event.Job, " ", job.State))
			}
		}
	}
	return ends
}

func TestForeignRestoreKeepsTheWorkOfAutomations(t *testing.T) {
	old := newReplica(t)
	old.automate("mender")
	old.addNode("n1", 1, 0)
	old.report(old.run("n1"), core.JobFailed)
	old.queueCommand("mender", core.Action{Stdin: "export", Retry: true})
	old.queueCommand("mender", core.Action{Stdin: "test", Nodes: []string{"n1"}, OnNode: true, Tag: "burn-in"})

	r := newReplica(t)
	dropped := r.restoreState(snapshot(t, old.Store), true).DroppedWork
	want(t, "commands", queuedCommands(r.View()), []string{"export"})
	want(t, "events", waitingEnds(r.View(), "mender"), []string{"1 FAILED", "burn-in dropped by a snapshot restore"})
	if !strings.HasPrefix(dropped, "plugin:mender: node n1: command site key=") || strings.Contains(dropped, "\n") {
		t.Errorf("dropped %q, want the node's command", dropped)
	}
	for range old.index { // no later command gets the idempotency key of the kept one
		r.queueCommand("mender", core.Action{})
	}
	want(t, "commands in all", len(queuedCommands(r.View())), int(old.index)+1)
}

func TestRestoreKeepsTheWorkSinceTheSave(t *testing.T) {
	r := newReplica(t)
	r.automate("mender")
	withoutLedger := activation("mender")
	withoutLedger.Grants = slices.DeleteFunc(withoutLedger.Grants, func(grant string) bool { return grant == "action:allow" })
	r.activate(withoutLedger)
	r.addNode("n1", 4, 0)
	r.addNode("n2", 1, 0)
	spanning := r.run("n1")
	saved := snapshot(t, r.Store)

	r.report(spanning, core.JobCompleted)
	r.report(r.run("n1"), core.JobFailed)
	r.run("n1")
	r.queueCommand("mender", core.Action{Stdin: "export", Retry: true})
	r.accepted(core.RebootNodes{Names: []string{"n2"}, Reboot: core.Reboot{By: "ann"}})
	r.automate("newer")
	r.queueCommand("newer", core.Action{Stdin: "not granted any more"})
	r.report(r.run("n1"), core.JobTimeout)

	dropped := strings.Split(r.restoreState(saved, false).DroppedWork, "\n")
	want(t, "commands", queuedCommands(r.View()), []string{"", "export"})
	want(t, "events", waitingEnds(r.View(), "mender"), []string{"1 COMPLETED", "3 CANCELLED", "2 FAILED", "4 TIMEOUT"})
	if len(dropped) != 2 || !strings.HasPrefix(dropped[0], "plugin:newer: command site") || dropped[1] != "plugin:newer: job 4 event=ended" {
		t.Errorf("dropped %q, want the command and the event of the automation that is gone", dropped)
	}
}

func TestRestoreKeepsTheEventsOfItsOwnEntry(t *testing.T) {
	r := newReplica(t)
	r.automate("mender")
	r.addNode("n1", 1, 0)
	saved := snapshot(t, r.Store)
	report := core.ReportJobs{Reports: []core.JobReport{{Job: r.run("n1"), Attempt: 1, State: core.JobCompleted}}}
	r.apply(report, core.RestoreState{Upload: r.uploadState(saved)})
	want(t, "events", waitingEnds(r.View(), "mender"), []string{"1 COMPLETED"})
}

func TestRestoreKeepsHeldEndsAndSkippedRuns(t *testing.T) {
	r := atLevel(feature.OperatorActions, newReplica(t))
	r.automate("mender")
	r.activate(activationAsOperator("mender"))
	r.addNode("n1", 4, 0)
	heldThen, heldNow, heldStill := r.run("n1"), r.run("n1"), r.run("n1")
	r.report(heldThen, core.JobFailed)
	r.report(heldStill, core.JobFailed)
	saved := snapshot(t, r.Store)
	r.accepted(actions(r.View(), "mender", core.Action{Kind: core.ActionHoldEnd, Job: heldThen}))
	r.report(heldNow, core.JobCompleted)
	r.queueCommand("mender", core.Action{Stdin: "export"})
	r.accepted(core.ControlRuns{Verb: core.SkipRuns, IDs: []string{slices.Collect(r.View().CommandCalls())[0].ID}})

	r.restoreState(saved, false)
	v := r.View()
	for id, state := range map[core.JobID]core.JobState{heldThen: core.JobFailed, heldNow: core.JobCompleted, heldStill: core.JobFailed} {
		want(t, "state", v.Job(id).State, state)
		want(t, "held", v.Job(id).EndHeld(), false)
	}
	want(t, "unfinished runs", len(slices.Collect(v.CommandCalls())), 0)
	want(t, "skipped runs", len(slices.Collect(v.EndedCalls())), 1)
	checkInvariants(t, v)
}
