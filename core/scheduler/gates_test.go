package scheduler_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

type gateList []scheduler.Gate

func (l gateList) TakeGates() ([]scheduler.Gate, func()) { return l, func() {} }

func newGate(name string, judge func(*abi.GateRequest, *abi.GateAnswer), inputs ...string) scheduler.Gate {
	return scheduler.Gate{Name: name, Inputs: inputs, Call: func(_ context.Context, r *abi.GateRequest) (a abi.GateAnswer, _ error) {
		judge(r, &a)
		return a, nil
	}}
}

func deferUser(user string) func(*abi.GateRequest, *abi.GateAnswer) {
	return func(r *abi.GateRequest, a *abi.GateAnswer) {
		for _, job := range r.Jobs {
			if job.User == user {
				a.Defer(job.ID, "not "+user)
			}
		}
	}
}

func (c *cluster) gated(window int, gates ...scheduler.Gate) *scheduler.Scheduler {
	return c.scheduler(scheduler.Config{MaxJobs: window, Gates: gateList(gates)}, newPolicy("easy@1", easy), newPolicy("fallback@1", easy))
}

func (c *cluster) cycles(s *scheduler.Scheduler, n int) {
	c.t.Helper()
	for range n {
		if _, err := s.Cycle(c.t.Context()); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestGatesStackInFrontOfThePolicyAndTheFallback(t *testing.T) {
	broken := func(*abi.Picture) (*abi.Plan, error) { return nil, errors.New("broken") }
	for name, answer := range map[string]func(*abi.Picture) (*abi.Plan, error){"policy": easy, "fallback": broken} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, size(4, 0), size(4, 0))
			deferred, wide, small := c.submit(1, otherUser), c.submit(1, onNodes(2)), c.submit(1)
			var first, second string
			filter := newGate("second", func(r *abi.GateRequest, a *abi.GateAnswer) {
				first, second = r.Nodes[0].Name, r.Nodes[1].Name
				for _, job := range r.Jobs {
					if job.User == "bob" {
						t.Error("the second gate sees a job that the first has deferred")
					}
					a.Exclude([]string{first, "unknown"}, "too hot", job.ID)
				}
			}, abi.InputNodes)
			config := scheduler.Config{Gates: gateList{newGate("first", deferUser("bob")), filter}}
			c.cycles(c.scheduler(config, newPolicy("own@1", answer), newPolicy("fallback@1", easy)), 2)
			c.waitsFor(deferred, core.ReasonPolicy, "first: not bob")
			c.waitsFor(wide, core.ReasonPolicy, "second: too hot")
			c.onNodes(small, second)
		})
	}
}

func TestFailedGateAppliesItsOnFailure(t *testing.T) {
	for deny, want := range map[bool]core.JobState{true: core.JobPending, false: core.JobRunning} {
		c := newCluster(t, size(4, 0))
		id := c.submit(1)
		fail := func(context.Context, *abi.GateRequest) (abi.GateAnswer, error) {
			return abi.GateAnswer{}, errors.New("trap")
		}
		c.cycles(c.gated(0, scheduler.Gate{Name: "g", Deny: deny, Call: fail}), 1)
		c.wants(id, want)
	}
}

func TestDeferredJobsDoNotHideOthersAndReturn(t *testing.T) {
	c := newCluster(t, size(4, 0))
	var deferred []core.JobID
	for range 40 {
		deferred = append(deferred, c.submit(1))
	}
	passing := c.submit(1)
	for range 40 {
		deferred = append(deferred, c.submit(1))
	}
	open := map[core.JobID]bool{passing: true}
	s := c.gated(4, newGate("g", func(r *abi.GateRequest, a *abi.GateAnswer) {
		for _, job := range r.Jobs {
			if !open[core.JobID(job.ID)] {
				a.Defer(job.ID, "closed")
			}
		}
	}))
	c.cycles(s, 25)
	c.wants(passing, core.JobRunning)
	for _, id := range deferred {
		c.waitsFor(id, core.ReasonPolicy, "g: closed")
	}
	open[deferred[70]] = true
	for range 22 {
		c.pass(5 * time.Second)
		c.cycles(s, 1)
	}
	c.wants(deferred[70], core.JobRunning)
}

func TestGateIsAskedOnlyForNewVerdicts(t *testing.T) {
	c := newCluster(t, size(4, 0))
	asked := 0
	s := c.gated(0, newGate("g", func(r *abi.GateRequest, a *abi.GateAnswer) {
		asked += len(r.Jobs)
		deferUser("ada")(r, a)
	}))
	for range 3 {
		c.submit(1)
		c.cycles(s, 2)
	}
	if asked != 3 {
		t.Errorf("%d verdicts for 3 jobs", asked)
	}
	c.pass(5 * time.Second)
	if c.cycles(s, 1); asked != 6 {
		t.Errorf("%d verdicts after the first 3 have expired", asked)
	}
}

func TestGateLimitsAnArrayAlsoOnSharedCPUs(t *testing.T) {
	c := newCluster(t, size(2, 1000))
	c.allowSharing(core.Oversubscribe{Jobs: 4, Force: true})
	id := c.submit(1, array("0-9"), inPartition("main"))
	c.cycles(c.gated(0, newGate("three", func(r *abi.GateRequest, a *abi.GateAnswer) {
		a.DeferAfter(r.Jobs[0].ID, 3-uint32(len(r.Running)), "three at most")
	}, abi.InputRunning)), 4)
	if running := c.store.View().Counts().Of(core.JobRunning); running != 3 {
		t.Errorf("%d elements run", running)
	}
	c.waitsFor(id, core.ReasonPolicy, "three: three at most")
}

func TestGateKeepsStateThatAnotherReads(t *testing.T) {
	c := newCluster(t, size(4, 0))
	id := c.submit(1)
	writer := newGate("writer", func(r *abi.GateRequest, _ *abi.GateAnswer) { r.Data.Set("open", []byte("yes")) }, abi.InputState)
	reader := newGate("reader", func(r *abi.GateRequest, a *abi.GateAnswer) {
		if string(r.Data.StateOf("writer").Get("open")) != "yes" {
			a.Defer(r.Jobs[0].ID, "closed")
		}
	}, "state:writer")
	s := c.gated(0, writer, reader)
	c.cycles(s, 1)
	c.wants(id, core.JobPending)
	c.cycles(s, 1)
	c.wants(id, core.JobRunning)
}

func TestShadowGateOnlyReports(t *testing.T) {
	c := newCluster(t, size(1, 0))
	first := c.submit(1)
	c.submit(1)
	var findings []core.ShadowFinding
	shadow := newGate("g", func(r *abi.GateRequest, a *abi.GateAnswer) {
		r.Data.Set("key", []byte("value"))
		deferUser("ada")(r, a)
	}, abi.InputState)
	shadow.Shadow = func(f core.ShadowFinding) { findings = append(findings, f) }
	c.cycles(c.gated(0, shadow), 3)
	c.wants(first, core.JobRunning)
	if len(findings) != 2 || findings[0] != (core.ShadowFinding{Outcome: "defer", Subject: "job " + first.String(), Reason: "g: not ada"}) {
		t.Errorf("findings %+v", findings)
	}
	if c.store.View().PluginState("g").Size != 0 {
		t.Error("a shadow gate's write was committed")
	}
}
