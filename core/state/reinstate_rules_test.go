package state

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/restore"
)

func TestRestoreCatchesUpWithARunningJob(t *testing.T) {
	again := func(r *replica, id core.JobID) {
		requeueRunning(r, id)
		r.now = r.now.Add(time.Hour)
		r.mustStart(id, "n2")
	}
	for name, c := range map[string]struct {
		since    func(*replica, core.JobID)
		state    core.JobState
		attempts string
	}{
		"it runs on":     {func(*replica, core.JobID) {}, core.JobRunning, ""},
		"is suspended":   {(*replica).suspend, core.JobSuspended, ""},
		"has failed":     {func(r *replica, id core.JobID) { r.report(id, core.JobFailed) }, core.JobFailed, ""},
		"was requeued":   {requeueRunning, core.JobPending, "REQUEUED#1 "},
		"lost its node":  {func(r *replica, _ core.JobID) { r.markDown("n1") }, core.JobPending, "NODE_FAIL#1 "},
		"runs again":     {again, core.JobPending, "REQUEUED#1 REQUEUED#2 "},
		"and has failed": {func(r *replica, id core.JobID) { again(r, id); r.report(id, core.JobFailed) }, core.JobFailed, "REQUEUED#1 "},
		"or is stopping": {func(r *replica, id core.JobID) { again(r, id); must(r.cancel(whole(id))) }, core.JobCancelled, "REQUEUED#1 CANCELLED#2 "},
	} {
		r := withNodes(newReplica(t))
		id, saved := r.runAs(requeueable), snapshot(t, r.Store)
		c.since(r, id)
		r.restoreState(saved, false)
		want(t, name, r.View().Job(id).State, c.state)
		want(t, name+": attempts", r.recordsForHistory()[id], c.attempts)
	}
}

func TestRestoreTakesOnlyTheHistoryOfTheSameJob(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*core.Job)
		state  core.JobState
	}{
		"the same":        {func(*core.Job) {}, core.JobFailed},
		"another user's":  {func(j *core.Job) { j.Spec = new(job(func(s *core.JobSpec) { s.User = "bob" })) }, core.JobRunning},
		"submitted later": {func(j *core.Job) { j.SubmittedAt = j.SubmittedAt.Add(time.Second) }, core.JobRunning},
		"a requeued one":  {func(j *core.Job) { j.RequeuedBy = "ada" }, core.JobPending},
	} {
		r := withNodes(newReplica(t))
		id, saved := r.runAs(), snapshot(t, r.Store)
		r.report(id, core.JobFailed)
		ended, next := *r.View().Job(id), newReplica(t)
		c.change(&ended)
		next.now = r.now
		next.restoreWith([]*core.Job{&ended}, saved, true)
		want(t, name, next.View().Job(id).State, c.state)
	}
	r := withNodes(newReplica(t))
	id := r.runAs()
	running, _ := PackHistory([]*core.Job{r.View().Job(id)})
	for _, history := range [][]byte{running, []byte("garbage")} {
		upload := r.pack(slices.Clone(history), snapshot(t, r.Store))
		_, _, err := r.View().TryRestore(upload, core.RestoreState{HistoryBytes: uint64(len(history))}, r.now)
		want(t, "a history without ended jobs", core.CodeOf(err), "restore_failed")
	}
}

func TestRestoreKeepsALateResult(t *testing.T) {
	r := withNodes(newReplica(t))
	final, requeued, silent, done := r.runAs(), r.runAs(requeueable), r.runAs(), r.runAs()
	r.report(done, core.JobCompleted)
	requeueRunning(r, r.runAs())
	r.markDown("n1")
	r.now = r.now.Add(time.Hour)
	r.mustStart(requeued, "n2")
	dependent := r.submit(job(after(dependency(core.AfterOK, whole(final)))))[0]
	saved := snapshot(t, r.Store)
	view, _ := ReadSnapshot(bytes.NewReader(saved))
	want(t, "unsettled", ids(slices.Collect(view.Unsettled())), []core.JobID{final, requeued, silent, requeued})
	r.reportFirstAttempt(final, core.JobReport{State: core.JobCompleted})
	r.reportFirstAttempt(requeued, core.JobReport{State: core.JobTimeout})
	r.restoreState(saved, false)
	wantState(r, final, core.JobCompleted)
	wantState(r, silent, core.JobNodeFail)
	want(t, "the earlier attempt", r.recordsForHistory()[requeued], "TIMEOUT#1 ")
	want(t, "its dependent", standing(r, dependent), "free")
}

func TestRestoreBelowLevel7TellsAttemptsApart(t *testing.T) {
	for _, ends := range []bool{false, true} {
		r := withNodes(atLevel(6, newReplica(t)))
		r.automate("watcher")
		id, saved := r.runAs(), snapshot(t, r.Store)
		requeueRunning(r, id)
		r.now = r.now.Add(time.Hour)
		r.mustStart(id, "n2")
		if ends {
			r.report(id, core.JobFailed)
		}
		r.restoreState(saved, false)
		want(t, "the saved attempt", r.View().Job(id), nil)
		want(t, "ends", waitingEnds(r.View(), "watcher"), map[bool][]string{false: {"1 CANCELLED", "1 REQUEUED"}, true: {"1 REQUEUED", "1 FAILED"}}[ends])
	}
}

