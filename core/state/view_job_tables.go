package state

import (
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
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

// Recurs reports whether a job is that of an entry in one of its user's tables.
func (v *View) Recurs(job *core.Job) bool {
	for table := range db.JobTables.All(v.state.Read(), db.OwnerKey(job.Spec.User)) {
		if slices.ContainsFunc(table.Entries, func(e core.TableEntry) bool { return e.Job == job.ID }) {
			return true
		}
	}
	return false
}
