package pacing

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

type cluster struct {
	t     *testing.T
	store *state.Store
}

func (c cluster) apply(command core.Command) core.Result {
	c.t.Helper()
	data, err := wire.EncodeCommand(command)
	if err != nil {
		c.t.Fatal(err)
	}
	results, err := c.store.Apply(c.store.View().Index()+1, time.Unix(1000, 0), [][]byte{data})
	if err != nil {
		c.t.Fatal(err)
	}
	if refused, isRefused := results[0].(error); isRefused {
		c.t.Fatal(refused)
	}
	return results[0]
}

func (c cluster) automate(name string, grants ...string) {
	sha := strings.Repeat(name[:1], 64)
	c.apply(core.BeginUpload{Upload: name, SHA256: sha, Packed: 1})
	c.apply(core.UploadPiece{Upload: name, Data: []byte("x")})
	c.apply(core.InstallPlugin{Upload: name, Plugin: core.Plugin{Name: name, Version: "1.0.0", Kind: core.PluginAutomation, SHA256: sha, Size: 1}})
	c.apply(core.ActivatePlugin{Plugin: core.PluginRef{Name: name, Version: "1.0.0"}, Grants: grants})
}

// answer has an automation see all its events.
func (c cluster) answer(name string, actions ...core.Action) {
	view := c.store.View()
	c.apply(core.ApplyActions{
		Slot: name, Activation: view.PluginSlot(core.PluginAutomation, name).Active.Index,
		From: view.EventCursor(name).Next, To: view.NextEvent(), Actions: actions,
	})
}

func (c cluster) wantPaused(when string, want ...string) {
	c.t.Helper()
	if got := slices.Sorted(maps.Keys(new(Pacer).Paused(c.store.View(), time.Time{}))); !slices.Equal(got, want) {
		c.t.Errorf("%s, %q are paused, want %q", when, got, want)
	}
}

func TestOnlyAFailureThatAwaitsItsVerdictPausesNodes(t *testing.T) {
	c := cluster{t: t, store: state.New()}
	c.store.Reach(wire.FeatureLevel)
	for _, name := range []string{"n1", "n2", "n3"} {
		c.apply(core.RegisterNode{Name: name, Agent: "first", Capacity: core.Resources{CPUs: 1}})
	}
	c.automate("blamer", "action:check", "action:blame")
	c.automate("checker", "action:check")
	spec := core.JobSpec{
		Name: "train", User: "ann", Nodes: 2, Partition: core.DefaultPartition, Tasks: 2, CPUsPerTask: 1, WorkDir: "/", TimeLimit: time.Hour,
	}
	submission := core.Submission{Spec: spec, Payload: core.Payload{Script: []byte("#!/bin/sh")}}
	job := c.apply(core.SubmitJobs{RequestKey: "key", Jobs: []core.Submission{submission}}).(core.Submitted).Jobs[0]
	c.apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: job, Nodes: []string{"n1", "n2"}}}}})
	check := core.Action{Kind: core.ActionCheck, Job: job}
	finishChecks := func() {
		for call := range c.store.View().CommandCalls() {
			c.apply(core.FinishCalls{Outcomes: []core.CommandOutcome{{ID: call.ID}}})
		}
	}

	c.answer("blamer", check)
	c.wantPaused("during a check without a failure")
	finishChecks()

	failure := &core.Failure{First: core.TaskFailure{Node: "n2", ExitCode: 1}}
	c.apply(core.ReportFailures{Attempts: []core.FailingAttempt{{Job: job, Attempt: 1, Failure: failure}}})
	c.wantPaused("before the automation has heard of the failure", "n1", "n2")
	c.answer("blamer", check)
	c.wantPaused("during its check", "n1", "n2")
	finishChecks()
	c.answer("checker", check)
	c.wantPaused("during the check of an automation that cannot blame")
}
