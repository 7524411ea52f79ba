package receipts

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestOnlyAChangeLeavesAReceipt(t *testing.T) {
	for name, c := range map[string]struct {
		result core.Result
		stored bool
	}{
		"no result":      {nil, true},
		"a refusal":      {core.Refuse(core.NotFound, "job_not_found", 1), false},
		"no job changed": {core.Controlled{}, false},
		"a job changed":  {core.Controlled{Changed: 1}, true},
	} {
		l := Log{dbtest.Begin()}
		l.Store(core.Keyed{Key: "key", Command: core.CancelJobs{}}, c.result)
		dbtest.Want(t, name, db.Receipts.First(l.Txn) != nil, c.stored)
	}
}

func TestReplyHasOutcomesOnlyWithARefusal(t *testing.T) {
	refusal := core.Refuse(core.NotFound, "job_not_found", 1)
	for outcomes, errs := range map[int][]error{0: {nil, nil}, 2: {nil, refusal}} {
		dbtest.Want(t, "outcomes", len(controlReply(core.Controlled{Errors: errs}).GetOutcomes()), outcomes)
	}
}
