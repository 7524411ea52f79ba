package state

import (
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/jobtables"
)

// JobTable returns a user's table for an automation, or nil.
func (v *View) JobTable(user, automation string) *core.JobTable {
	return db.JobTables.Get(v.state.Read(), db.EntryKey(user, automation))
}

// InactiveTables counts the users who have enabled entries for an automation that is not active.
type InactiveTables struct {
	Automation string
	Users      int
}

// InactiveJobTables returns them by the automation's name.
func (v *View) InactiveJobTables() (inactive []InactiveTables) {
	users, txn := map[string]int{}, v.state.Read()
	for table := range db.JobTables.All(txn, nil) {
		enabled := slices.ContainsFunc(table.Entries, func(e core.TableEntry) bool { return !e.Disabled })
		if enabled && !db.IsActiveAutomation(txn, table.Automation) {
			users[table.Automation]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		inactive = append(inactive, InactiveTables{Automation: name, Users: users[name]})
	}
	return inactive
}

// WithScrontab returns a job's payload as the scrontab command of 0.5.0 reads it: an entry's script ends with its table.
func (v *View) WithScrontab(job *core.Job, payload *core.Payload) *core.Payload {
	return jobtables.WithText(v.JobTable(job.Spec.User, jobtables.Scrontab), job.ID, payload)
}

// OverwritesUnseenTable reports whether a job is from the scrontab command of 0.5.0, and would replace a table that this
// command cannot read: it finds a table only through the job of an enabled entry. A table that it has removed is no loss.
func (v *View) OverwritesUnseenTable(job *core.Submission) bool {
	if !jobtables.IsFromOlderCommand(job) {
		return false
	}
	table := v.JobTable(job.Spec.User, jobtables.Scrontab)
	wasSeen := func(e core.TableEntry) bool { return e.Withdrawn || (!e.Disabled && v.Job(e.Job) != nil) }
	return table != nil && !slices.ContainsFunc(table.Entries, wasSeen)
}
