package lifecycle

import (
	"fmt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// The automations that can blame nodes hear of a failed task while its job still runs. Until one has seen the event, it
// has a call of core.EndCommand that holds no end. The scheduler counts that as an open verdict, so that the job's
// successor does not start on its nodes before their checks do.

func taskHoldID(job core.JobID, slot string) string { return fmt.Sprintf("task-%d-%s", job, slot) }

// ReportFailures records the failed tasks of running jobs.
func (j *Jobs) ReportFailures(c core.ReportFailures) {
	holders := j.endHolders()
	for _, failing := range c.Attempts {
		job := j.Job(failing.Job)
		if job == nil || job.Attempt != failing.Attempt || !db.HasProcesses(job) {
			continue
		}
		j.EditJob(job.ID).SetFailure(withTasks(job.Failed(), failing.Failure))
		j.tellOfFailedTask(job, holders)
	}
}

// isUntold reports whether a script has succeeded after a failed task of which no automation has heard.
func isUntold(job *core.Job, report core.JobReport) bool {
	if report.State != core.JobCompleted || report.Failure == nil || report.Failure.First.Node == "" {
		return false
	}
	known := job.Failed().First
	return known.Node == "" || known.Step != report.Failure.First.Step
}

func (j *Jobs) tellOfFailedTask(job *core.Job, holders []endHolder) {
	for _, holder := range holders {
		if !holder.blames || !j.Has(feature.Verdicts) {
			continue
		}
		j.Events = append(j.Events, core.AutomationEvent{Kind: core.EventTaskFailed, Slot: holder.name, Job: job.ID, Attempt: job.Attempt})
		if holder.name != core.ShadowSlot {
			db.Calls.Put(j.Txn, &core.CommandCall{
				ID: taskHoldID(job.ID, holder.name), Slot: holder.name, Command: core.EndCommand, Job: job.ID, At: j.At, Wait: EndAnswerTime,
			})
		}
	}
}

// ReleaseTaskHold is called when an automation has seen that a job's task has failed.
func (j *Jobs) ReleaseTaskHold(job core.JobID, slot string) {
	if call := j.Outbox.Call(taskHoldID(job, slot)); call != nil {
		db.Calls.Remove(j.Txn, call)
	}
}
