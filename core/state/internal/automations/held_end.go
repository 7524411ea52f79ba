package automations

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
)

// extendEnd sets for how long an automation still holds a job's end open.
func (e *Executor) extendEnd(by *actor, a *core.Action, job *core.Job) error {
	call := e.Jobs.EndHold(job.ID, by.Name)
	if call == nil {
		return core.Refuse(core.Conflict, "end_not_held", job.DisplayID())
	}
	e.holdEndFor(call, time.Duration(a.Seconds)*time.Second)
	return nil
}

func (e *Executor) holdEndFor(call *core.CommandCall, wait time.Duration) {
	job := e.Job(call.Job)
	left := job.Paused().End.Since.Add(lifecycle.MaxEndHold).Sub(e.At)
	extended := *call
	extended.At, extended.Wait = e.At, min(wait, left)
	extended.Attempt = job.Attempt // it no longer ends with the event
	if extended.Wait > 0 {
		db.Calls.Put(e.Txn, &extended)
		return
	}
	db.Calls.Remove(e.Txn, call)
	e.Jobs.ReleaseEnd(job.ID)
}

// releaseSeenEnds releases the ends of which a call has been told, unless it has asked for more time.
func (e *Executor) releaseSeenEnds(c core.ApplyActions) {
	var seen []core.AutomationEvent
	for batch := range outbox.EventsFrom(e.Txn, c.From) {
		if batch.First >= c.To {
			break
		}
		for i, event := range batch.Events {
			if n := batch.First + uint64(i); event.AwaitsAnswer() && event.Slot == c.Slot && n >= c.From && n < c.To {
				seen = append(seen, event)
			}
		}
	}
	for _, event := range seen {
		call, job := e.Jobs.EndHold(event.Job, c.Slot), e.Job(event.Job)
		if event.Kind == core.EventTaskFailed {
			e.Jobs.ReleaseTaskHold(event.Job, c.Slot)
			continue
		}
		if call == nil || job == nil || job.Attempt != event.Attempt {
			continue
		}
		precedesEnd := event.Kind == core.EventChecked && awaitedCheck(call) == "" && e.Has(feature.Verdicts)
		if call.Attempt == 0 && !precedesEnd {
			db.Calls.Remove(e.Txn, call)
			e.Jobs.ReleaseEnd(job.ID)
		}
	}
}
