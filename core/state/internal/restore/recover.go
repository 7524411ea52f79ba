package restore

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/machine"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// A lost cluster has worked on after its last backup. The records of that work come from the PostgreSQL archive with the
// restore, and from each node when it returns. Each one ends its job if the state has it unfinished, and reaches the
// history, the bills and the automations as if the attempt had ended here.

// Recover takes in the records of a node.
func Recover(present *machine.Entry, c core.RecoverJobs) error {
	e := &entry{present}
	if e.Rebuild.ClusterID != "" {
		for _, suspension := range c.Suspensions {
			e.correctSuspension(suspension)
		}
	}
	byID, err := readHistory(bytes.NewReader(c.Records), uint64(len(c.Records)))
	if err != nil || e.Rebuild.ClusterID == "" {
		return err
	}
	var records []*core.Job
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		records = append(records, byID[id]...)
	}
	var firstSave time.Time // the leader has left out what precedes the one that applies to the node
	for rebuild := range e.Rebuild.All() {
		firstSave = rebuild.SavedAt
	}
	e.recoverAll(records, firstSave)
	return nil
}

// endedAttempts returns one record of each attempt that has ended: the newest, unless only an older one was reported.
func (s *sinceSave) endedAttempts() (all []*core.Job) {
	for job := range db.Records(s.now.Tables.Jobs.ByID) {
		if job.State.Terminal() {
			s.history[job.ID] = append(s.history[job.ID], job)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.history)) {
		var ofJob []*core.Job
		for _, record := range s.history[id] {
			at := slices.IndexFunc(ofJob, func(other *core.Job) bool { return sameAttempt(record, other) })
			switch {
			case record.CodedMessage().Code() == "ended_by_restore": // an earlier restore lacked the job
			case at < 0:
				ofJob = append(ofJob, record)
			case !record.PresumedEnd():
				ofJob[at] = record
			}
		}
		all = append(all, ofJob...)
	}
	return all
}

func sameAttempt(a, b *core.Job) bool {
	return a.Attempt == b.Attempt && a.SubmittedAt.Equal(b.SubmittedAt) && a.StartedAt.IsZero() == b.StartedAt.IsZero()
}

