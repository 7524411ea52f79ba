// Scrontab is an automation that requeues each finished job that has a schedule in its hint "scrontab".
package main

import (
	_ "embed"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cron"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

var automation = sdk.Automation{
	Info:      sdk.Info{Name: "scrontab", Version: "0.2.1", ConfigSchema: schema, Description: "Repeats the entries of scrontab."},
	Inputs:    []string{abi.InputJobEnds, abi.InputRequests, abi.InputState},
	Grants:    []string{"action:hold", "action:requeue_finished", "action:update"},
	React:     react,
	Configure: func(json.Value) error { return nil }, // scancel reads the setting
}

func init() { sdk.Register(automation) }

func main() {}

// react keeps in the state the schedules of the jobs that could not be requeued, and retries them until they are forgotten.
func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	for _, e := range r.Events {
		job := e.Job
		if job == nil || job.Request == nil || job.Request.Hint("scrontab") == "" || job.Request.NoRequeue || job.ArrayID+job.HetLeader != 0 {
			continue
		}
		if job.State == "CANCELLED" || job.State == "DEADLINE" {
			continue
		}
		schedule := job.Request.Hint("scrontab")
		switch next, err := cron.Next(schedule, time.UnixMilli(r.Now)); {
		case e.Kind == abi.EventRequeued && err == nil:
			answer.Do(abi.Action{Kind: abi.ActionUpdate, Job: job.ID, Set: &abi.Amendment{Begin: new(next.UnixMilli())}, Reason: "next run"})
		case e.Kind == abi.EventEnded:
			requeue(answer, job.ID, schedule, max(r.Now, job.Start))
		case e.Tag == "next" && job.End != 0:
			requeue(answer, job.ID, "never", r.Now)
		case e.Tag == "disable" && job.End != 0 && r.Data.Free() > 1024:
			r.Data.Set(strconv.FormatUint(job.ID, 10), []byte(schedule))
		}
	}
	for i, key := range r.Data.Keys("") {
		answer.Wake(r.Now + 10_000)
		if id, _ := strconv.ParseUint(key, 10, 64); r.Timer && i < 100 {
			requeue(answer, id, string(r.Data.Get(key)), r.Now)
			r.Data.Delete(key)
		}
	}
}

// requeue makes a job wait for its next time. Without one it is held, so that its user sees it.
func requeue(answer *abi.AutomationAnswer, id uint64, schedule string, now int64) {
	then := abi.Action{Kind: abi.ActionHold, Tag: "disable", Reason: "its next run was refused: correct the entry with scrontab -e"}
	if next, err := cron.Next(schedule, time.UnixMilli(now)); err == nil {
		then = abi.Action{Kind: abi.ActionUpdate, Tag: "next", Reason: "next run", Set: &abi.Amendment{Begin: new(next.UnixMilli())}}
	}
	then.Job, then.WithPrevious = id, true
	answer.Do(abi.Action{Kind: abi.ActionRequeueFinished, Job: id, Reason: then.Reason})
	answer.Do(then)
}
