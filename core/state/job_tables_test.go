package state

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

const cron = "scrontab"

// cronSite has a node, and an automation that may requeue finished jobs.
func cronSite(t *testing.T, level uint32) *replica {
	r := atLevel(level, newReplica(t))
	r.addNode("n1", 4, 0)
	r.install(plugin(core.PluginAutomation, cron, "1.0.0"), cron)
	r.activate(cronActivation())
	return r
}

// table returns ann's table, with an entry for each word of its text.
func table(text string) core.PutJobTable {
	c := core.PutJobTable{Table: core.JobTable{User: "ann", Automation: cron, Text: []byte(text)}, By: "ann"}
	for i, name := range strings.Fields(text) {
		spec := job(func(s *core.JobSpec) { s.Name, s.Requeue = name, true })
		c.Table.Entries = append(c.Table.Entries, core.TableEntry{Line: uint32(i + 1), Submission: submission("", spec).Jobs[0]})
	}
	return c
}

// wantTable compares ann's text, each entry as LINE:JOB or LINE:off, and the jobs that will run again.
func (r *replica) wantTable(expected string) {
	r.t.Helper()
	got := "none"
	if table := r.View().JobTable("ann", cron); table != nil {
		got = fmt.Sprintf("%q", table.Text)
		for _, entry := range table.Entries {
			if entry.Disabled {
				got += fmt.Sprintf(" %d:off", entry.Line)
			} else {
				got += fmt.Sprintf(" %d:%d", entry.Line, entry.Job)
			}
		}
	}
	got += ";"
	for id := range r.View().NextJob() {
		if job := r.View().Job(id); job != nil && (job.State == core.JobPending || !job.Spec.NoRequeue) {
			got += fmt.Sprintf(" %d=%s", id, job.State)
		}
	}
	want(r.t, "table", got, expected)

	again := New()
	again.Reach(r.level)
	must(again.Restore(bytes.NewReader(snapshot(r.t, r.Store))))
	want(r.t, "digest after a snapshot", again.View().Digest(), r.View().Digest())
}

// askedForTimes returns the jobs whose begin time the automation is asked for.
func (r *replica) askedForTimes() (jobs []core.JobID) {
	for batch := range r.View().EventsFrom(r.View().EventCursor(cron).Next) {
		for _, event := range batch.Events {
			if event.Tag == core.TagTableEntry && event.Kind == core.EventRequeued && event.Slot == cron {
				want(r.t, "begin", r.View().Job(event.Job).Spec.On().Begin, core.UndecidedBegin())
				jobs = append(jobs, event.Job)
			}
		}
	}
	return jobs
}

func (r *replica) deactivateCron() {
	r.accepted(core.DeactivatePlugin{Name: cron})
}

func TestTableIsReplacedWithItsJobs(t *testing.T) {
	r := cronSite(t, feature.JobTables)
	r.accepted(table("a b c"))
	r.wantTable(`"a b c" 1:1 2:2 3:3; 1=PENDING 2=PENDING 3=PENDING`)
	r.mustStart(1, "n1")
	r.report(r.mustStart(2, "n1"), core.JobCompleted)

	r.accepted(table("d"))
	r.wantTable(`"d" 1:4; 4=PENDING`)
	want(t, "states", r.states(), map[core.JobID]core.JobState{
		1: core.JobRunning, 2: core.JobCompleted, 3: core.JobCancelled, 4: core.JobPending,
	})
	want(t, "cancelled by", r.View().Job(3).CancelledBy, "ann")
	r.accepted(table(" "))
	r.wantTable(`" ";`)
	r.deactivateCron()
	r.accepted(table(""))
	r.wantTable("none;")
}

