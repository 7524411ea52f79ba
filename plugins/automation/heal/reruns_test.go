package main

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
)

func onlyOn(node string) func(*abi.JobInfo) {
	return func(job *abi.JobInfo) { job.Nodes, job.Partition = []string{node}, "main" }
}

func lost(job *abi.JobInfo) { job.State, job.EndHeld, job.Cause = "NODE_FAIL", false, "fs" }

// wantActions compares actions, apart from warnings and texts.
func wantActions(t *testing.T, what string, got []abi.Action, want ...abi.Action) {
	t.Helper()
	var bare []abi.Action
	for _, a := range got {
		if a.Kind != abi.ActionWarn {
			a.Reason = ""
			bare = append(bare, a)
		}
	}
	if !reflect.DeepEqual(bare, want) {
		t.Errorf("%s: got %+v, want %+v", what, bare, want)
	}
}

func TestActionsOfAVerdictNameTheAttempt(t *testing.T) {
	c := judging(t, `{"check_seconds": 9, "keep_seconds": 5}`)
	send := func(kind string, job *abi.JobInfo, faults ...abi.NodeFault) []abi.Action {
		return c.Send(abi.Event{Kind: kind, Job: job, Faults: faults}).Actions
	}
	wantActions(t, "a failed task", send(abi.EventTaskFailed, training(running)),
		abi.Action{Kind: abi.ActionCheck, Job: 7, Attempt: 1, Seconds: 9, Tag: afterTask})
	wantActions(t, "a job without nodes", send(abi.EventTaskFailed, training(func(job *abi.JobInfo) { job.Nodes = nil })))
	wantActions(t, "an end that is final", send(abi.EventEnding, training(func(job *abi.JobInfo) { job.EndHeld = false })))
	outOfMemory := func(job *abi.JobInfo) { job.State = "OUT_OF_MEMORY" }
	wantActions(t, "a lack of memory", send(abi.EventEnding, training(firstOn("n2", 1), outOfMemory)))

	blame := abi.Action{Kind: abi.ActionBlame, Job: 7, Attempt: 1, Nodes: []string{"n2"}, Cause: "fs"}
	requeue := abi.Action{Kind: abi.ActionRequeue, Job: 7, Attempt: 1, Ahead: true, KeepSeconds: 5, WithPrevious: true}
	suspended := func(job *abi.JobInfo) { job.State = "SUSPENDED" }
	wantActions(t, "a suspended job", send(abi.EventChecked, training(running, suspended), faultOf("n2", "fs")), blame, requeue)
	interactive := func(job *abi.JobInfo) { job.Interactive = true }
	wantActions(t, "a failed allocation", send(abi.EventChecked, training(interactive), faultOf("n2", "fs")), blame)
	wantActions(t, "a running allocation", send(abi.EventChecked, training(running, interactive), faultOf("n2", "fs")),
		abi.Action{Kind: abi.ActionBlame, Job: 7, Attempt: 1})
}

func TestOnlyARunningJobOfOneNodeWaitsForWitnesses(t *testing.T) {
	component := func(job *abi.JobInfo) { job.HetLeader = 7 }
	for _, job := range []*abi.JobInfo{training(running), training(onlyOn("n2")), training(running, onlyOn("n2"), component)} {
		c := judging(t, "")
		c.apply(c.Send(abi.Event{Kind: abi.EventChecked, Job: job, Faults: []abi.NodeFault{faultOf("n2", "fs")}, Tag: afterTask}))
		c.does("", "blame n2", "requeue 7")
	}
}

func TestWitnessesAreSimilarNodesInService(t *testing.T) {
	job := training(running, onlyOn("n0"))
	ask := func(c *cluster) []abi.Action {
		c.Send(abi.Event{Kind: abi.EventChecked, Job: job, Faults: []abi.NodeFault{faultOf("n0", "fs")}, Tag: afterTask})
		return c.Advance(time.Second).Actions
	}
	c := judging(t, `{"check_seconds": 9}`)
	wantActions(t, "a job that has left", ask(c))

	c.Nodes[0].Jobs = []uint64{7}
	c.Nodes[1].Partitions = []string{"other"}
	c.Nodes[2].GPUs = 1
	c.Nodes[3].Unhealthy = []string{"gpu"}
	c.Nodes[4].DrainedBy = "ann"
	c.Nodes[5].Power = abi.PoweredDown
	c.Nodes[6].Down = true
	wantActions(t, "the check", ask(c),
		abi.Action{Kind: abi.ActionCheck, Job: 7, Attempt: 1, Seconds: 9, Tag: withWitness, Nodes: []string{"n0", "n7"}})
	wantActions(t, "a later call", c.Advance(time.Second).Actions)
	wantActions(t, "a fault of a witness alone",
		c.Send(abi.Event{Kind: abi.EventChecked, Job: job, Faults: []abi.NodeFault{faultOf("n7", "fs")}, Tag: withWitness}).Actions)

	c.Nodes = c.Nodes[1:]
	wantActions(t, "a node that was removed", ask(c))
}

func TestEvictionAsksForAVerdictOnEachJob(t *testing.T) {
	c := judging(t, `{"settle_seconds": 0}`)
	c.Nodes[1].Jobs = []uint64{8, 9}
	fail(&c.Nodes[1])
	c.apply(c.Send(abi.Event{Kind: abi.EventUnhealthy, Node: &c.Nodes[1]}))
	c.pass(time.Second)
	c.does("", "drain n1")
	ask := func(job uint64) abi.Action {
		return abi.Action{Kind: abi.ActionCheck, Job: job, Nodes: []string{"n1"}, Seconds: 1, Tag: forRepair}
	}
	wantActions(t, "the repair", c.Advance(time.Second).Actions, ask(8), ask(9), abi.Action{Kind: abi.ActionReboot, Nodes: []string{"n1"}})
}

