package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// judging returns eight idle nodes with a heal that may check and blame them.
func judging(t *testing.T, config string) *cluster {
	grants := []string{"node-command:burn", "action:reboot", "action:check", "action:blame"}
	c := &cluster{Runner: sdktest.Automate(t, automation, config, grants...), t: t}
	for i := range 8 {
		c.Nodes = append(c.Nodes, abi.NodeInfo{Name: fmt.Sprint("n", i), Agent: "first", Partitions: []string{"main"}})
	}
	return c
}

// training returns a failed job on n0 to n3.
func training(edits ...func(*abi.JobInfo)) *abi.JobInfo {
	job := &abi.JobInfo{ID: 7, Attempt: 1, State: "FAILED", Nodes: []string{"n0", "n1", "n2", "n3"}, RunSeconds: 3600, EndHeld: true}
	for _, edit := range edits {
		edit(job)
	}
	return job
}

func running(job *abi.JobInfo) { job.State, job.EndHeld = "RUNNING", false }

func noRequeue(job *abi.JobInfo) { job.NoRequeue = true }

func timedOut(job *abi.JobInfo) { job.State = "TIMEOUT" }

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
	reaction := c.Send(abi.Event{Kind: abi.EventChecked, Job: job, Faults: faults})
	c.apply(reaction)
	for _, a := range reaction.Actions {
		if a.Kind == abi.ActionBlame && len(a.Nodes) > 0 && !job.NoRequeue {
			lost := *job
			lost.State, lost.EndHeld, lost.Blamed, lost.Cause = "NODE_FAIL", false, true, a.Cause
			c.apply(c.Send(abi.Event{Kind: abi.EventRequeued, Job: &lost}))
		}
	}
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
	full := abi.NodeFault{Node: "n2", Cause: "disk", Reason: "full", Closed: true}
	for name, test := range map[string]struct {
		config  string
		job     *abi.JobInfo
		faults  []abi.NodeFault
		want    []string
		verdict string
	}{
		"no evidence":      {job: training()},
		"one node":         {job: training(), faults: []abi.NodeFault{gpu("n2")}, want: []string{"blame n2", "requeue 7"}},
		"a closed node":    {job: training(), faults: []abi.NodeFault{full}, want: []string{"blame n2", "requeue 7"}},
		"a node goes down": {job: training(), faults: []abi.NodeFault{faultOf("n1", abi.CauseDown)}, want: []string{"blame n1", "requeue 7"}},
		"the node of the first failure": {
			job: training(firstOn("n3", 1)), faults: []abi.NodeFault{faultOf("n1", "disk"), gpu("n3")}, want: []string{"blame n3", "requeue 7"},
		},
		"broken before closed": {job: training(), faults: []abi.NodeFault{full, gpu("n3")}, want: []string{"blame n3", "requeue 7"}},
		"no-requeue":           {job: training(noRequeue), faults: []abi.NodeFault{gpu("n2")}, want: []string{"blame n2"}},
		"half of its nodes":    {job: training(), faults: []abi.NodeFault{gpu("n1"), gpu("n2")}, verdict: "shared outage"},
		"at the drain limit": {
			job: training(), faults: []abi.NodeFault{{Node: "n2", Cause: "gpu", InService: true, Closed: true}}, verdict: "drain limit",
		},
		"a check that is ignored": {config: `{"checks": ["disk"]}`, job: training(), faults: []abi.NodeFault{gpu("n2")}},
		"no reruns":               {config: `{"max_reruns": 0}`, job: training(), faults: []abi.NodeFault{gpu("n2")}, verdict: "0 reruns"},

		"runs on a broken node": {job: training(running), faults: []abi.NodeFault{gpu("n2")}, want: []string{"blame n2", "requeue 7"}},
		"runs on a closed node": {job: training(running), faults: []abi.NodeFault{full}, verdict: "runs on"},
		"runs, and fails first on a closed node": {
			job: training(running, firstOn("n2", 1)), faults: []abi.NodeFault{full, gpu("n3")}, want: []string{"blame n3", "requeue 7"},
		},
		"runs on a node that a named check has closed": {
			config: `{"checks": ["disk"]}`, job: training(running), faults: []abi.NodeFault{full}, want: []string{"blame n2", "requeue 7"},
		},
		"runs without a node":        {job: training(running), faults: []abi.NodeFault{faultOf("n1", abi.CauseDown)}, verdict: "runs on"},
		"runs, and has no-requeue":   {job: training(running, noRequeue), faults: []abi.NodeFault{gpu("n2")}, verdict: "cannot be requeued"},
		"runs in an outage":          {job: training(running), faults: []abi.NodeFault{gpu("n1"), gpu("n2")}, verdict: "shared outage"},
		"hangs until its time limit": {job: training(timedOut, firstOn("n2", 1)), faults: []abi.NodeFault{full}, want: []string{"blame n2", "requeue 7"}},
		"is slow beside a fault":     {job: training(timedOut, firstOn("n1", 1)), faults: []abi.NodeFault{full}},
		"has succeeded": {
			job: training(func(job *abi.JobInfo) { job.State, job.EndHeld = "COMPLETED", false }), faults: []abi.NodeFault{gpu("n2")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := judging(t, test.config)
			c.checked(test.job, test.faults...)
			c.does("", test.want...)
			if !strings.Contains(c.verdict, test.verdict) || (test.verdict == "" && c.verdict != "") {
				t.Errorf("the verdict is %q, want %q", c.verdict, test.verdict)
			}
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

func TestAttemptsThatTheClusterHasRequeuedCountAsReruns(t *testing.T) {
	c := judging(t, `{"max_reruns": 2}`)
	for range 3 {
		lost := training(func(job *abi.JobInfo) { job.State, job.EndHeld, job.Cause = "NODE_FAIL", false, abi.CauseDown })
		c.apply(c.Send(abi.Event{Kind: abi.EventRequeued, Job: lost}))
	}
	c.checked(training(), faultOf("n2", "gpu"))
	c.does("", "requeue 7", "requeue 7")
}

func TestJobOfOneNodeIsEvictedOnlyIfSimilarNodesPass(t *testing.T) {
	job := training(running, func(job *abi.JobInfo) { job.Nodes, job.Partition = []string{"n2"}, "main" })
	for _, isShared := range []bool{false, true} {
		c := judging(t, "")
		c.Nodes[0].Down, c.Nodes[2].Jobs = true, []uint64{7}
		faults := []abi.NodeFault{faultOf("n2", "fs")}
		c.apply(c.Send(abi.Event{Kind: abi.EventChecked, Job: job, Faults: faults, Tag: afterTask}))
		asked := c.Advance(time.Second).Actions
		if len(c.done) > 0 || len(asked) == 0 || !slices.Equal(asked[0].Nodes, []string{"n2", "n1", "n3"}) {
			t.Fatalf("actions %q, and then %+v", c.done, asked)
		}
		want := []string{"blame n2", "requeue 7"}
		if isShared {
			faults, want = append(faults, faultOf("n3", "fs")), nil
		}
		c.apply(c.Send(abi.Event{Kind: abi.EventChecked, Job: job, Faults: faults, Tag: asked[0].Tag}))
		c.does("", want...)
	}
}

func TestRunningCulpritIsNamedAndItsNodeIsLeftAlone(t *testing.T) {
	c := judging(t, "")
	c.checked(training(running, ranFor(700)), faultOf("n2", "fs"))
	c.does("", "blame n2", "requeue 7")
	c.checked(training(running, ranFor(800)), faultOf("n1", "fs"))
	c.Nodes[1].Jobs = []uint64{7, 8}
	c.change(1, fail)
	c.pass(time.Hour)
	c.does("job 7 on n1")

	victim := training(func(job *abi.JobInfo) { job.ID = 8 })
	blame := c.Send(abi.Event{Kind: abi.EventChecked, Job: victim, Faults: []abi.NodeFault{faultOf("n1", "fs")}}).Actions[0]
	if !strings.Contains(blame.Reason, "job 7 has met this fault twice") || !strings.Contains(c.verdict, "7, has met it twice") {
		t.Errorf("the culprit is told %q, and its neighbour %q", c.verdict, blame.Reason)
	}
}

func TestJobThatHasMetANodesFaultBeforeIsJudgedBeforeItsNeighbours(t *testing.T) {
	c := judging(t, `{"settle_seconds": 0}`)
	c.checked(training(running, ranFor(700)), faultOf("n2", "fs"))
	c.does("", "blame n2", "requeue 7")
	c.Nodes[1].Jobs = []uint64{8, 7}
	c.change(1, fail)
	c.pass(time.Second)
	c.does("", "check n1") // for one job, and without a drain
	c.checked(training(running, ranFor(800)), faultOf("n1", "fs"))
	c.pass(time.Hour)
	c.does("job 7 on n1")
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
