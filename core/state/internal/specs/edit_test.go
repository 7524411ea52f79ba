package specs

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestEditOfAUserFindsTheirUnfinishedJobs(t *testing.T) {
	for _, state := range []core.JobState{core.JobPending, core.JobRunning, core.JobCompleted} {
		e := Editor{Tx: dbtest.Begin()}
		dbtest.AddJob(e.Tx, state)
		e.Flush()
		dbtest.Want(t, state.String(), e.haveJobs([]core.User{{Name: "ann"}}), !state.Terminal())
		dbtest.Want(t, "another user", e.haveJobs([]core.User{{Name: "bob"}}), false)
	}
}

func TestSizeOfAnEditedSpecificationIsStored(t *testing.T) {
	e := Editor{Tx: dbtest.Begin()}
	db.Edits.Put(e.Txn, &db.StoredEdit{EditedBlock: core.EditedBlock{BlockKey: db.TotalsKey}, Bytes: 7})
	dbtest.Want(t, "size", e.specBytes(), 7)
}
