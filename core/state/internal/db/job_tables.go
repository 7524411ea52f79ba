package db

import (
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// IsActiveAutomation reports whether an automation of a name is active.
func IsActiveAutomation(txn *memdb.Txn, name string) bool {
	return Cursors.Get(txn, []byte(name)) != nil
}

// entriesPerRead is how many entries of a table a search passes in the time of reading a record.
const entriesPerRead = 128

// TableEntryOf returns the table that has a job as an enabled entry, and the entry's position. The table is nil if none has.
func (tx *Tx) TableEntryOf(job *core.Job) (*core.JobTable, int) {
	if !tx.Has(feature.JobTables) || JobTables.First(tx.Txn) == nil {
		return nil, 0
	}
	for _, table := range JobTables.List(tx.Txn, OwnerKey(job.Spec.User)) {
		tx.Spend(ReadCost * len(table.Entries) / entriesPerRead)
		for at := range table.Entries {
			if entry := &table.Entries[at]; entry.Job == job.ID && !entry.Disabled {
				return table, at
			}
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

// EditJobTable returns the entry's own copy of a stored table, which takes its place.
func (tx *Tx) EditJobTable(table *core.JobTable) *core.JobTable {
	if !tx.ownTables[table] {
		tx.Spend(ReadCost * len(table.Entries))
		table = CopyJobTable(table)
		JobTables.Put(tx.Txn, table)
		lazymap.Set(&tx.ownTables, table, true)
	}
	return table
}