func TestRestoreKeepsCommandsThatStillApply(t *testing.T) {
	queue := func(r *replica, id core.JobID) {
		r.act("mender", core.Action{Kind: core.ActionNotify, Job: id, Reason: "mail"})
		r.act("mender", core.Action{Kind: core.ActionSignal, Job: id, Scope: "signal"})
		r.queueCommand("mender", core.Action{Stdin: "run", Nodes: []string{"n1"}})
	}
	only := func(grants ...string) func(*replica) {
		return func(r *replica) { r.activate(core.ActivatePlugin{Plugin: activation("mender").Plugin, Grants: grants}) }
	}
	for name, c := range map[string]struct {
		atSave func(*replica)
		newJob bool
		kept   []string
	}{
		"with all grants":       {func(*replica) {}, false, []string{"mender: mail", "run", "signal"}},
		"about a later job":     {func(*replica) {}, true, []string{"run"}},
		"only to notify":        {only("action:notify"), false, []string{"mender: mail"}},
		"only to signal":        {only("action:signal"), false, []string{"signal"}},
		"of an inactive plugin": {func(r *replica) { r.accepted(core.DeactivatePlugin{Name: "mender"}) }, false, nil},
	} {
		r := holdingEnds(t, "mender")
		id := r.runAs()
		c.atSave(r)
		saved := snapshot(t, r.Store)
		r.activate(activationAsOperator("mender"))
		if c.newJob {
			id = r.runAs()
		}
		queue(r, id)
		r.restoreState(saved, false)
		want(t, name, queuedCommands(r.View()), c.kept)
	}
	r := holdingEnds(t, "mender")
	queue(r, r.runAs())
	saved := snapshot(t, r.Store)
	r.finish("")
	r.restoreState(saved, false)
	want(t, "commands that have finished since the save", queuedCommands(r.View()), nil)
}

func TestRestoreListsAFewDroppedCommands(t *testing.T) {
	for count, lines := range map[int]int{restore.MaxDroppedLines: restore.MaxDroppedLines, restore.MaxDroppedLines + 5: restore.MaxDroppedLines + 1} {
		r := newReplica(t)
		saved := snapshot(t, r.Store)
		r.automate("mender")
		r.accepted(actions(r.View(), "mender", slices.Repeat([]core.Action{{Kind: core.ActionRun, Command: "site"}}, count)...))
		want(t, "lines", len(strings.Split(r.restoreState(saved, false).DroppedWork, "\n")), lines)
	}
}

func TestRestoreBelowLevel6TellsAutomationsThatEventsAreLost(t *testing.T) {
	for level, events := range map[uint32]string{5: "lost", 6: "restored"} {
		r := atLevel(level, newReplica(t))
		r.automate("mender")
		saved := snapshot(t, r.Store)
		want(t, "events", kinds(r.eventsOf(func() { r.restoreState(saved, false) })), events)
	}
}

func TestRestoreKeepsTheLedgerOnlyOfAnAutomationWithAllowances(t *testing.T) {
	for _, c := range []struct {
		atSave, now string
		foreign     bool
		value       string
	}{{"allow", "allow", false, "new"}, {"allow", "allow", true, "old"}, {"hold", "allow", false, "old"}, {"allow", "hold", false, "old"}, {"allow", "", false, "old"}} {
		r := newReplica(t)
		r.automate("bank")
		prepare := func(action, value string) {
			change := core.StateChange{Plugin: "bank", Base: r.View().PluginState("bank").Version, Entries: []core.StateEntry{{Key: "k", Value: []byte(value)}}}
			r.apply(core.ApplyPlan{Plan: core.Plan{State: []core.StateChange{change}}})
			if action == "" {
				r.accepted(core.DeactivatePlugin{Name: "bank"})
			} else {
				r.activate(core.ActivatePlugin{Plugin: activation("bank").Plugin, Grants: []string{"action:" + action}})
			}
		}
		prepare(c.atSave, "old")
		saved := snapshot(t, r.Store)
		prepare(c.now, "new")
		r.restoreState(saved, c.foreign)
		want(t, fmt.Sprint(c), string(slices.Collect(r.View().StateEntries("bank"))[0].Value), c.value)
	}
}

func TestSeedsOfEitherStateStaySealed(t *testing.T) {
	for _, before := range []bool{false, true} {
		source, r := newReplica(t), newReplica(t)
		map[bool]*replica{true: source, false: r}[before].accepted(core.SealSeeds{})
		r.restoreState(snapshot(t, source.Store), true)
		want(t, "seeded", r.View().PluginsSeeded(), true)
	}
}

func TestDryRunNamesTheElementsThatRunAgain(t *testing.T) {
	r := withNodes(newReplica(t))
	elements := r.submit(job(array(t, "1-6")))[0]
	hold := func(index uint32) {
		r.apply(core.HoldJobs{JobSelection: these(element(elements, index)), Hold: core.HeldByUser, By: "ann"})
	}
	hold(6)
	upload := r.pack(nil, snapshot(t, r.Store))
	hold(3)
	for _, index := range []uint32{1, 2, 4, 6} {
		must(r.cancel(element(elements, index)))
	}
	effects := func(r *replica) (list []string) {
		_, effects, err := r.View().TryRestore(upload, core.RestoreState{}, r.now)
		must(err)
		for _, e := range effects {
			list = append(list, e.Effect+" "+e.Job)
		}
		return list
	}
	want(t, "effects", effects(r), []string{core.RestoreReruns + " 1_[1-2,4]", core.RestoreReruns + " 1_6"})
	other := newReplica(t)
	other.submit(job(array(t, "1")))
	want(t, "another job with its ID", effects(other)[0], core.RestoreDrops+" 1_[1]")
}
