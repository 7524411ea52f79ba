package main

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func event(kind, tag, state string, request abi.Submission) abi.Event {
	request.Hints = append([]string{"scrontab=0 * * * *"}, request.Hints...)
	return abi.Event{Kind: kind, Tag: tag, Job: &abi.JobInfo{ID: 7, State: state, End: 1, Request: &request}}
}

func wantActions(t *testing.T, run *sdktest.Runner, got *sdktest.Reaction, want string) {
	t.Helper()
	const hour = 3_600_000
	var kinds []string
	for i, a := range got.Actions {
		kinds = append(kinds, a.Kind)
		if a.WithPrevious != (i > 0) || a.Set != nil && a.Set.Begin != nil && *a.Set.Begin != run.Now/hour*hour+hour {
			t.Errorf("action %+v is not joined, or not for the next hour", a)
		}
	}
	if strings.Join(kinds, " ") != want {
		t.Errorf("got %v, want %q", kinds, want)
	}
}

func TestEvents(t *testing.T) {
	for name, test := range map[string]struct {
		event abi.Event
		want  string
	}{
		"failed":    {event(abi.EventEnded, "", "FAILED", abi.Submission{}), "requeue_finished update"},
		"cancelled": {event(abi.EventEnded, "", "CANCELLED", abi.Submission{}), ""},
		"expired":   {event(abi.EventEnded, "", "DEADLINE", abi.Submission{Deadline: 1}), ""},
		"removed":   {event(abi.EventEnded, "", "COMPLETED", abi.Submission{NoRequeue: true}), ""},
		"other job": {event(abi.EventEnded, "", "COMPLETED", abi.Submission{Hints: []string{"scrontab="}}), ""},
		"requeued":  {event(abi.EventRequeued, "", "NODE_FAIL", abi.Submission{}), "update"},
		"refused":   {event(abi.EventRefused, "next", "COMPLETED", abi.Submission{}), "requeue_finished hold"},
	} {
		t.Run(name, func(t *testing.T) {
			run := sdktest.Automate(t, automation, "")
			wantActions(t, run, run.Send(test.event), test.want)
		})
	}
}

func TestRefusedRequeueIsRetried(t *testing.T) {
	run := sdktest.Automate(t, automation, "")
	run.Send(event(abi.EventRefused, "disable", "COMPLETED", abi.Submission{})).DoesNothing()
	wantActions(t, run, run.Advance(time.Minute), "requeue_finished update")
	run.Advance(time.Minute).DoesNothing()
}