func TestRefusedTableLeavesTheEarlierOne(t *testing.T) {
	r := cronSite(t, feature.JobTables)
	r.automate("mender") // it cannot requeue finished jobs
	r.accepted(table("a"))
	for name, c := range map[string]struct {
		change func(*core.JobTable)
		code   core.Code
	}{
		"no automation":  {func(b *core.JobTable) { b.Automation = "other" }, "job_table_automation_inactive"},
		"no grant":       {func(b *core.JobTable) { b.Automation = "mender" }, "job_table_automation_inactive"},
		"another's job":  {func(b *core.JobTable) { b.Entries[1].Submission.Spec.User = "bob" }, "job_table_entry_invalid"},
		"an array":       {func(b *core.JobTable) { array(t, "1-2")(&b.Entries[1].Submission.Spec) }, "job_table_entry_invalid"},
		"no script":      {func(b *core.JobTable) { b.Entries[1].Submission.Payload = core.Payload{Argv: []string{"x"}} }, "job_table_entry_invalid"},
		"too large":      {func(b *core.JobTable) { b.Text = make([]byte, core.MaxJobTableBytes-10) }, "job_table_too_large"},
		"an invalid job": {func(b *core.JobTable) { b.Entries[1].Submission.Spec.Partition = "gone" }, "partition_not_found"},
	} {
		next := table("b c")
		c.change(&next.Table)
		want(t, name, r.code(next), c.code)
		r.wantTable(`"a" 1:1; 1=PENDING`)
	}
}

func TestCancelledEntryLeavesTheQueueForGood(t *testing.T) {
	r := cronSite(t, feature.JobTables)
	r.accepted(table("pending running failing"))
	r.mustStart(2, "n1")
	must(r.cancel(whole(1)))
	must(r.cancel(whole(2)))
	r.report(2, core.JobCancelled)
	r.report(r.mustStart(3, "n1"), core.JobFailed)
	r.wantTable(`"pending running failing" 1:off 2:off 3:3; 3=FAILED`)
	r.forgetAll()
	r.wantTable(`"pending running failing" 1:off 2:off 3:4; 4=PENDING`)
	want(t, "asked", r.askedForTimes(), []core.JobID{4})
}

func TestEntriesResumeWithTheirAutomation(t *testing.T) {
	r := cronSite(t, feature.JobTables)
	r.accepted(table("forgotten ended requeued pending refused"))
	r.requeue(r.mustStart(3, "n1"))
	r.report(3, core.JobCancelled)
	want(t, "begin after a requeue", r.View().Job(3).Spec.On().Begin, core.UndecidedBegin())
	want(t, "reason", r.View().Job(3).Reason, core.ReasonBeginTime)
	want(t, "inactive", r.View().InactiveJobTables(), nil)

	r.deactivateCron()
	r.report(r.mustStart(1, "n1"), core.JobCompleted)
	must(r.cancel(whole(5)))
	r.forgetAll()
	r.report(r.mustStart(2, "n1"), core.JobCompleted)
	r.wantTable(`"forgotten ended requeued pending refused" 1:1 2:2 3:3 4:4 5:off; 2=COMPLETED 3=PENDING 4=PENDING`)
	want(t, "inactive", r.View().InactiveJobTables(), []InactiveTables{{Automation: cron, Users: 1}})

	r.activate(cronActivation())
	r.wantTable(`"forgotten ended requeued pending refused" 1:6 2:7 3:3 4:4 5:off; 3=PENDING 4=PENDING 6=PENDING 7=PENDING`)
	want(t, "asked", r.askedForTimes(), []core.JobID{3, 6, 7})
}

func TestEntryThatCannotBeSubmittedAgainIsDisabled(t *testing.T) {
	r := cronSite(t, feature.JobTables)
	r.specify(func(s *core.ClusterSpec) { s.Partitions = append(s.Partitions, core.Partition{Name: "old"}) })
	earlier, next := r.submit(job(noRequeue))[0], table("a b")
	next.Table.Entries[0].Submission.Spec.Partition = "old"
	next.Table.Entries[1].Submission.Spec.Terms = &core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterAny, On: whole(earlier)}}}
	r.accepted(next)
	r.deactivateCron()
	must(r.cancel(whole(earlier)))
	r.report(r.mustStart(2, "n1"), core.JobCompleted)
	r.report(r.mustStart(3, "n1"), core.JobCompleted)
	r.forgetAll()
	r.specify(func(s *core.ClusterSpec) { s.Partitions = s.Partitions[:1] })
	r.activate(cronActivation())
	r.wantTable(`"a b" 1:off 2:4; 4=PENDING`)
	want(t, "dependencies", r.View().Job(4).Spec.On().Dependencies, nil)
}

