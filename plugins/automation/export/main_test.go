package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestFinishedJobsGoToTheCommandInBatches(t *testing.T) {
	event := func(kind string, id uint64) abi.Event { return abi.Event{Kind: kind, Job: &abi.JobInfo{ID: id}} }
	run := sdktest.Automate(t, automation, `{"max_batch": 2}`)
	run.Send(event(abi.EventRequeued, 1)).DoesNothing()
	got := run.Send(event(abi.EventEnded, 1), event(abi.EventEnded, 2), event(abi.EventEnded, 3)).Actions
	if len(got) != 2 || got[0].Command != "export" {
		t.Errorf("three jobs give the actions %+v, want two runs of export", got)
	}
}
