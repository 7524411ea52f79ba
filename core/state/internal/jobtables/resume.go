package jobtables

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Resume continues the tables of an automation that has missed events: it was inactive, or the state was restored.
func (k *Keeper) Resume(automation string) {
	for _, table := range db.JobTables.List(k.Txn, nil) {
		if table.Automation == automation {
			k.resume(table)
		}
	}
}

func (k *Keeper) resume(table *core.JobTable) {
	if !db.IsActiveAutomation(k.Txn, table.Automation) {
		return
	}
	for _, entry := range table.Entries {
		job := k.Job(entry.Job)
		if job != nil && job.State == core.JobPending && job.Spec.On().Begin.Equal(core.UndecidedBegin()) {
			k.askForTime(table, job.ID)
		}
	}
	k.replaceJobs(table, func(job *core.Job) bool { return job == nil || job.State.Terminal() })
}

// ReplaceForgotten gives another job to each entry whose active automation has not requeued the last one in time.
func (k *Keeper) ReplaceForgotten() {
	for _, table := range db.JobTables.List(k.Txn, nil) {
		if db.IsActiveAutomation(k.Txn, table.Automation) {
			k.replaceJobs(table, func(job *core.Job) bool { return job == nil })
		}
	}
}

// replaceJobs submits the enabled entries again whose jobs are lost, and disables those that are refused. As in a requeue,
// no admission rule is called.
func (k *Keeper) replaceJobs(table *core.JobTable, lost func(*core.Job) bool) {
	needsJob := func(e core.TableEntry) bool { return !e.Disabled && lost(k.Job(e.Job)) }
	if !slices.ContainsFunc(table.Entries, needsJob) {
		return
	}
	table = db.CopyJobTable(table)
	for i := range table.Entries {
		entry := &table.Entries[i]
		if !needsJob(*entry) {
			continue
		}
		k.retire(entry.Job, db.RequeuedByController)
		ids, err := k.Queue.Enqueue([]core.Submission{waiting(entry.Submission)}, nil)
		if entry.Disabled = err != nil; !entry.Disabled {
			entry.Job = ids[0]
			k.askForTime(table, entry.Job)
		}
	}
	db.JobTables.Put(k.Txn, table)
}

// waiting returns a submission without a begin time yet, and without its dependencies on jobs that may be forgotten.
func waiting(job core.Submission) core.Submission {
	terms := *job.Spec.On()
	terms.Begin, terms.AnyOf = core.UndecidedBegin(), false
	terms.Dependencies = slices.DeleteFunc(slices.Clone(terms.Dependencies), func(d core.Dependency) bool {
		return d.Kind != core.Singleton
	})
	if len(terms.Dependencies) == 0 {
		terms.Dependencies = nil
	}
	job.Spec.Terms = &terms
	return job
}

func (k *Keeper) askForTime(table *core.JobTable, id core.JobID) {
	k.Events = append(k.Events, core.AutomationEvent{
		Kind: core.EventRequeued, Slot: table.Automation, Tag: core.TagTableEntry, Job: id, Attempt: k.Job(id).Attempt,
	})
}

// SkipPastRuns precedes Merge. It keeps the saved entries whose time has come from running for that time, unless the
// present state shows that they still wait for it.
func (k *Keeper) SkipPastRuns(saved []*core.JobTable, present func(*core.Job) *core.Job) {
	for _, table := range saved {
		if !db.IsActiveAutomation(k.Txn, table.Automation) {
			continue
		}
		for _, entry := range table.Entries {
			job := k.Job(entry.Job)
			if job == nil || job.State != core.JobPending || job.Spec.On().Begin.After(k.At) {
				continue
			}
			spec, terms := *job.Spec, *job.Spec.On()
			terms.Begin, spec.Terms = core.UndecidedBegin(), &terms
			if now := present(job); now != nil && now.State == core.JobPending {
				terms.Begin = now.Spec.On().Begin
			}
			job = k.EditJob(job.ID)
			k.Jobs.Usage.SetSpec(job, &spec)
			k.Jobs.Dependencies.SetPendingReason(job)
		}
	}
	k.Flush()
}

// Merge completes a restore. A table is its user's data, so the present one replaces the saved one, and a saved one returns
// only for a user who has none.
func (k *Keeper) Merge(saved, present []*core.JobTable, foreign bool) {
	for _, table := range saved { // the restore's own ends of jobs may have disabled entries
		db.JobTables.Put(k.Txn, table)
	}
	for _, table := range present {
		var savedJobs []core.JobID
		if old := db.JobTables.Get(k.Txn, db.EntryKey(table.User, table.Automation)); old != nil {
			for _, entry := range old.Entries {
				savedJobs = append(savedJobs, entry.Job)
			}
		}
		table = db.CopyJobTable(table)
		for i := range table.Entries {
			entry := &table.Entries[i]
			at := slices.Index(savedJobs, entry.Job)
			if at < 0 || foreign || entry.Disabled {
				entry.Job = 0
			} else {
				savedJobs[at] = 0
			}
		}
		db.JobTables.Put(k.Txn, table)
		for _, id := range savedJobs {
			k.retire(id, db.RequeuedByController)
		}
	}
	for _, table := range db.JobTables.List(k.Txn, nil) {
		k.resume(table)
	}
	k.Flush()
}
