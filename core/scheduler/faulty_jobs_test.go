package scheduler_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
)

// pickyPolicy fails for the inputs that dislikes reports. Like a plugin, it has a deadline and a circuit breaker.
type pickyPolicy struct {
	inputs   []string
	dislikes func(*abi.Picture) bool
	fail     failure
	faults   int
}

// failure is a way in which a policy fails.
type failure func(context.Context, *abi.Picture) (*abi.Plan, error)

const pickyDeadline = 5 * time.Second

var failures = map[string]failure{
	"panic":        trap,
	"invalid plan": func(_ context.Context, p *abi.Picture) (*abi.Plan, error) { return lieWhen(p, true) },
	"endless loop": func(ctx context.Context, _ *abi.Picture) (*abi.Plan, error) {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pickyDeadline):
			return nil, errors.New("timed out after 5s")
		}
	},
}

func trap(context.Context, *abi.Picture) (*abi.Plan, error) { return nil, errors.New("trap") }

// newPicky fails for a pending, running or finished job named odd.
func newPicky(fail failure, inputs ...string) *pickyPolicy {
	dislikes := func(p *abi.Picture) bool {
		names := slices.Concat(p.Jobs.Name, p.Running.Name, p.Finished.Name)
		return slices.ContainsFunc(names, func(name uint32) bool { return p.String(name) == "odd" })
	}
	return &pickyPolicy{inputs: append(inputs, abi.InputJobs), dislikes: dislikes, fail: fail}
}

func (p *pickyPolicy) Name() string         { return "site@1+da00fbb8" }
func (p *pickyPolicy) Inputs() []string     { return p.inputs }
func (p *pickyPolicy) WaitsOnFailure() bool { return true }
func (p *pickyPolicy) Open() bool           { return p.faults >= 3 }
func (p *pickyPolicy) Strike(string, error) { p.faults++ }
func (p *pickyPolicy) Reset()               { p.faults = 0 }

func (p *pickyPolicy) Probe(ctx context.Context, input *abi.Picture) (*abi.Plan, error) {
	if p.dislikes(input) {
		return p.fail(ctx, input)
	}
	return easy(input)
}

func (p *pickyPolicy) Cycle(ctx context.Context, input *abi.Picture) (*abi.Plan, error) {
	plan, err := p.Probe(ctx, input)
	if err != nil {
		p.faults++
	}
	return plan, err
}

// leaderWith returns the scheduler of a new leader. Partition p1 has its own policy, unless that is nil.
func (c *cluster) leaderWith(policy, own scheduler.Policy) *scheduler.Scheduler {
	policies, fallback := newSeat(policy), newComponentPolicy("fallback@1", backfill.ModeEASY)
	policies.own = map[string]scheduler.Policy{"p1": own}
	return scheduler.New(scheduler.Config{}, c.store.View, c, policies, fallback, c.clock, hclog.NewNullLogger())
}

func ofUser(name string) func(*core.JobSpec) { return func(s *core.JobSpec) { s.User = name } }

func inMain(s *core.JobSpec) { s.Partition = "main" }

func (c *cluster) submitOdd(edits ...func(*core.JobSpec)) core.JobID {
	return c.submit(1, append([]func(*core.JobSpec){inMain, named("odd")}, edits...)...)
}

// wantFaulty checks that a job's reason names the policy, as every controller's status reads it.
func (c *cluster) wantFaulty(id core.JobID) {
	c.t.Helper()
	if !strings.HasPrefix(c.job(id).Message, "site@1+da00fbb8: the policy fails for this job: ") {
		c.t.Errorf("job %d is %v for %q", id, c.job(id).State, c.job(id).Message)
	}
}

// faultyQueues submit jobs, and return the faulty ones.
var faultyQueues = map[string]func(*cluster) []core.JobID{
	"alone": func(c *cluster) []core.JobID { return []core.JobID{c.submitOdd()} },
	"array": func(c *cluster) []core.JobID { return []core.JobID{c.submitOdd(array("1-9"))} },
	"heterogeneous job": func(c *cluster) []core.JobID {
		return []core.JobID{c.submitHet(named("even"), named("odd")) + 1}
	},
	"three users": func(c *cluster) []core.JobID {
		return []core.JobID{c.submitOdd(), c.submitOdd(), c.submitOdd(ofUser("bob")), c.submitOdd(ofUser("cy"))}
	},
	"in a long queue": func(c *cluster) []core.JobID {
		odd := c.submitOdd()
		for i := range 40 {
			c.submit(4, inMain, onNodes(3), ofUser(fmt.Sprint("u", i%20)), nice(1000))
		}
		return []core.JobID{odd}
	},
}

func TestFaultyJobsDoNotSwitchAPolicyOff(t *testing.T) {
	for queue, submit := range faultyQueues {
		for way, fail := range failures {
			for _, inputs := range [][]string{nil, {abi.InputComponents}} {
				t.Run(fmt.Sprint(queue, "/", way, "/", inputs), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { testFaultyJobs(t, submit, newPicky(fail, inputs...)) })
				})
			}
		}
	}
}

