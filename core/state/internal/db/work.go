package db

import (
	"math"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// Every controller applies every entry, so from feature.Backlog an entry stops after a fixed amount of work. The amount
// counts records, never time. These figures decide what an entry does: a change of one needs a feature level.
const (
	ReadCost   = 1  // of a record that is passed over, or an array index
	CheckCost  = 8  // of a record that a rule is applied to
	RecordCost = 32 // of a small record that is written

	// DefaultBudget is what the commands of one entry may spend. What follows from them may spend as much again.
	DefaultBudget = 700 * RecordCost

	// NoBudget is the budget of an entry that does all its work.
	NoBudget = math.MaxInt
)

// Spend counts work against the entry's budget.
func (tx *Tx) Spend(cost int) {
	tx.Step()
	tx.spent += cost
}

// Room returns how much of its budget the entry has left.
func (tx *Tx) Room() int {
	if !tx.Has(feature.Backlog) {
		return NoBudget
	}
	return max(tx.Budget-tx.spent, 0)
}

// Exhausted reports whether the entry has spent its budget.
func (tx *Tx) Exhausted() bool { return tx.Room() == 0 }

// RenewBudget begins the second part of an entry, so that long commands do not delay what follows from short ones.
func (tx *Tx) RenewBudget() { tx.spent = 0 }

// Weight returns how many small records cost as much to write as a job's.
func Weight(job *core.Job) int {
	spec, terms := job.Spec, job.Spec.On()
	text := len(spec.WorkDir) + len(spec.Output) + len(spec.Error) + len(spec.From().Line) +
		len(terms.NodeList) + len(terms.Exclude) + len(terms.AdminComment)
	weight := 1 + text/2048 + (len(terms.Dependencies)+len(job.Placements)+len(terms.Hints))/4 + int(terms.HetSize)/2
	if spec.Array != nil {
		weight += len(spec.Array.Indices.Ranges()) / rangesPerRecord
	}
	return weight
}

// How many ranges of indices cost as much as a small record.
const (
	rangesPerRecord       = 64   // to hash, which an entry does once for an array's record
	CopiedRangesPerRecord = 2048 // to copy, as each change of a set does
)

// Ranges returns the number of ranges in the sets of an array's record.
func Ranges(job *core.Job) int {
	n := len(job.ArrayPending.Ranges())
	if n > 0 && job.Awaits != nil {
		n += len(job.Awaits.Ready.Ranges()) + len(job.Awaits.Doomed.Ranges())
		for i := range job.Awaits.List {
			n += len(job.Awaits.List[i].Passed.Ranges())
		}
	}
	return n
}

// spendOn counts a write of a record.
func (tx *Tx) spendOn(job *core.Job) {
	perRecord := rangesPerRecord
	if job.ModifyIndex == tx.Index {
		perRecord = CopiedRangesPerRecord
	}
	tx.spent += RecordCost * (Weight(job) + Ranges(job)/perRecord)
}
