package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// judging returns eight idle nodes with a heal that may check and blame them.
func judging(t *testing.T, config string) *cluster {
	c := &cluster{Runner: sdktest.Automate(t, automation, config, "node-command:burn", "action:check", "action:blame"), t: t}
	for i := range 8 {
		c.Nodes = append(c.Nodes, abi.NodeInfo{Name: fmt.Sprint("n", i), Agent: "first"})
	}
	return c
}

// training returns a failed job on n0 to n3.
func training(edits ...func(*abi.JobInfo)) *abi.JobInfo {
	job := &abi.JobInfo{ID: 7, Attempt: 1, State: "FAILED", Nodes: []string{"n0", "n1", "n2", "n3"}, RunSeconds: 3600}
	for _, edit := range edits {
		edit(job)
	}
	return job
}

func ranFor(seconds uint64) func(*abi.JobInfo) {
	return func(job *abi.JobInfo) { job.RunSeconds = seconds }
}

func firstOn(node string, uid uint32) func(*abi.JobInfo) {
	return func(job *abi.JobInfo) { job.FirstFailure, job.UID = &abi.TaskFailure{Node: node}, uid }
}

func faultOf(node, cause string) abi.NodeFault {
	return abi.NodeFault{Node: node, Cause: cause, Reason: "broken"}
}

func (c *cluster) checked(job *abi.JobInfo, faults ...abi.NodeFault) {
	c.apply(c.Send(abi.Event{Kind: abi.EventChecked, Job: job, Faults: faults}))
}

func TestOnlyTheNodesOfFailedJobsAreChecked(t *testing.T) {
	c := judging(t, "")
	for _, state := range []string{"TIMEOUT", "OUT_OF_MEMORY", "FAILED"} {
		c.apply(c.Send(abi.Event{Kind: abi.EventEnding, Job: training(func(job *abi.JobInfo) { job.State = state })}))
	}
	c.does("", "check 7")

	c = judging(t, `{"rerun": "expedite"}`)
	c.apply(c.Send(abi.Event{Kind: abi.EventEnding, Job: training()}))
	c.does("")
	c.apply(c.Send(abi.Event{Kind: abi.EventEnding, Job: training(func(job *abi.JobInfo) { job.Hints = []string{expedite} })}))
	c.does("", "check 7")
}

func TestVerdicts(t *testing.T) {
	gpu := func(node string) abi.NodeFault { return faultOf(node, "gpu") }
	for name, test := range map[string]struct {
		config string
		job    *abi.JobInfo
		faults []abi.NodeFault
		want   []string
	}{
		"no evidence":      {job: training()},
		"one node":         {job: training(), faults: []abi.NodeFault{gpu("n2")}, want: []string{"blame n2", "requeue 7"}},
		"a node goes down": {job: training(), faults: []abi.NodeFault{faultOf("n1", abi.CauseDown)}, want: []string{"blame n1", "requeue 7"}},
		"the node of the first failure": {
			job: training(firstOn("n3", 1)), faults: []abi.NodeFault{faultOf("n1", "disk"), gpu("n3")}, want: []string{"blame n3", "requeue 7"},
		},
		"no-requeue": {
			job: training(func(job *abi.JobInfo) { job.NoRequeue = true }), faults: []abi.NodeFault{gpu("n2")}, want: []string{"blame n2"},
		},
		"half of its nodes":       {job: training(), faults: []abi.NodeFault{gpu("n1"), gpu("n2")}},
		"at the drain limit":      {job: training(), faults: []abi.NodeFault{{Node: "n2", Cause: "gpu", InService: true}}},
		"a check that is ignored": {config: `{"checks": ["disk"]}`, job: training(), faults: []abi.NodeFault{gpu("n2")}},
		"no reruns":               {config: `{"max_reruns": 0}`, job: training(), faults: []abi.NodeFault{gpu("n2")}},
	} {
		t.Run(name, func(t *testing.T) {
			c := judging(t, test.config)
			c.checked(test.job, test.faults...)
			c.does("", test.want...)
		})
	}
}

func TestAJobThatBringsTheFaultAlongIsNotRerunAgain(t *testing.T) {
	for name, test := range map[string]struct {
		ran   uint64
		cause string
		rerun bool
	}{
		"soon":                {ran: shortRun - 1, cause: "gpu"},
		"after the same time": {ran: 3900, cause: "gpu"},
		"much later":          {ran: 9000, cause: "gpu", rerun: true},
		"much earlier":        {ran: shortRun, cause: "gpu", rerun: true},
		"another cause":       {ran: 5, cause: "disk", rerun: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := judging(t, "")
			c.checked(training(), faultOf("n2", "gpu"))
			c.does("", "blame n2", "requeue 7")
			c.checked(training(ranFor(test.ran)), faultOf("n1", test.cause))
			if rerun := len(c.done) > 0; rerun != test.rerun {
				t.Errorf("actions %q", c.done)
			}
		})
	}
}

func TestRerunsOfOneJobAreBounded(t *testing.T) {
	c := judging(t, `{"max_reruns": 2}`)
	for i := range 4 {
		c.checked(training(), faultOf("n2", fmt.Sprint("check", i)))
	}
	c.does("", "blame n2", "requeue 7", "blame n2", "requeue 7")
}

func TestNoJobIsRerunDuringAnOutageOfItsCheck(t *testing.T) {
	c := judging(t, "")
	for node := 2; node < 8; node++ {
		c.change(node, fail)
	}
	c.pass(2 * time.Minute)
	c.checked(training(func(job *abi.JobInfo) { job.Nodes = []string{"n2"} }), faultOf("n2", "fs"))
	c.does("fs")
}

func TestANodeOnWhichSeveralUsersFailFirstIsTested(t *testing.T) {
	c := judging(t, `{"test_command": "burn"}`)
	for range 3 {
		c.checked(training(firstOn("n2", 1)))
		c.checked(training(firstOn("n0", 1)))
		c.checked(training(firstOn("n0", 2)))
	}
	c.does("")
	c.Nodes[2].Jobs = []uint64{9}
	c.checked(training(firstOn("n2", 2)))
	c.pass(time.Hour)
	c.does("", "drain n2")
	c.change(2, func(n *abi.NodeInfo) { n.Jobs = nil })
	c.pass(time.Minute)
	c.does("", "run n2")
	c.apply(c.Send(abi.Event{Kind: abi.EventResult, Tag: "test", Nodes: []string{"n2"}}))
	c.pass(time.Second)
	c.does("", "resume n2")
}

func TestWithoutATestASuspectedNodeIsNamedUntilAWideJobSucceedsThere(t *testing.T) {
	c := judging(t, "")
	for uid := range uint32(leastFirstFailures) {
		c.does("")
		c.checked(training(firstOn("n2", uid)))
		c.pass(time.Second)
	}
	c.does("set test_command: n2")
	c.apply(c.Send(abi.Event{Kind: abi.EventEnded, Job: training(func(job *abi.JobInfo) { job.State = "COMPLETED" })}))
	c.pass(time.Second)
	c.does("")
}
