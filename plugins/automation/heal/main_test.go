package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// cluster applies heal's actions to its nodes, which are n0, n1 and so on. Each has one job.
type cluster struct {
	*sdktest.Runner
	t       *testing.T
	done    []string // such as "drain n0"
	warning string
	verdict string // the last that has blamed no node
	full    bool   // the drain limit refuses drains
	lastJob uint64
}

func newCluster(t *testing.T, nodes int, config string) *cluster {
	c := &cluster{Runner: sdktest.Automate(t, automation, config, "node-command:burn", "action:reboot"), t: t}
	for i := range nodes {
		c.Nodes = append(c.Nodes, abi.NodeInfo{Name: fmt.Sprint("n", i), Agent: "first", Jobs: []uint64{uint64(i + 1)}})
	}
	return c
}

func (c *cluster) apply(r *sdktest.Reaction) {
	for _, a := range r.Actions {
		if a.Kind == abi.ActionWarn {
			c.warning = a.Reason
			continue
		}
		if a.Kind == abi.ActionBlame && len(a.Nodes) == 0 {
			c.verdict = a.Reason
			continue
		}
		if len(a.Nodes) == 0 {
			c.done = append(c.done, fmt.Sprint(a.Kind, " ", a.Job))
			continue
		}
		c.done = append(c.done, a.Kind+" "+a.Nodes[0])
		switch n := &c.Nodes[slices.IndexFunc(c.Nodes, func(n abi.NodeInfo) bool { return n.Name == a.Nodes[0] })]; {
		case a.Kind == abi.ActionDrain && !c.full:
			n.DrainedBy, n.Reason = self, a.Reason
		case a.Kind == abi.ActionResume:
			n.DrainedBy, n.Reason = "", ""
		case a.Kind == abi.ActionReboot:
			n.Power, n.Jobs = abi.Rebooting, nil
		}
	}
}

func (c *cluster) pass(d time.Duration) {
	for ; d > 0; d -= time.Second {
		c.apply(c.Advance(time.Second))
	}
}

func (c *cluster) change(node int, edit func(*abi.NodeInfo)) {
	edit(&c.Nodes[node])
	c.apply(c.Send(abi.Event{Kind: abi.EventPower, Node: &c.Nodes[node]}))
	c.pass(time.Second)
}

// does asserts the actions since it was last called, and a part of the warning.
func (c *cluster) does(warning string, want ...string) {
	c.t.Helper()
	if !slices.Equal(c.done, want) || !strings.Contains(c.warning, warning) || warning == "" && c.warning != "" {
		c.t.Fatalf("actions %q and warning %q, want %q and %q", c.done, c.warning, want, warning)
	}
	c.done = nil
}

func fail(n *abi.NodeInfo) {
	n.Unhealthy, n.Failing, n.CheckSeconds = []string{"fs"}, []string{"fs"}, 60
}
func succeed(n *abi.NodeInfo) { n.Unhealthy, n.Failing, n.CheckSeconds = nil, nil, 0 }
func boot(n *abi.NodeInfo)    { n.Power, n.Agent = "", n.Agent+"+" }

// rebootingNode returns four nodes, of which heal is rebooting n0.
func rebootingNode(t *testing.T, config string) *cluster {
	c := newCluster(t, 4, config)
	c.change(0, fail)
	c.pass(80 * time.Second)
	c.does("", "drain n0", "requeue 1", "reboot n0")
	return c
}

func TestNodeThatFailsAgainIsKeptOut(t *testing.T) {
	c := rebootingNode(t, "")
	c.change(0, boot)
	c.change(0, succeed)
	c.does("", "resume n0")
	c.change(0, fail)
	c.pass(80 * time.Second)
	c.change(0, succeed)
	c.does("kept out until an operator resumes them: n0 (failed again", "drain n0", "drain n0")
}

func closeNode(n *abi.NodeInfo) {
	fail(n)
	n.Closed = []string{"fs"}
}

func TestClosedNodeIsRepairedOnlyIfItsCheckIsNamed(t *testing.T) {
	for config, want := range map[string][]string{"": nil, `{"checks": ["fs"]}`: {"drain n0", "requeue 1", "reboot n0"}} {
		c := newCluster(t, 4, config)
		c.change(0, closeNode)
		c.pass(10 * time.Minute)
		c.does("", want...)
	}
}

func TestWithoutTheGrantToRebootJobsAreEvictedOnceAndTheNodeIsLeftToItsCheck(t *testing.T) {
	c := newCluster(t, 4, "")
	nodes := c.Nodes
	c.Runner = sdktest.Automate(t, automation, "")
	c.Nodes = nodes
	for range 2 {
		c.change(0, fail)
		c.pass(time.Hour)
		c.change(0, succeed)
		c.does("", "requeue 1")
	}
}

