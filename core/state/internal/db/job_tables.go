package db

import (
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// IsActiveAutomation reports whether an automation of a name is active.
func IsActiveAutomation(txn *memdb.Txn, name string) bool {
	return Cursors.Get(txn, []byte(name)) != nil
}

// TableEntryOf returns the table that has a job as an enabled entry, and the entry's position. The table is nil if none has.
func (tx *Tx) TableEntryOf(job *core.Job) (*core.JobTable, int) {
	if !tx.Has(feature.JobTables) || JobTables.First(tx.Txn) == nil {
		return nil, 0
	}
	for _, table := range JobTables.List(tx.Txn, OwnerKey(job.Spec.User)) {
		if at := slices.IndexFunc(table.Entries, func(e core.TableEntry) bool { return e.Job == job.ID && !e.Disabled }); at >= 0 {
			return table, at
		}
	}
	return nil, 0
}

// CopyJobTable returns a table whose entries may be changed. Their submissions stay shared.
func CopyJobTable(table *core.JobTable) *core.JobTable {
	copied := *table
	copied.Entries = slices.Clone(table.Entries)
	return &copied
}
