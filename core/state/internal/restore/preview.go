package restore

import (
	"bytes"
	"cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/machine"
)

// Preview returns the result of a restore and its effects on the queue. It aborts the entry.
func Preview(present *machine.Entry, upload []byte, c core.RestoreState) (core.Restored, []core.RestoreEffect, error) {
	now := &entry{present}
	defer now.Txn.Abort()
	next, restored, err := now.restoreFrom(bytes.NewReader(upload), c)
	if err != nil {
		return restored, nil, err
	}
	defer next.Txn.Abort()
	next.Jobs.SettleComponents()
	next.Flush()
	var effects []core.RestoreEffect
	note := func(effect string, job *core.Job) {
		effects = append(effects, core.RestoreEffect{Effect: effect, Job: job.DisplayID(), User: job.Spec.User, Name: job.Spec.Name})
	}
	for job := range now.Tables.Jobs.In(db.PhaseAllocated) {
		if after := next.sameJob(job.ID, job); after == nil || !after.State.Allocated() {
			note(core.RestoreKills, job)
		}
	}
	for job := range now.Tables.Jobs.In(db.PhasePending) {
		if part := next.notPending(job); part != nil {
			note(core.RestoreDrops, part)
		}
	}
	for job := range next.Tables.Jobs.In(db.PhasePending) {
		if part := now.notPending(job); part != nil {
			note(core.RestoreReruns, part)
		}
	}
	for job := range db.Records(next.Tables.Jobs.ByID) {
		if c.Foreign && job.State.Terminal() && job.EndedAt.After(next.SavedAt) && now.sameJob(job.ID, job) == nil {
			note(core.RestoreEnds, job)
		}
	}
	return restored, effects, cmp.Or(now.Broken, next.Broken)
}

// notPending returns the part of another state's pending record that is not pending in this one, or nil.
func (e *entry) notPending(job *core.Job) *core.Job {
	pending := func(own *core.Job) bool {
		return own != nil && own.State == core.JobPending && own.SubmittedAt.Equal(job.SubmittedAt)
	}
	element := func(index uint32) *core.Job {
		own, _ := e.Tables.Jobs.ResolveElement(job.ArrayID, index) // nil with an error
		return own
	}
	if !job.ArrayMaster() {
		if job.ArrayID == 0 && pending(e.Job(job.ID)) || job.ArrayID != 0 && pending(element(job.ArrayIndex)) {
			return nil
		}
		return job
	}
	var rest []core.IndexRange
	for index := range job.ArrayPending.All() {
		switch last := len(rest) - 1; {
		case pending(element(index)):
		case last >= 0 && rest[last].Last+1 == index:
			rest[last].Last = index
		default:
			rest = append(rest, core.IndexRange{First: index, Last: index, Step: 1})
		}
	}
	part := *job
	part.ArrayPending, _ = core.NewIndexSet(rest) // they are sorted
	if !part.ArrayMaster() {
		return nil
	}
	return &part
}
