package lifecycle

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// A job that has exited stays COMPLETING while automations decide about its end. Each of them has one call of
// core.EndCommand for the job. The leader finishes that call when its time is up, and the last one ends the job.

const (
	EndAnswerTime = 30 * time.Second // for an automation to see the event
	MaxEndHold    = time.Hour
)

// EndHoldID returns the ID of the call by which an automation holds a job's end open.
func EndHoldID(job core.JobID, slot string) string { return fmt.Sprintf("end-%d-%s", job, slot) }

// EndHold returns the call by which an automation holds a job's end open, or nil.
func (j *Jobs) EndHold(job core.JobID, slot string) *core.CommandCall {
	return db.Calls.Get(j.Txn, []byte(EndHoldID(job, slot)))
}

func (j *Jobs) endHolds(job core.JobID) []*core.CommandCall {
	return db.Calls.List(j.Txn, []byte(EndHoldID(job, "")))
}

// endHolder is an automation that gets the event core.EventEnding.
type endHolder struct {
	name   string
	all    bool // otherwise only for jobs that have not succeeded
	blames bool
}

// endHolders includes an automation in shadow mode.
func (j *Jobs) endHolders() (holders []endHolder) {
	if !j.Has(feature.OperatorActions) {
		return nil
	}
	for _, slot := range db.Slots.List(j.Txn, db.SlotKey(core.PluginAutomation, "")) {
		if slot.Active == nil {
			continue
		}
		holder := endHolder{
			name: slot.Name, all: slices.Contains(slot.Active.Grants, "action:"+core.ActionHoldEnd),
			blames: slices.Contains(slot.Active.Grants, "action:"+core.ActionBlame) && j.Has(feature.Failures),
		}
		if holder.all || holder.blames {
			holders = append(holders, holder)
		}
	}
	return holders
}

// holdEnd keeps the final report of a job that has exited by itself, and reports whether it did. That of salloc or srun is
// held only for the verdict on a failed task.
func (j *Jobs) holdEnd(job *core.Job, report core.JobReport, holders []endHolder) (held bool) {
	ordered := job.State == core.JobCompleting && job.Result == 0 || job.RequeuedBy != ""
	hasFailedTask := job.Failed().First.Node != "" && j.Has(feature.Verdicts)
	isNodeFailure := report.Unstarted || (report.State == core.JobNodeFail && job.Result == 0)
	if ordered || isNodeFailure || (job.Interactive && !hasFailedTask) {
		return false
	}
	succeeded := cmp.Or(job.Result, report.State) == core.JobCompleted
	keepsNodes := len(job.Placements) > 1 || job.HetLeader() != 0 // for a rerun on those that are healthy
	for _, holder := range holders {
		holder.all = holder.all && !job.Interactive
		if !holder.all && (succeeded || !holder.blames) {
			continue
		}
		name := holder.name
		j.Events = append(j.Events, core.AutomationEvent{Kind: core.EventEnding, Slot: name, Job: job.ID, Attempt: job.Attempt})
		if name != core.ShadowSlot {
			held, keepsNodes = true, keepsNodes || holder.all
			db.Calls.Put(j.Txn, &core.CommandCall{
				ID: EndHoldID(job.ID, name), Slot: name, Command: core.EndCommand, Job: job.ID, At: j.At, Wait: EndAnswerTime,
			})
		}
	}
	if !held {
		return false
	}
	j.complete(job, report)
	job = j.EditJob(job.ID)
	notePlacementUsage(job, report)
	pause := job.Paused()
	pause.End = core.HeldEnd{Since: j.At, ExitedAt: report.EndedAt, Ran: report.Ran}
	if report.EndedAt.IsZero() {
		pause.End.ExitedAt = j.At
	}
	job.SetPause(pause)
	job.Usage = report.Usage
	if !keepsNodes { // so that jobs which fail by themselves follow each other as fast as ever
		job.Placements = slices.Clone(job.Placements)
		j.releaseEarly(job, &job.Placements[0], core.NodeUsage{})
	}
	return true
}

// takeHeldEnd moves what holdEnd has kept from a staged record back into a report.
func (j *Jobs) takeHeldEnd(job *core.Job) Ending {
	for _, call := range j.endHolds(job.ID) {
		db.Calls.Remove(j.Txn, call)
	}
	pause := job.Paused()
	report := core.JobReport{Usage: job.Usage, EndedAt: pause.End.ExitedAt, Ran: pause.End.Ran}
	pause.End, job.Usage = core.HeldEnd{}, core.Usage{}
	job.SetPause(pause)
	return Ending{JobReport: report}
}

// CloseEnd ends or requeues a job if its end is held open.
func (j *Jobs) CloseEnd(id core.JobID) {
	if job := j.Job(id); job != nil && job.EndHeld() {
		j.EndAttempt(j.EditJob(id), Ending{})
	}
}

// ReleaseEnd is called when a call of core.EndCommand has been deleted.
func (j *Jobs) ReleaseEnd(id core.JobID) {
	if len(j.endHolds(id)) == 0 {
		j.CloseEnd(id)
	}
}