func TestTablesOutliveARestore(t *testing.T) {
	for name, c := range map[string]struct {
		since func(*replica)
		want  string
	}{
		"unchanged": {func(*replica) {}, `"a b" 1:1 2:2; 1=PENDING 2=PENDING`},
		"removed":   {func(r *replica) { r.accepted(table("")) }, `"a b" 1:1 2:2; 1=PENDING 2=PENDING`},
		"replaced":  {func(r *replica) { r.accepted(table("c")) }, `"c" 1:4; 4=PENDING`},
		"cancelled": {func(r *replica) { must(r.cancel(whole(1))) }, `"a b" 1:off 2:2; 2=PENDING`},
	} {
		t.Run(name, func(t *testing.T) {
			r := cronSite(t, feature.JobTables)
			r.accepted(table("a b"))
			saved := snapshot(t, r.Store)
			c.since(r)
			r.restoreState(saved, false)
			r.wantTable(c.want)
		})
	}
	t.Run("into another cluster with the same IDs", func(t *testing.T) {
		old, r := cronSite(t, feature.JobTables), cronSite(t, feature.JobTables)
		old.accepted(table("a"))
		r.accepted(table("b"))
		r.restoreState(snapshot(t, old.Store), true)
		r.wantTable(`"b" 1:2; 2=PENDING`)
		want(t, "name", r.View().Job(2).Spec.Name, "b")
	})
}

// submitOldTable submits jobs as scrontab does in release 0.5.0.
func (r *replica) submitOldTable(text string, schedules ...string) {
	r.keys++
	c := core.SubmitJobs{RequestKey: fmt.Sprint("key-", r.keys)}
	for i, schedule := range schedules {
		spec := job(func(s *core.JobSpec) { s.Requeue, s.Hold = true, schedule == "never" })
		spec.Terms = &core.Terms{Hints: core.Hints{}.With("scrontab", schedule).With("scrontab-line", fmt.Sprint(i+1))}
		script := "#!/bin/sh\ntrue\n\n#scrontab " + base64.StdEncoding.EncodeToString([]byte(text)) + "\n"
		c.Jobs = append(c.Jobs, core.Submission{Spec: spec, Payload: core.Payload{Script: []byte(script)}})
	}
	one[core.Submitted](r, c)
}

func TestTablesInJobsAreMigrated(t *testing.T) {
	const daily = "0 0 * * *"
	old := func() *replica {
		r := cronSite(t, feature.JobTables-1)
		r.submitOldTable("left over", daily)
		r.submitOldTable("text", daily, daily, daily, daily)
		r.accepted(actions(r.View(), cron, core.Action{Kind: core.ActionHold, Job: 3, Reason: "disabled entry"}))
		r.apply(core.HoldJobs{JobSelection: selected(4), Hold: core.HeldByOperator, By: "root"})
		r.mustStart(5, "n1")
		r.submit(job(func(s *core.JobSpec) { s.Terms = &core.Terms{Hints: core.Hints{"scrontab=" + daily}} }))
		return r
	}
	const migrated = `"text" 1:2 3:4 4:5; 2=PENDING 4=PENDING 5=RUNNING 6=PENDING`

	upgraded := old()
	upgraded.wantTable("none; 1=PENDING 2=PENDING 3=PENDING 4=PENDING 5=RUNNING 6=PENDING")
	atLevel(feature.JobTables, upgraded).apply()
	upgraded.wantTable(migrated)
	want(t, "script", string(upgraded.View().JobTable("ann", cron).Entries[0].Submission.Payload.Script), "#!/bin/sh\ntrue\n")

	restored := newReplica(t)
	restored.restoreState(snapshot(t, old().Store), true)
	restored.wantTable(migrated)

	upgraded.submitOldTable("from an older command", daily)
	upgraded.wantTable(`"from an older command" 1:7; 6=PENDING 7=PENDING`)
	upgraded.submitOldTable("# no entry", "never")
	upgraded.wantTable(`"# no entry"; 6=PENDING`)
}

func cronActivation() core.ActivatePlugin {
	c := activation(cron)
	c.Grants = append(c.Grants, "action:"+core.ActionRequeueFinished)
	return c
}

func TestOnlyTheJobsOfEntriesRecur(t *testing.T) {
	r := cronSite(t, feature.Served)
	r.apply(table("nightly"))
	entry, plain := r.View().JobTable("ann", cron).Entries[0].Job, r.submit(job())[0]
	want(t, "recur", []bool{r.View().Recurs(r.View().Job(entry)), r.View().Recurs(r.View().Job(plain))}, []bool{true, false})
}
