package state

import (
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// A job that has exited stays COMPLETING while automations decide about its end. Each of them has one call of
// core.EndCommand for the job. The leader finishes that call when its time is up, and the last one ends the job.

const (
	endAnswerTime = 30 * time.Second // for an automation to see the event
	maxEndHold    = time.Hour
)

func endHoldID(job core.JobID, slot string) string { return fmt.Sprintf("end-%d-%s", job, slot) }

// endHold returns the call by which an automation holds a job's end open, or nil.
func (e *entry) endHold(job core.JobID, slot string) *core.CommandCall {
	return tableCalls.get(e.txn, []byte(endHoldID(job, slot)))
}

func (e *entry) endHolds(job core.JobID) []*core.CommandCall {
	return tableCalls.list(e.txn, []byte(endHoldID(job, "")))
}

// endHolders returns the automations that get the event core.EventEnding, including one in shadow mode.
func (e *entry) endHolders() (names []string) {
	if !e.has(feature.OperatorActions) {
		return nil
	}
	for _, slot := range tableSlots.list(e.txn, slotKey(core.PluginAutomation, "")) {
		if slot.Active != nil && slices.Contains(slot.Active.Grants, "action:"+core.ActionHoldEnd) {
			names = append(names, slot.Name)
		}
	}
	return names
}

// holdEnd keeps the final report of a batch job that has exited by itself, and reports whether it did.
func (e *entry) holdEnd(job *core.Job, report core.JobReport, holders []string) (held bool) {
	ordered := job.State == core.JobCompleting && job.Result == 0 || job.RequeuedBy != ""
	if ordered || job.Interactive || report.Unstarted || report.State == core.JobNodeFail && job.Result == 0 {
		return false
	}
	for _, name := range holders {
		e.events = append(e.events, core.AutomationEvent{Kind: core.EventEnding, Slot: name, Job: job.ID, Attempt: job.Attempt})
		if name != core.ShadowSlot {
			held = true
			tableCalls.put(e.txn, &core.CommandCall{
				ID: endHoldID(job.ID, name), Slot: name, Command: core.EndCommand, Job: job.ID, At: e.at, Wait: endAnswerTime,
			})
		}
	}
	if !held {
		return false
	}
	e.complete(job, report)
	job = e.editJob(job.ID)
	notePlacementUsage(job, report)
	pause := job.Paused()
	pause.End = core.HeldEnd{Since: e.at, ExitedAt: report.EndedAt, Ran: report.Ran}
	if report.EndedAt.IsZero() {
		pause.End.ExitedAt = e.at
	}
	job.SetPause(pause)
	job.Usage = report.Usage
	return true
}

// takeHeldEnd moves what holdEnd has kept from a staged record back into a report.
func (e *entry) takeHeldEnd(job *core.Job) ending {
	for _, call := range e.endHolds(job.ID) {
		tableCalls.remove(e.txn, call)
	}
	pause := job.Paused()
	report := core.JobReport{Usage: job.Usage, EndedAt: pause.End.ExitedAt, Ran: pause.End.Ran}
	pause.End, job.Usage = core.HeldEnd{}, core.Usage{}
	job.SetPause(pause)
	return ending{JobReport: report}
}

// closeEnd ends or requeues a job if its end is held open.
func (e *entry) closeEnd(id core.JobID) {
	if job := e.job(id); job != nil && job.EndHeld() {
		e.endAttempt(e.editJob(id), ending{})
	}
}

// releaseEnd is called when a call of core.EndCommand has been deleted.
func (e *entry) releaseEnd(id core.JobID) {
	if len(e.endHolds(id)) == 0 {
		e.closeEnd(id)
	}
}

// extendEnd sets for how long an automation still holds a job's end open.
func (e *entry) extendEnd(by *actor, a *core.Action, job *core.Job) error {
	call := e.endHold(job.ID, by.Name)
	if call == nil {
		return core.Refuse(core.Conflict, "end_not_held", job.DisplayID())
	}
	left := job.Paused().End.Since.Add(maxEndHold).Sub(e.at)
	extended := *call
	extended.At, extended.Wait = e.at, min(time.Duration(a.Seconds)*time.Second, left)
	extended.Attempt = job.Attempt // it no longer ends with the event
	if extended.Wait > 0 {
		tableCalls.put(e.txn, &extended)
		return nil
	}
	tableCalls.remove(e.txn, call)
	e.releaseEnd(job.ID)
	return nil
}

// releaseSeenEnds releases the ends of which a call has been told, unless it has asked for more time.
func (e *entry) releaseSeenEnds(c core.ApplyActions) {
	var seen []core.AutomationEvent
	for batch := range eventsFrom(e.txn, c.From) {
		if batch.First >= c.To {
			break
		}
		for i, event := range batch.Events {
			if n := batch.First + uint64(i); event.Kind == core.EventEnding && event.Slot == c.Slot && n >= c.From && n < c.To {
				seen = append(seen, event)
			}
		}
	}
	for _, event := range seen {
		call, job := e.endHold(event.Job, c.Slot), e.job(event.Job)
		if call != nil && call.Attempt == 0 && job != nil && job.Attempt == event.Attempt {
			tableCalls.remove(e.txn, call)
			e.releaseEnd(job.ID)
		}
	}
}
