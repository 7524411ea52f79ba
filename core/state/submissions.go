package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

// MaxWeight is the CommandWeight of what one entry should have.
const MaxWeight = queue.MaxWeight

// CommandWeight returns how many submissions of a small job cost as much to apply as a command. A command that stops
// at its entry's budget counts as one.
func CommandWeight(command core.Command) (weight int) {
	switch c := command.(type) {
	case core.Keyed:
		return CommandWeight(c.Command)
	case core.Audited:
		return CommandWeight(c.Command)
	case core.SubmitJobs:
		for i := range c.Jobs {
			weight += queue.Weight(&c.Jobs[i])
		}
	case core.PutJobTable:
		weight = len(c.Table.Entries)
	}
	return max(weight, 1)
}

// SplitSubmission divides a submission into commands that are quick to apply.
func (v *View) SplitSubmission(c core.SubmitJobs) (parts []core.SubmitJobs) {
	for v.Has(feature.Backlog) {
		n := queue.FirstPart(c.Jobs)
		if n == len(c.Jobs) {
			break
		}
		parts = append(parts, core.SubmitJobs{RequestKey: c.RequestKey, Jobs: c.Jobs[:n], Before: c.Before, More: true})
		c.Jobs, c.Before = c.Jobs[n:], c.Before+uint32(n)
	}
	return append(parts, c)
}

// CheckSubmissions returns why jobs would be refused if they were submitted together, or nil.
func (v *View) CheckSubmissions(jobs []core.Submission, state []core.StateChange) error {
	e := v.trial(v.state.At)
	defer e.Txn.Abort()
	return e.Queue.Accept(slices.Clone(jobs), state)
}

// IncompleteSubmissions returns the idempotency keys of the submissions whose last command has not come.
func (v *View) IncompleteSubmissions() (keys []string) {
	for request := range db.Records(v.state.Tables.Requests.Incomplete) {
		keys = append(keys, request.Key)
	}
	return keys
}

// IsWithdrawing reports whether the backlog has jobs to withdraw.
func (v *View) IsWithdrawing() bool {
	for range v.state.Tables.Tasks.OfKind(db.WithdrawJobs) {
		return true
	}
	return false
}

// MayBeWithdrawn reports whether a job cannot start, because its submission is incomplete or is being withdrawn.
func (v *View) MayBeWithdrawn(job *core.Job) bool {
	return queue.MayBeWithdrawn(v.state.Tables.Tasks.OfKind, &v.state.Tables, job)
}