func TestNodesThatShareAJobAreRepairedOneAfterTheOther(t *testing.T) {
	c := newCluster(t, 40, "")
	for i := range 3 {
		c.Nodes[i].Jobs = []uint64{99}
		c.change(i, fail)
	}
	c.pass(2 * time.Minute)
	c.does("", "drain n0", "requeue 99", "reboot n0")
	c.Nodes[1].Jobs, c.Nodes[2].Jobs = nil, nil
	c.change(1, succeed) // the job was the cause
	c.pass(5 * time.Minute)
	c.does("", "drain n2", "reboot n2")
}

func TestOutagePausesRepairsUntilItIsOver(t *testing.T) {
	for _, size := range []int{2, 3, 6, 12, 40} {
		c := newCluster(t, size, "")
		for range 2 {
			for i := range size {
				c.change(i, fail)
				c.pass(time.Minute / time.Duration(size))
			}
			c.pass(20 * time.Minute)
			c.does("many nodes fail the check fs together")
			for i := range size {
				c.change(i, succeed)
				c.pass(time.Minute / time.Duration(size))
			}
			c.does("")
		}
		for i := range size {
			c.change(i, fail)
		}
		for i := 1; i < size; i++ {
			c.change(i, succeed)
		}
		c.pass(5 * time.Minute)
		c.does("", "drain n0", "requeue 1", "reboot n0")
	}
}

func TestOutageShowsBeyondTheDrainLimitAndInOnePartition(t *testing.T) {
	c := newCluster(t, 100, "")
	for i := range 4 {
		c.Nodes[i].Partitions, c.Nodes[i].Failing = []string{"gpu"}, []string{"fs"}
	}
	c.change(0, fail)
	c.pass(10 * time.Minute)
	c.does("many nodes fail the check fs together")
}

func TestRepairInAnOutageDoesNotCount(t *testing.T) {
	c := rebootingNode(t, "")
	c.change(1, fail)
	c.change(0, boot)
	c.pass(time.Hour)
	c.does("many nodes fail")
	c.change(1, succeed)
	c.change(0, succeed)
	c.does("", "resume n0")
	c.change(0, fail)
	c.pass(80 * time.Second)
	c.does("", "drain n0", "reboot n0")
}

func TestRepairsAreLimited(t *testing.T) {
	c := newCluster(t, 4, `{"outage_nodes": 0, "max_repairs": 1, "settle_seconds": 0}`)
	c.change(0, fail)
	c.change(1, fail)
	c.pass(time.Minute)
	c.does("", "drain n0", "requeue 1", "reboot n0")
	c.change(0, boot)
	c.change(0, succeed)
	c.pass(2 * time.Second)
	c.does("", "resume n0", "drain n1", "requeue 2", "reboot n1")
}

func TestJobsStayIfTheDrainIsRefusedOrTheCheckPassesAgain(t *testing.T) {
	c := newCluster(t, 4, "")
	c.full = true
	c.change(0, fail)
	c.pass(2 * time.Minute)
	c.does("", "drain n0")
	c.full, c.Nodes[0].Failing = false, nil
	c.pass(10 * time.Minute)
	c.does("")
}

func TestRebootNeedsANewAgent(t *testing.T) {
	for reason, edit := range map[string]func(*abi.NodeInfo){
		"undefined command reboot": func(n *abi.NodeInfo) { n.Power, n.Reason = "", "reboot failed: undefined command reboot" },
		"its reboot was cancelled": func(n *abi.NodeInfo) { n.Power = "" },
	} {
		c := rebootingNode(t, "")
		c.change(0, edit)
		c.change(0, succeed)
		c.pass(time.Hour)
		c.done = slices.DeleteFunc(c.done, func(action string) bool { return action == "drain n0" })
		c.does(reason)
	}
}

func TestOperatorAndPowerEndARepair(t *testing.T) {
	c := rebootingNode(t, "")
	c.change(0, func(n *abi.NodeInfo) { n.DrainedBy, n.Power, n.Reason = "", "", "" })
	c.pass(3 * time.Minute)
	c.change(0, succeed)
	c.does("")

	c = rebootingNode(t, "")
	c.change(0, func(n *abi.NodeInfo) { n.Power, n.PowerRequest = "", abi.PowerDown })
	c.does("")
	c.change(0, func(n *abi.NodeInfo) { succeed(n); n.Power, n.PowerRequest, n.Cloud = abi.PoweredDown, "", true })
	c.does("", "resume n0")
}

