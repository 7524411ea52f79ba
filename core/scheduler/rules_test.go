package scheduler_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func ruleGate(name string, rule sdk.Rule) scheduler.Gate {
	gate := rule.Gate()
	return newGate(name, gate.Judge, gate.Inputs...)
}

func scoreBy(score func(*sdk.Job) float64) scheduler.Gate {
	return ruleGate("rule", sdk.Rule{Score: func(job *sdk.Job, _ *sdk.Cluster) float64 { return score(job) }})
}

func shortFirst(job *sdk.Job) float64 { return -float64(job.TimeSeconds) }

// nativePolicy runs a policy as one that is built with this SDK.
func nativePolicy(p sdk.Policy) *reader {
	return &reader{newPolicy("site@1", func(input *abi.Picture) (*abi.Plan, error) { return p.Run(input), nil }), p.AllInputs()}
}

// releasedPolicy runs a policy as one of ABI 1.5 that declares no kinds of job.
func releasedPolicy(p sdk.Policy) *reader {
	return &reader{newPolicy("released@1", func(input *abi.Picture) (*abi.Plan, error) {
		shown := *input.Select(p.Inputs)
		shown.Jobs.Override, shown.Jobs.Preference = nil, nil
		plan := p.Run(&shown)
		plan.Ordered, plan.Order = false, nil
		return plan, nil
	}), p.Inputs}
}

func (c *cluster) ruled(policy scheduler.Policy, gates ...scheduler.Gate) *scheduler.Scheduler {
	fallback := nativePolicy(sdk.Policy{})
	fallback.name = "fallback@1"
	return c.scheduler(scheduler.Config{Gates: gateList(gates)}, policy, fallback)
}

// shownOrder returns the pending jobs as a listing has them.
func (c *cluster) shownOrder(s *scheduler.Scheduler) (ids []core.JobID) {
	view := c.store.View()
	priorities := view.Priorities(c.clock()).With(s.Site())
	for job := range view.Pending() {
		ids = append(ids, job.ID)
	}
	slices.SortStableFunc(ids, func(a, b core.JobID) int { return cmp.Compare(priorities.Of(view.Job(b)), priorities.Of(view.Job(a))) })
	return ids
}

// wantOrder checks the listing, the explanations and the forecast of jobs that each need the cluster's only node, and then
// the order in which they start.
func (c *cluster) wantOrder(s *scheduler.Scheduler, running core.JobID, want ...core.JobID) {
	c.t.Helper()
	c.cycles(s, 2)
	if got := c.shownOrder(s); !slices.Equal(got, want) {
		c.t.Errorf("the listing has %v, want %v", got, want)
	}
	var last time.Time
	for i, id := range want {
		e := s.Explain(c.job(id))
		if int(e.Ahead) != i || !e.Expected.At.After(last) || e.UnknownOrder != "" {
			c.t.Errorf("job %d is number %d, but has %d ahead and is expected at %v, after one at %v", id, i+1, e.Ahead, e.Expected.At, last)
		}
		last = e.Expected.At
	}
	for _, id := range want {
		c.end(running)
		c.cycles(s, 1)
		c.wants(id, core.JobRunning)
		running = id
	}
}

func (c *cluster) setPriority(id core.JobID, priority uint32) {
	c.must(core.UpdateJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, Changes: core.JobChanges{Priority: &priority}, By: "root"})
}

func shortFirstOrders() map[string]func(*cluster) *scheduler.Scheduler {
	byRule := func(score func(*sdk.Job) float64) func(*cluster) *scheduler.Scheduler {
		return func(c *cluster) *scheduler.Scheduler { return c.ruled(nativePolicy(sdk.Policy{}), scoreBy(score)) }
	}
	return map[string]func(*cluster) *scheduler.Scheduler{
		"negative scores": byRule(shortFirst),
		"tiny scores":     byRule(func(job *sdk.Job) float64 { return 1e-3 / float64(job.TimeSeconds) }),
		"huge scores":     byRule(func(job *sdk.Job) float64 { return 1e18 / float64(job.TimeSeconds) }),
		"a rule and a released policy": func(c *cluster) *scheduler.Scheduler {
			return c.ruled(releasedPolicy(sdk.Policy{}), scoreBy(shortFirst))
		},
		"a policy": func(c *cluster) *scheduler.Scheduler {
			return c.ruled(nativePolicy(sdk.Policy{Priority: func(c *sdk.Cycle, job uint32) int64 { return -int64(c.Jobs.Limit[job]) }}))
		},
	}
}