func TestComponentsLoseOneAttemptTogetherAndOldCountsExpire(t *testing.T) {
	c := judging(t, `{"max_reruns": 2}`)
	lose := func(id uint64) {
		c.Send(abi.Event{Kind: abi.EventRequeued, Job: training(lost, func(job *abi.JobInfo) { job.ID, job.HetLeader = id, 7 })})
	}
	lose(7)
	lose(8)
	c.checked(training(), faultOf("n2", "gpu"))
	c.does("", "blame n2", "requeue 7")
	c.checked(training(), faultOf("n2", "kernel"))
	c.does("")

	c.Advance(rerunMemory * time.Millisecond)
	c.change(3, fail) // for a timer call
	c.done = nil
	c.checked(training(), faultOf("n2", "kernel"))
	c.does("", "blame n2", "requeue 7")
}

func TestCulpritIsNamedOnlyWhileItsFaultLasts(t *testing.T) {
	for name, test := range map[string]struct {
		then    func(*cluster)
		cause   string
		isNamed bool
	}{
		"at once":               {then: func(*cluster) {}, cause: "fs", isNamed: true},
		"another check":         {then: func(*cluster) {}, cause: "kernel"},
		"its node recovers":     {then: func(c *cluster) { c.change(1, succeed) }, cause: "fs"},
		"another node recovers": {then: func(c *cluster) { c.change(2, succeed) }, cause: "fs", isNamed: true},
		"minutes later":         {then: func(c *cluster) { c.pass(5 * time.Minute) }, cause: "fs", isNamed: true},
		"long after its end":    {then: func(c *cluster) { c.pass(20 * time.Minute) }, cause: "fs"},
	} {
		c := judging(t, "")
		c.checked(training(), faultOf("n2", "fs"))
		c.checked(training(), faultOf("n1", "fs"))
		test.then(c)
		victim := training(func(job *abi.JobInfo) { job.ID = 8 })
		blame := c.Send(abi.Event{Kind: abi.EventChecked, Job: victim, Faults: []abi.NodeFault{faultOf("n1", test.cause)}}).Actions[0]
		if strings.Contains(blame.Reason, "job 7") != test.isNamed {
			t.Errorf("%s: the reason is %q", name, blame.Reason)
		}
	}
}

func found(node, reason string) abi.NodeFault {
	return abi.NodeFault{Node: node, Cause: "fs", Reason: reason}
}

func TestOnlyTheSameFindingCountsAsARepetition(t *testing.T) {
	for second, isRerun := range map[string]bool{
		"n1: GPU 3: Xid 79 at 12.5 s":           false,
		"n1: GPU 0: Xid 48 at 9.1 s":            true,
		"n1: GPU 0: 2 uncorrectable ECC errors": true,
	} {
		c := judging(t, "")
		element := func(job *abi.JobInfo) { job.ArrayID, job.ArrayIndex = 5, 2 }
		c.checked(training(element), found("n2", "n2: GPU 0: Xid 79 at 9.1 s"))
		c.checked(training(element), found("n1", second))
		if (len(c.done) == 4) != isRerun || strings.Contains(c.verdict, "this job, 5_2,") == isRerun {
			t.Errorf("%s: actions %q and the verdict %q", second, c.done, c.verdict)
		}
	}
}

func TestJobThatAlternatesBetweenTwoFindingsIsNamed(t *testing.T) {
	c := judging(t, "")
	for i, code := range []string{"119", "120", "119"} {
		c.checked(training(), found(training().Nodes[i], "GPU 0: Xid "+code))
	}
	if len(c.done) != 4 || !strings.Contains(c.verdict, "this job, 7,") {
		t.Errorf("actions %q and the verdict %q", c.done, c.verdict)
	}
}

func TestJobIsRerunFromABrokenNodeThatStaysInService(t *testing.T) {
	c := judging(t, "")
	c.checked(training(), abi.NodeFault{Node: "n2", Cause: "gpu", InService: true})
	c.does("", "blame n2", "requeue 7")
}

func TestJobsThatSharedAFaultyNodeAreSuspectedTogether(t *testing.T) {
	for _, node := range []string{"n2", "n3"} {
		c := judging(t, "")
		c.checked(training(), faultOf("n2", "fs"))
		c.checked(training(func(job *abi.JobInfo) { job.ID = 8 }), faultOf(node, "fs"))
		c.checked(training(), faultOf("n1", "fs"))
		if strings.Contains(c.verdict, "this job or by job 8") != (node == "n2") {
			t.Errorf("with job 8 on %s, the verdict is %q", node, c.verdict)
		}
	}
}

func TestOutageStopsOnlyRerunsForItsFindingAndWhileItSpreads(t *testing.T) {
	for name, test := range map[string]struct {
		after   time.Duration
		reason  string
		isRerun bool
	}{
		"the same, at once": {reason: "memory error at 0x2"},
		"another finding":   {reason: "disk has failed", isRerun: true},
		"an hour later":     {after: time.Hour, reason: "memory error at 0x2", isRerun: true},
	} {
		c := judging(t, "")
		for node := 4; node < 8; node++ {
			c.change(node, func(n *abi.NodeInfo) {
				fail(n)
				n.Reason = "check fs: memory error at 0x1"
			})
		}
		c.pass(test.after)
		c.done = nil
		c.checked(training(onlyOn("n2")), found("n2", test.reason))
		if (len(c.done) > 0) != test.isRerun {
			t.Errorf("%s: actions %q and the verdict %q", name, c.done, c.verdict)
		}
	}
}