// recoverAll sorts the records, and returns how many of them were new to the state. That knows of each attempt that
// began until savedAt.
func (e *entry) recoverAll(records []*core.Job, savedAt time.Time) (taken uint64) {
	last := func(isLast bool) int {
		if isLast {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(records, func(a, b *core.Job) int {
		return cmp.Or(
			last(a.ID == a.ArrayID)-last(b.ID == b.ArrayID), // an array's own ID goes to its last element
			cmp.Compare(a.ID, b.ID), cmp.Compare(a.Attempt, b.Attempt), last(a.StartedAt.IsZero())-last(b.StartedAt.IsZero()),
		)
	})
	for _, record := range records {
		e.NextJob = max(e.NextJob, min(record.ID, core.MaxNextJob)+1)
	}
	for _, record := range records {
		e.Step()
		e.Flush()
		if e.recover(*record, savedAt) {
			taken++
		}
	}
	e.Flush()
	return taken
}

// recover takes in one record, and reports false if the state has it already.
func (e *entry) recover(record core.Job, savedAt time.Time) bool {
	own := e.jobOf(&record)
	runs := own != nil && own.State.Allocated() && own.Attempt == record.Attempt && !record.StartedAt.IsZero()
	later := cmp.Or(record.StartedAt, record.EndedAt).After(savedAt)
	known := own != nil && own.State.Terminal() && own.StartedAt.Equal(record.StartedAt) && own.EndedAt.Equal(record.EndedAt)
	isCorrection := own != nil && own.EndedByRebuild() && !record.EndedByRebuild()
	if (known && !isCorrection) || (!runs && !later) {
		return false
	}
	if record.EndedByRebuild() && (e.fromOtherNode(&record) != nil || !settlePresumed(own, &record)) {
		return false
	}
	if isCorrection && !record.QueuedAgain() {
		e.correctPresumed(own, &record)
		return true
	}
	e.dropPresumed(&record)
	if own == nil || own.State.Terminal() || own.Attempt > record.Attempt {
		e.recordRun(&record)
		return true
	}
	if own.ArrayMaster() {
		own = e.takeElement(own, &record)
	}
	job := e.EditJob(own.ID)
	if runs {
		e.takeSuspensions(job, &record)
	}
	switch {
	case runs && record.QueuedAgain():
		end := restoredRequeue(record.EndedAt, core.JobRequeued)
		end.Waived = record.Failed().Waived
		e.requeue(job, end)
		e.putRenewed(&record)
		return true
	case runs:
		e.endAs(job, &record)
		return true
	case job.State.Allocated(): // that attempt's end is lost, or still to come
		e.requeue(job, restoredRequeue(e.Jobs.LastSavedAt(job), core.JobNodeFail))
		e.Flush()
		job = e.EditJob(job.ID)
	}
	if record.QueuedAgain() {
		if e.Has(feature.RebuildRecords) && !job.ArrayMaster() { // its next start is a restart
			pause := job.Paused()
			pause.EarlierNodes = core.FoldHosts(record.NodeNames())
			job.SetPause(pause)
			job.Attempt = record.Attempt
		}
		e.recordRun(&record)
		return true
	}
	if record.ID != job.ID { // of an element; the lost cluster may have given this one to another job
		record.ID, record.Attempt = job.ID, record.Attempt+e.Restores*core.AttemptsBetweenRestores
	}
	e.bill(&record)
	e.endAs(job, &record)
	return true
}

// jobOf returns the state's record of the job or the array element that a record is about, or nil.
func (e *entry) jobOf(record *core.Job) *core.Job {
	id := record.ID
	if db.IsPart(record) {
		master := e.sameJob(record.ArrayID, record)
		if master != nil && master.State == core.JobPending && !master.ArrayPending.Intersect(record.ArrayPending).Empty() {
			return master
		}
	}
	if record.ArrayID != 0 && !record.ArrayMaster() {
		element, err := e.Tables.Jobs.ResolveElement(record.ArrayID, record.ArrayIndex)
		if err != nil {
			return nil
		}
		id = element.ID
	}
	return e.sameJob(id, record)
}

// takeElement returns the pending record that takes the place of an ended one of an array, under its ID if that is free.
func (e *entry) takeElement(master, record *core.Job) *core.Job {
	if db.IsPart(record) {
		record.ArrayPending = record.ArrayPending.Intersect(master.ArrayPending)
	}
	if record.ID != master.ID && record.ArrayPending.Len() < master.ArrayPending.Len() {
		if e.Job(record.ID) == nil {
			next := e.NextJob
			defer func() { e.NextJob = next }()
			e.NextJob = record.ID
		}
		if db.IsPart(record) {
			return e.TakePart(master.ID, record.ArrayPending)
		}
		return e.TakeElement(master.ID, record.ArrayIndex)
	}
	for index := range master.ArrayPending.All() { // the others had started, and their results are not known
		covered := record.ArrayPending.Contains(index) || (!record.ArrayMaster() && index == record.ArrayIndex)
		if !covered {
			e.TakeElement(master.ID, index)
		}
	}
	if !record.ArrayMaster() {
		e.TakeElement(master.ID, record.ArrayIndex)
	}
	return master
}

// recordRun bills an attempt that no record of the queue takes, and hands it to the history and the automations.
func (e *entry) recordRun(record *core.Job) {
	if other := e.Job(record.ID); other != nil && other.Attempt == record.Attempt && !other.SubmittedAt.Equal(record.SubmittedAt) {
		return // it would replace the record of another job
	}
	if record.StartedAt.IsZero() && record.Attempt > 0 {
		return // it would replace the record of the run before it; the leader has given it to the history
	}
	e.bill(record)
	e.putRenewed(record)
	event := core.AutomationEvent{Kind: core.EventEnded, Job: record.ID, Attempt: record.Attempt}
	if record.QueuedAgain() {
		event.Kind = core.EventRequeued
	}
	event.Split = record.Failed().Waived // with no run time
	if e.Outbox.Automated() {
		e.Events = append(e.Events, event)
	}
}

// bill charges the whole run of an ended attempt.
func (e *entry) bill(record *core.Job) {
	if !e.Billing || record.StartedAt.IsZero() || record.Failed().Waived {
		return
	}
	end := db.Earlier(record.EndedAt, e.At)
	cost := e.Usage.CostBetween(record, usage.Billed(record), end.Add(-record.Elapsed(end)), end)
	payer := e.Rules.Payer(record.Spec)
	if len(e.Rules.Spec().Accounts) > 0 && e.Has(feature.RebuildRecords) {
		payer.Account = record.Spec.Account // one that the backup lacks may be added again
	}
	e.Usage.EditBill(payer).Cost += cost
}

// restoredRequeue returns the end of an attempt that was requeued at a past time.
func restoredRequeue(at time.Time, state core.JobState) lifecycle.Ending {
	end := lifecycle.Decided(state, core.ReasonNone, core.NewMessage("ended_by_restore"))
	end.EndedAt, end.Requeue = at, true
	return end
}

// requeue gives the attempt of a staged record such an end.
func (e *entry) requeue(job *core.Job, end lifecycle.Ending) {
	job.RequeuedBy, job.CancelledBy = db.RequeuedByController, ""
	job.Result, job.ExitCode, job.Signal = 0, 0, 0
	e.Jobs.EndAttempt(job, end)
}
