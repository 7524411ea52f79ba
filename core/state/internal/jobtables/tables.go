// Package jobtables stores users' tables of recurring jobs, and keeps a job for each enabled entry. It reads neither
// their text nor a schedule: a table's automation sets the begin times, and requeues the jobs that have ended.
package jobtables

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/plugins"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

// Keeper is this part of the state machine for one log entry.
type Keeper struct {
	*db.Tx
	Jobs    *lifecycle.Jobs
	Plugins *plugins.Registry
	Queue   *queue.Queue
}

// Put replaces or removes a table.
func (k *Keeper) Put(c core.PutJobTable) error {
	table := db.CopyJobTable(&c.Table)
	old := db.JobTables.Get(k.Txn, db.EntryKey(cmp.Or(c.FormerUser, table.User), table.Automation))
	if len(table.Text) > 0 {
		if err := k.submit(table, c.State); err != nil {
			return err
		}
		db.JobTables.Put(k.Txn, table)
	}
	if old != nil && (len(table.Text) == 0 || old.User != table.User) {
		db.JobTables.Remove(k.Txn, old)
	}
	if old != nil {
		for _, entry := range old.Entries {
			k.retire(entry.Job, c.By)
		}
	}
	return nil
}

// submit queues the jobs of all entries of a new table, or none.
func (k *Keeper) submit(table *core.JobTable, state []core.StateChange) error {
	if err := k.check(table); err != nil || len(table.Entries) == 0 {
		return err
	}
	jobs := table.Submissions()
	ids, err := k.Queue.Enqueue(jobs, state)
	for i, id := range ids {
		table.Entries[i] = core.TableEntry{Line: table.Entries[i].Line, Job: id, Submission: jobs[i]}
	}
	return err
}

func (k *Keeper) check(table *core.JobTable) error {
	slot := k.Plugins.Slot(core.PluginAutomation, table.Automation)
	grant := (&core.Action{Kind: core.ActionRequeueFinished}).Grants()[0]
	if slot == nil || slot.Active == nil || slot.Name == core.ShadowSlot || !slices.Contains(slot.Active.Grants, grant) {
		return core.Refuse(core.Conflict, "job_table_automation_inactive", table.Automation)
	}
	size := len(table.Text) + len(table.User)
	for _, entry := range table.Entries {
		job := &entry.Submission
		single := job.Spec.Array == nil && job.Spec.On().HetSize == 0
		if job.Spec.User != table.User || !single || len(job.Payload.Script) == 0 {
			return core.Refuse(core.Invalid, "job_table_entry_invalid", entry.Line, table.User)
		}
		size += job.Payload.Size()
	}
	if size > core.MaxJobTableBytes {
		return core.Refuse(core.Exhausted, "job_table_too_large", core.MaxJobTableBytes)
	}
	return nil
}

// retire ends the recurrence of a job that no enabled entry has any more. One that runs continues.
func (k *Keeper) retire(id core.JobID, by string) {
	job := k.Job(id)
	if job == nil {
		return
	}
	if !job.Spec.NoRequeue {
		job = k.EditJob(id)
		lifecycle.StopRecurring(job)
	}
	if job.State == core.JobPending || lifecycle.Requeuing(job, k.Level, k.Job) {
		k.Jobs.Cancel(job, db.Shorten(by, core.MaxNameBytes))
	}
}
