package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// tables are those that hold a record or more for each job or node. What there is little of is in
// memdb's.
type tables struct {
	jobs     jobTable
	nodes    nodeTable
	attempts attemptTable
	payloads index[core.JobID, storedPayload]
	retired  index[pair, storedPayload] // the payloads of finished jobs, oldest first
	requests requestTable
	bills    index[cluster.Payer, bill]
	steps    index[uint64, stepBatch]
}

func newTables() tables {
	return tables{
		jobs: newJobTable(), attempts: newAttemptTable(), payloads: newPayloadTable(), requests: newRequestTable(),
		bills: newBillTable(), steps: newStepTable(), retired: newIndex[pair, storedPayload](pair.less), nodes: newNodeTable(),
	}
}

// copied returns the same tables to change, while readers go on with these.
func (t tables) copied() tables {
	return tables{
		jobs: t.jobs.copied(), attempts: t.attempts.copied(), payloads: t.payloads.copied(), requests: t.requests.copied(),
		bills: t.bills.copied(), steps: t.steps.copied(), retired: t.retired.copied(), nodes: t.nodes.copied(),
	}
}

// record returns a record that may be nil as what wrote takes.
func record[R any](r *R) any {
	if r == nil {
		return nil
	}
	return r
}