func TestUsersSeeTheOrderThatDecides(t *testing.T) {
	for name, begin := range shortFirstOrders() {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, size(1, 0))
			running := c.occupy("n1", 1)
			long, short, middle := c.submit(1, lasts(10*time.Hour)), c.submit(1, lasts(time.Minute)), c.submit(1)
			c.wantOrder(begin(c), running, short, middle, long)
		})
	}
}

func TestOperatorOverridesTheSitesOrder(t *testing.T) {
	for name, begin := range shortFirstOrders() {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, size(1, 0))
			s, running := begin(c), c.occupy("n1", 1)
			long, short, middle := c.submit(1, lasts(10*time.Hour)), c.submit(1, lasts(time.Minute)), c.submit(1)
			c.cycles(s, 1)
			c.setPriority(long, 1<<31)
			c.setPriority(short, 1)
			c.wantOrder(s, running, long, middle, short)
		})
	}
}

func TestWholeScoresAreTheSitesShare(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.occupy("n1", 1)
	id := c.submit(1, nice(7))
	s := c.ruled(nativePolicy(sdk.Policy{}), scoreBy(func(job *sdk.Job) float64 { return job.Priority + 500 }))
	c.cycles(s, 1)
	if e := s.Explain(c.job(id)); e.Priority != core.BasePriority+493 || e.Site != 500 || e.Score != 493 {
		t.Errorf("priority %d, site %d, score %v", e.Priority, e.Site, e.Score)
	}
}

func TestScoresFollowTheTimeWaitedAndAnUpdate(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.occupy("n1", 1, lasts(100*time.Hour))
	old := c.submit(1, lasts(10*time.Hour))
	c.pass(time.Hour)
	young := c.submit(1)
	s := c.ruled(nativePolicy(sdk.Policy{}), scoreBy(func(job *sdk.Job) float64 { return float64(job.WaitedSeconds) / float64(job.TimeSeconds) }))
	first := func(want core.JobID) {
		t.Helper()
		c.cycles(s, 1)
		if got := c.shownOrder(s); got[0] != want {
			t.Errorf("the order is %v, want %d first", got, want)
		}
	}
	first(old)
	c.pass(time.Hour)
	first(young)
	c.must(core.UpdateJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: old}}}, Changes: core.JobChanges{TimeLimit: new(time.Minute)}, By: "root"})
	first(old)
}

func TestBestScoreStartsFromOutsideTheWindow(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.submitMany(50, func(int, *core.JobSpec) {})
	best := c.submit(1, lasts(time.Second))
	c.cycles(c.gated(4, scoreBy(shortFirst)), 1)
	c.wants(best, core.JobRunning)
}

func TestLongQueueIsRescoredBesideTheCycles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(1, 0))
		c.occupy("n1", 1, lasts(100*time.Hour))
		c.submitMany(abi.ScoringBatch+1, func(int, *core.JobSpec) {})
		last := c.store.View().NextJob() - 1
		late := scoreBy(func(job *sdk.Job) float64 { return float64(min(job.WaitedSeconds/60, 1) * job.ID) })
		s, stop := run(t, c, scheduler.Config{Gates: gateList{late}}, nativePolicy(sdk.Policy{}), nativePolicy(sdk.Policy{}))
		synctest.Wait()
		if got := c.shownOrder(s)[0]; got == last {
			t.Errorf("job %d is first at once", got)
		}
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if got := c.shownOrder(s)[0]; got != last {
			t.Errorf("job %d is first, want %d", got, last)
		}
		stop()
		if s.Site() != nil {
			t.Error("a follower keeps the scores")
		}
	})
}

func TestSecondRuleSeesTheScoreOfTheFirst(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.occupy("n1", 1)
	id, second := c.submit(1), scoreBy(func(job *sdk.Job) float64 { return 2 * job.Priority })
	second.Name = "second"
	s := c.ruled(nativePolicy(sdk.Policy{}), scoreBy(func(*sdk.Job) float64 { return 21 }), second)
	c.cycles(s, 1)
	same(t, "the score", s.Explain(c.job(id)).Score, 42)
}

