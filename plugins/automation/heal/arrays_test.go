package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// elementOn returns an element of array 5 that has failed after a minute.
func elementOn(node string, id uint64, edits ...func(*abi.JobInfo)) *abi.JobInfo {
	element := func(job *abi.JobInfo) { job.ID, job.ArrayID = id, 5 }
	return training(append([]func(*abi.JobInfo){onlyOn(node), ranFor(60), element}, edits...)...)
}

func startedLate(job *abi.JobInfo) { job.Start = 1 << 60 }

func (c *cluster) accusesArray() bool { return strings.Contains(c.verdict, "elements of array 5") }

func TestArrayIsAccusedAfterAnElementHasMetItsFaultTwice(t *testing.T) {
	succeeds := func(c *cluster) {
		done := elementOn("n7", 19, startedLate, func(job *abi.JobInfo) { job.State = "COMPLETED" })
		c.apply(c.Send(abi.Event{Kind: abi.EventEnded, Job: done}))
	}
	for name, test := range map[string]struct {
		second    uint64
		then      func(*cluster)
		third     abi.NodeFault
		isAccused bool
	}{
		"the same fault":       {second: 11, third: faultOf("n3", "fs"), isAccused: true},
		"three elements":       {second: 12, third: faultOf("n3", "fs")},
		"the same node":        {second: 11, third: faultOf("n2", "fs")},
		"another check":        {second: 11, third: faultOf("n3", "gpu")},
		"another finding":      {second: 11, third: found("n3", "something else")},
		"a dead node":          {second: 11, third: faultOf("n3", abi.CauseDown)},
		"an hour later":        {second: 11, third: faultOf("n3", "fs"), then: func(c *cluster) { c.pass(time.Hour) }},
		"a success in between": {second: 11, third: faultOf("n3", "fs"), then: succeeds, isAccused: true},
	} {
		c := judging(t, "")
		c.checked(elementOn("n1", 11), faultOf("n1", "fs"))
		c.checked(elementOn("n2", test.second), faultOf("n2", "fs"))
		if test.then != nil {
			test.then(c)
		}
		c.done = nil
		c.checked(elementOn(test.third.Node, 13), test.third)
		if c.accusesArray() != test.isAccused || (len(c.done) == 0) != test.isAccused {
			t.Errorf("%s: actions %q and the verdict %q", name, c.done, c.verdict)
		}
	}
}

func TestArrayWithoutRerunsIsHeldOnlyIfItsFaultsFollowOneAnother(t *testing.T) {
	for isSequence, start := range map[bool]func(*abi.JobInfo){true: startedLate, false: func(*abi.JobInfo) {}} {
		c := &cluster{Runner: sdktest.Automate(t, automation, "", "action:check", "action:blame", "action:hold"), t: t}
		var actions []abi.Action
		for i, node := range []string{"n1", "n2", "n3"} {
			job := elementOn(node, uint64(11+i), noRequeue, start)
			actions = c.Send(abi.Event{Kind: abi.EventChecked, Job: job, Faults: []abi.NodeFault{faultOf(node, "fs")}}).Actions
		}
		isHeld := slices.ContainsFunc(actions, func(a abi.Action) bool { return a.Kind == abi.ActionHold && a.Job == 5 })
		if isHeld != isSequence {
			t.Errorf("in sequence: %t; actions: %+v", isSequence, actions)
		}
	}
}

func TestArrayIsHeldOnceAndStartsAfreshAfterItsRelease(t *testing.T) {
	c := &cluster{Runner: sdktest.Automate(t, automation, "", "action:check", "action:blame", "action:hold"), t: t}
	c.Nodes = judging(t, "").Nodes
	holds := func(job *abi.JobInfo) bool {
		actions := c.Send(abi.Event{Kind: abi.EventChecked, Job: job, Faults: []abi.NodeFault{faultOf(job.Nodes[0], "fs")}}).Actions
		return slices.ContainsFunc(actions, func(a abi.Action) bool { return a.Kind == abi.ActionHold })
	}
	for i, node := range []string{"n1", "n2", "n3"} {
		c.checked(elementOn(node, uint64(11+i)), faultOf(node, "fs"))
	}
	if first, second := holds(elementOn("n2", 11)), holds(elementOn("n4", 12)); !first || second {
		t.Errorf("the proof holds it: %t; the next fault: %t", first, second)
	}
	c.done = nil
	c.checked(elementOn("n5", 15, startedLate), faultOf("n5", "fs"))
	c.does("", "blame n5", "requeue 15")
}

func TestRepairsWaitUntilAnAccusedArrayHasStopped(t *testing.T) {
	c := judging(t, `{"outage_nodes": 0}`)
	for i, node := range []string{"n1", "n2", "n3"} {
		c.checked(elementOn(node, uint64(11+i/2)), faultOf(node, "fs"))
		c.change(1+i, fail)
	}
	c.done = nil
	c.pass(9 * time.Minute)
	c.does("cancel it: array 5 on n1, array 5 on n2, array 5 on n3")
	c.pass(5 * time.Minute)
	if !slices.Contains(c.done, "reboot n1") || strings.Contains(c.warning, "array") {
		t.Errorf("actions %q and the warning %q", c.done, c.warning)
	}
}
