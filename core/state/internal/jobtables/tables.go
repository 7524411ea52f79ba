// Package jobtables stores users' tables of recurring jobs, and keeps a job for each enabled entry. It reads neither
// their text nor a schedule: a table's automation sets the begin times, and requeues the jobs that have ended.
package jobtables

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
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
		k.withdrawAll(old, db.Shorten(c.By, core.MaxNameBytes))
	}
	return nil
}

// submit queues the jobs of a new table, or none. The backlog queues those of a large table that the entry has no room
// for, which the leader has checked. If one of those is refused all the same, its entry is disabled.
func (k *Keeper) submit(table *core.JobTable, state []core.StateChange) error {
	if err := k.check(table); err != nil || len(table.Entries) == 0 {
		return err
	}
	jobs, n := table.Submissions(), len(table.Entries)
	if k.Has(feature.Backlog) {
		n = queue.FirstPart(jobs)
	}
	ids, err := k.Queue.Enqueue(jobs[:n], state)
	if err != nil {
		return err
	}
	for i := range table.Entries {
		table.Entries[i] = core.TableEntry{Line: table.Entries[i].Line, Submission: jobs[i]}
	}
	for i, id := range ids {
		table.Entries[i].Job = id
	}
	if n < len(jobs) {
		k.Schedule(taskOf(db.QueueTable, table))
	}
	return nil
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

// withdrawAll ends the recurrence of the jobs of a table that was replaced.
func (k *Keeper) withdrawAll(table *core.JobTable, by string) {
	var later []core.JobID
	for _, entry := range table.Entries {
		if !k.Exhausted() {
			k.Queue.Withdraw(entry.Job, by)
		} else if entry.Job != 0 {
			later = append(later, entry.Job)
		}
	}
	k.Queue.WithdrawLater(db.AppendIDs(nil, later), by)
}