func TestRuleThatFailsToScoreAppliesItsOnFailure(t *testing.T) {
	for deny, want := range map[bool]core.JobState{true: core.JobPending, false: core.JobRunning} {
		c, gate := newCluster(t, size(4, 0)), scoreBy(shortFirst)
		id := c.submit(1)
		gate.Deny, gate.Call = deny, func(context.Context, *abi.GateRequest) (abi.GateAnswer, error) {
			return abi.GateAnswer{}, errors.New("trap")
		}
		c.cycles(c.gated(0, gate), 1)
		c.wants(id, want)
	}
}

func TestRuleSeesTheWholeRequest(t *testing.T) {
	c := newCluster(t, size(4, 1000), size(4, 1000))
	deadline := start.Add(48 * time.Hour)
	c.submit(1, tasks(6, 0), nice(3), terms(core.Terms{MinTime: time.Minute, End: deadline}))
	c.pass(time.Minute)
	var seen []sdk.Job
	c.cycles(c.ruled(nativePolicy(sdk.Policy{}), ruleGate("rule", sdk.Rule{
		Inputs: []string{abi.InputRequests},
		Score:  func(job *sdk.Job, _ *sdk.Cluster) float64 { seen = append(seen, *job); return 0 },
		Defer:  func(job *sdk.Job, _ *sdk.Cluster) string { seen = append(seen, *job); return "no" },
	})), 1)
	same(t, "calls", len(seen), 2)
	for _, job := range seen {
		wantValues(t, fmt.Sprint("2 3600 60 3 -3 ", deadline.UnixMilli()),
			job.NodeCount, job.TimeSeconds, job.WaitedSeconds, job.Factors.Nice, job.Priority, job.Request.Deadline)
	}
}

func TestRulePrefersNodesUnderAnyPlacement(t *testing.T) {
	last := ruleGate("rule", sdk.Rule{Prefer: func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) float64 { return float64(node.Name[1]) }})
	for name, policy := range map[string]sdk.Policy{
		"best fit": {},
		"score":    {Score: func(_ *sdk.Cycle, _, node uint32) int64 { return -int64(node) }},
	} {
		t.Run(name, func(t *testing.T) {
			c := newHetCluster(t, 4, func(*core.ClusterSpec) {})
			s := c.ruled(nativePolicy(policy), last)
			for want, submit := range map[string]func() core.JobID{
				"[n4]":    func() core.JobID { return c.submit(1) },
				"[n3 n4]": func() core.JobID { return c.submit(1, tasks(7, 0)) },
			} {
				id := submit()
				c.runCycles(s)
				same(t, "nodes", fmt.Sprint(c.nodesOf(id)), want)
				c.end(id)
			}
			leader := c.submitHet(onNodes(1), onNodes(1))
			c.runCycles(s)
			c.wantNodes("[[n4]]", leader)
			other := c.submit(4)
			c.runCycles(s)
			c.wantNodes("[[n2]]", other)
		})
	}
}

func TestShadowRuleReportsHowJobsWouldMove(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.occupy("n1", 1)
	long, short := c.submit(1), c.submit(1, lasts(time.Minute))
	var findings []string
	shadow := scoreBy(shortFirst)
	shadow.Shadow = func(f core.ShadowFinding) { findings = append(findings, f.Outcome+": "+f.Subject+": "+f.Reason) }
	s := c.gated(0, shadow)
	for range 2 {
		c.cycles(s, 1)
		c.pass(time.Minute)
	}
	same(t, "findings", findings, []string{
		"later: job 2: position 2 instead of 1, with the score -3600", "earlier: job 3: position 1 instead of 2, with the score -60",
	})
	same(t, "the order", c.shownOrder(s), []core.JobID{long, short})
}

func TestReleasedPolicyWithItsOwnOrderIsNamed(t *testing.T) {
	c := newCluster(t, size(1, 0))
	c.occupy("n1", 1)
	long := c.submit(1)
	c.submit(1, lasts(time.Minute))
	s := c.ruled(releasedPolicy(sdk.Policy{Priority: func(c *sdk.Cycle, job uint32) int64 { return -int64(c.Jobs.Limit[job]) }}))
	c.cycles(s, 1)
	if e := s.Explain(c.job(long)); e.UnknownOrder != "released@1" || s.UnknownOrder() != "released@1" || !e.Expected.At.IsZero() {
		t.Errorf("got %+v", e)
	}
}