func testFaultyJobs(t *testing.T, submit func(*cluster) []core.JobID, policy *pickyPolicy) {
	c := newHetCluster(t, 3, func(*core.ClusterSpec) {})
	c.occupy("n1", 4, inMain)
	faulty, s := submit(c), c.leaderWith(policy, nil)
	for range 10 { // with two retries
		began := time.Now()
		c.cycles(s, 1)
		if took := time.Since(began); took > 4*pickyDeadline {
			t.Errorf("a cycle takes %v", took)
		}
		for _, id := range faulty {
			c.wantFaulty(id)
		}
		c.now = c.now.Add(12 * time.Second)
	}
	for _, s := range []*scheduler.Scheduler{s, c.leaderWith(policy, nil)} {
		plain := c.submit(1, inMain, ofUser("eve"))
		c.cycles(s, 1)
		if by := c.job(plain).PlacedBy().Policy; by != policy.Name() || policy.faults > 0 {
			t.Errorf("another job is placed by %q, after %d faults", by, policy.faults)
		}
	}
}

func TestFaultyJobDoesNotSwitchAPartitionsPolicyOff(t *testing.T) {
	c, own := newHetCluster(t, 2, func(*core.ClusterSpec) {}), newPicky(trap)
	inP1 := func(s *core.JobSpec) { s.Partition = "p1" }
	odd, s := c.submitOdd(inP1), c.leaderWith(newPolicy("main@1", easy), own)
	c.cycles(s, 4)
	plain := c.submit(1, inP1)
	c.cycles(s, 1)
	c.wantFaulty(odd)
	c.wants(plain, core.JobRunning)
}

func TestStartedJobDoesNotSwitchAPolicyOff(t *testing.T) {
	c, policy := newHetCluster(t, 2, func(*core.ClusterSpec) {}), newPicky(trap, abi.InputRunning, abi.InputFinished)
	running, finished := c.occupy("n1", 1, inMain, named("odd")), c.occupy("n1", 1, inMain, named("odd"))
	c.end(finished)
	s := c.leaderWith(policy, nil)
	for i := range 5 {
		if i == 3 {
			c.end(running)
		}
		plain := c.submit(1, inMain)
		c.cycles(s, 2)
		c.wants(plain, core.JobRunning)
	}
}

func TestBrokenPolicyOpensItsCircuitBreaker(t *testing.T) {
	for name, test := range map[string]struct {
		users    int
		dislikes func(*abi.Picture) bool
	}{
		"always":                     {1, func(*abi.Picture) bool { return true }},
		"for any job":                {1, func(p *abi.Picture) bool { return p.Jobs.Len() > 0 }},
		"for the jobs of four users": {4, newPicky(trap).dislikes},
	} {
		c, policy := newHetCluster(t, 1, func(*core.ClusterSpec) {}), &pickyPolicy{dislikes: test.dislikes, fail: trap}
		policy.inputs = []string{abi.InputJobs}
		s := c.leaderWith(policy, nil)
		for i := range test.users {
			c.submitOdd(ofUser(fmt.Sprint("u", i)))
			c.cycles(s, 3)
		}
		if !policy.Open() {
			t.Errorf("a policy that fails %s has %d faults", name, policy.faults)
		}
	}
}

func TestJobThatFailsAPolicyIsTriedAtDoublingIntervals(t *testing.T) {
	c := newHetCluster(t, 1, func(*core.ClusterSpec) {})
	odd, s := c.submitOdd(), c.leaderWith(newPicky(trap), nil)
	fallsBackAfter := func(seconds time.Duration) bool {
		c.now = c.now.Add(seconds * time.Second)
		out, _ := s.Cycle(t.Context())
		return out.FellBack
	}
	fallsBackAfter(0)
	for _, seconds := range []time.Duration{30, 60, 120, 240, 480, 600, 600} {
		if fallsBackAfter(seconds-1) || !fallsBackAfter(1) {
			t.Fatalf("the job is not tried after %d s", seconds)
		}
	}
	c.must(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: odd}}}, By: "root"})
	c.must(core.Forget{EndedBefore: c.clock().Add(time.Second), HistoryIndex: c.store.View().Index()})
	if fallsBackAfter(600) {
		t.Error("the policy fails without the job")
	}
}

func TestFaultyJobDoesNotPreventAnActivation(t *testing.T) {
	c, policy := newHetCluster(t, 1, func(*core.ClusterSpec) {}), newPicky(trap)
	c.submitOdd()
	s := c.leaderWith(newPolicy("old@1", easy), nil)
	if warnings, err := s.Rehearse(t.Context(), policy); err != nil || !strings.Contains(fmt.Sprint(warnings), "first job 1): trap") {
		t.Errorf("got %q, %v", warnings, err)
	}
	policy.dislikes = func(p *abi.Picture) bool { return p.Jobs.Len() > 0 }
	if _, err := s.Rehearse(t.Context(), policy); err == nil {
		t.Error("a policy that fails for any job passes")
	}
}
