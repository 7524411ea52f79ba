package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestOnlyAFailureRequeuesAndOnlyARefusalCancels(t *testing.T) {
	run, tag := sdktest.Automate(t, automation, ""), abi.StartTag(7, 2)
	job := func(state string, attempt uint32) *abi.JobInfo {
		return &abi.JobInfo{ID: 7, Attempt: attempt, State: state}
	}
	started := run.Send(abi.Event{Kind: abi.EventStarted, Job: job("RUNNING", 2)}).Actions
	if len(started) != 1 || started[0].Command != "prolog" || started[0].Tag != tag {
		t.Errorf("a start causes %+v", started)
	}
	run.Send(abi.Event{Kind: abi.EventResult, Tag: tag}).DoesNothing()
	run.Send(abi.Event{Kind: abi.EventResult, Tag: tag, ExitCode: -1}).Does(abi.Action{Kind: abi.ActionRequeue, Job: 7, Attempt: 2, Tag: tag})
	run.Send(abi.Event{Kind: abi.EventRefused, Tag: tag, Job: job("RUNNING", 2)}).Does(abi.Action{Kind: abi.ActionCancel, Job: 7, Attempt: 2})
	run.Send(
		abi.Event{Kind: abi.EventRefused, Tag: tag, Job: job("RUNNING", 3)},
		abi.Event{Kind: abi.EventRefused, Tag: tag, Job: job("COMPLETING", 2)},
		abi.Event{Kind: abi.EventRefused, Tag: tag},
		abi.Event{Kind: abi.EventStarted, Job: job("CANCELLED", 2)},
	).DoesNothing()
}
