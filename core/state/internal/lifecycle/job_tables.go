package lifecycle

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// StopRecurring forbids the requeue of a staged record, which tells the automation of its table to leave it alone.
func StopRecurring(job *core.Job) {
	stopped := func(spec core.JobSpec) *core.JobSpec {
		spec.Requeue, spec.NoRequeue = false, true
		return &spec
	}
	job.Spec = stopped(*job.Spec)
	if pause := job.Paused(); pause.Next.Spec != nil {
		pause.Next.Spec = stopped(*pause.Next.Spec)
		job.SetPause(pause)
	}
}

// disableTableEntry disables the entry of a staged record that is about to end for good, if it has one.
func (j *Jobs) disableTableEntry(job *core.Job) {
	if table, at := j.TableEntryOf(job); table != nil {
		entry := &j.EditJobTable(table).Entries[at]
		if j.Has(feature.WithdrawnEntries) {
			entry.Withdrawn = job.Spec.NoRequeue
		}
		entry.Disabled = true
		StopRecurring(job)
	}
}

// awaitTableTime keeps the requeued job of an entry from starting before its automation has seen the requeue.
func (j *Jobs) awaitTableTime(job *core.Job) {
	if table, _ := j.TableEntryOf(job); table == nil || !db.IsActiveAutomation(j.Txn, table.Automation) {
		return
	}
	spec, terms := *job.Spec, *job.Spec.On()
	terms.Begin, spec.Terms = core.UndecidedBegin(), &terms
	j.Usage.SetSpec(job, &spec)
	if job.Held == core.NotHeld {
		reason, why := job.TooEarly()
		j.Explain(job, reason, why)
	}
}