func TestFailedTestKeepsANodeOutUnlessAnOutageFollows(t *testing.T) {
	c := rebootingNode(t, `{"test_command": "burn"}`)
	c.change(0, boot)
	c.change(0, succeed)
	c.apply(c.Send(abi.Event{Kind: abi.EventResult, Tag: "test", Nodes: []string{"n0"}, Reason: "exit status 1"}))
	c.pass(time.Second)
	c.does("failed its test", "run n0", "drain n0")
	for _, edit := range []func(*abi.NodeInfo){fail, succeed} {
		for i := range 4 {
			c.change(3-i, edit)
		}
	}
	c.does("", "drain n0", "run n0")
}

func TestRepairsOfVersion010Continue(t *testing.T) {
	c := newCluster(t, 4, "")
	for i, reason := range []string{"being repaired: x", "being repaired: x", "reboot failed: no command", "5 jobs failed in a row"} {
		c.Nodes[i].DrainedBy, c.Nodes[i].Reason = self, reason
	}
	c.Nodes[0].Power = abi.Rebooting
	for node, phase := range map[string]int{"n0": rebooting, "n1": checking, "n2": checking} {
		c.Data.Set("node/"+node, fmt.Appendf(nil, "%d %d 1 %d ", phase, c.Now, c.Now))
	}
	c.Data.Set("failed/n1", []byte("1 2"))
	c.apply(c.Timer())
	c.change(0, boot)
	c.does("n2 (reboot failed: no command). Also, nodes are kept out until an operator resumes them: n3", "resume n1", "resume n0")
	if got := strings.Fields(string(c.Data.Get("node/n0"))); len(got) != 4 || got[2] != "1" || c.Data.Get("failed/n1") != nil {
		t.Errorf("the state of n0 is %q, want four numbers with one reboot, and no old counts", got)
	}
}

// end reports the next job of a user. Array 0 is none.
func (c *cluster) end(uid uint32, array uint64, name string, node int, fails bool) {
	c.lastJob++
	job := &abi.JobInfo{
		ID: 1000 + c.lastJob, UID: uid, Name: name, ArrayID: array, ArrayIndex: uint32(c.lastJob), State: "COMPLETED", Start: c.Now,
		Nodes: []string{c.Nodes[node].Name},
	}
	if fails {
		job.State = "FAILED"
	}
	c.apply(c.Send(abi.Event{Kind: abi.EventEnded, Job: job}))
}

func TestUsersErrorsDrainNoNode(t *testing.T) {
	for seed := range uint64(40) {
		rng, size := rand.New(rand.NewPCG(seed, 0)), 2+int(seed%7)
		c, rate := newCluster(t, size, ""), []float64{1, 0.9, 0.5, 0.2}[seed%4]
		for range 200 {
			user := rng.Uint32N(3)
			c.end(user, uint64(user), "job.sh", rng.IntN(size), rng.Float64() < rate)
		}
		if len(c.done) > 0 {
			t.Errorf("seed %d: %q", seed, c.done)
		}
	}
	c := newCluster(t, 4, "")
	for i := range uint32(40) { // typos on one node; other commands, and then corrected scripts, succeed on another
		c.end(i%2, 0, "wrap", 0, true)
		c.end(i%2, 0, "wrap", 1, false)
		c.end(i%2, 0, "job.sh", 0, true)
	}
	c.end(0, 0, "job.sh", 1, false)
	c.end(1, 0, "job.sh", 1, false)
	c.does("")
}

// Every component ends with its leader's result, which says nothing about its own node.
func TestFailedComponentsAreNoEvidence(t *testing.T) {
	c := newCluster(t, 4, "")
	for i := range 40 {
		job := &abi.JobInfo{ID: uint64(1000 + i), UID: uint32(i / 4 % 2), Name: "job.sh", State: "COMPLETED", Start: c.Now}
		job.Nodes = []string{c.Nodes[i%4].Name}
		if i%4 == 2 {
			job.State, job.HetLeader = "FAILED", job.ID-1
		}
		c.apply(c.Send(abi.Event{Kind: abi.EventEnded, Job: job}))
	}
	c.does("")
}

func TestNodeThatFailsGoodJobsIsKeptOut(t *testing.T) {
	for _, array := range []uint64{0, 7} {
		c := newCluster(t, 4, "")
		for i := 0; len(c.done) == 0 && i < 40; i++ {
			c.end(uint32(i/4%2), array, "job.sh", i%4, i%4 == 2)
		}
		c.pass(time.Second)
		c.does("n2 (5 jobs failed in a row, while similar jobs succeeded", "drain n2")
		c.end(0, array, "job.sh", 2, false)
		c.pass(time.Second)
		c.does("", "resume n2")
		c.Advance(25 * time.Hour)
		if keys := c.Data.Keys(""); len(keys) > 0 {
			t.Errorf("the state keeps %q", keys)
		}
	}
}
