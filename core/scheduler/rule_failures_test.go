package scheduler_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func named(name string) func(*core.JobSpec) { return func(s *core.JobSpec) { s.Name = name } }

// deferByName defers the jobs named "later".
func deferByName(job *sdk.Job, _ *sdk.Cluster) string {
	if job.Name == "later" {
		return "not yet"
	}
	return ""
}

// trapping makes a rule fail each call for which traps is true.
func trapping(g scheduler.Gate, traps func(*abi.GateRequest) bool) scheduler.Gate {
	call := g.Call
	g.Call = func(ctx context.Context, r *abi.GateRequest) (abi.GateAnswer, error) {
		if traps(r) {
			return abi.GateAnswer{}, errors.New("trap")
		}
		return call(ctx, r)
	}
	return g
}

func hasOddJob(r *abi.GateRequest) bool {
	return slices.ContainsFunc(r.Jobs, func(j abi.GateJob) bool { return j.Name == "odd" })
}

func TestErrorConcernsOneJobAndOneFunction(t *testing.T) {
	for _, deny := range []bool{false, true} {
		for _, function := range []string{abi.FunctionScore, abi.FunctionPrefer, abi.FunctionDefer, abi.FunctionExclude} {
			check := func(name string, job *sdk.Job) {
				if name == function && job.Name == "odd" {
					panic("no such account")
				}
			}
			rule := ruleGate("site", sdk.Rule{
				Score:  func(job *sdk.Job, _ *sdk.Cluster) float64 { check(abi.FunctionScore, job); return 5 },
				Prefer: func(job *sdk.Job, _ *sdk.Node, _ *sdk.Cluster) float64 { check(abi.FunctionPrefer, job); return 0 },
				Defer:  func(job *sdk.Job, c *sdk.Cluster) string { check(abi.FunctionDefer, job); return deferByName(job, c) },
				Exclude: func(job *sdk.Job, node *sdk.Node, _ *sdk.Cluster) string {
					check(abi.FunctionExclude, job)
					return map[string]string{"n1": "private"}[node.Name]
				},
			})
			rule.Deny = deny
			c := newCluster(t, size(1, 0), size(8, 0))
			odd, later, plain := c.submit(1, named("odd")), c.submit(1, named("later")), c.submit(1)
			s := c.ruled(nativePolicy(sdk.Policy{}), rule)
			c.cycles(s, 1)
			c.waitsFor(later, core.ReasonPolicy, "site: not yet")
			c.onNodes(plain, "n2")
			switch decides := function == abi.FunctionDefer || function == abi.FunctionExclude; {
			case decides && deny:
				if got := c.job(odd).Message; !strings.HasPrefix(got, "site: "+function+" fails for this job: rule_failures_test.go:") {
					t.Errorf("after an error in %s, the job waits with %q", function, got)
				}
			case function == abi.FunctionExclude:
				c.onNodes(odd, "n1")
			default:
				c.onNodes(odd, "n2")
			}
			if got := s.RuleFailures(); len(got) != 1 || got[0].Job != odd || got[0].Jobs != 1 || got[0].Function != function {
				t.Errorf("after an error in %s: %+v", function, got)
			}
		}
	}
}

func TestTrapIsNarrowedDownToItsJobs(t *testing.T) {
	for _, inputs := range [][]string{nil, {abi.InputRunning}} {
		c, traps, calls := newCluster(t, size(64, 0)), true, 0
		rule := trapping(ruleGate("site", sdk.Rule{Inputs: inputs, Defer: deferByName}), func(r *abi.GateRequest) bool {
			calls++
			return traps && hasOddJob(r)
		})
		rule.Deny = true
		names := map[core.JobID]string{}
		for i := range 40 {
			name := map[int]string{7: "odd", 31: "odd", 20: "later"}[i]
			names[c.submit(1, named(cmp.Or(name, "plain")))] = name
		}
		s := c.ruled(nativePolicy(sdk.Policy{}), rule)
		c.cycles(s, 1)
		for id, name := range names {
			if name == "" {
				c.wants(id, core.JobRunning)
			} else {
				c.waitsFor(id, core.ReasonPolicy, map[string]string{"odd": "site: the rule fails for this job: trap", "later": "site: not yet"}[name])
			}
		}
		calls, traps, c.now = 0, false, c.now.Add(10*time.Second)
		c.cycles(s, 1)
		if got := s.RuleFailures(); calls != 1+len(inputs) || len(got) != 1 || got[0].Jobs != 2 || got[0].Job != 8 {
			t.Errorf("%d further calls, and the failures %+v", calls, got)
		}
		c.now = c.now.Add(time.Minute)
		c.cycles(s, 1)
		c.wants(8, core.JobRunning)
	}
}

func TestLastVerdictsAndScoresStandWhileARuleFails(t *testing.T) {
	c, broken := newCluster(t, size(1, 0), size(1, 0)), false
	rule := trapping(ruleGate("site", sdk.Rule{
		Score: func(job *sdk.Job, _ *sdk.Cluster) float64 { return shortFirst(job) }, Defer: deferByName,
		Exclude: func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) string {
			return map[string]string{"n1": "private"}[node.Name]
		},
	}), func(*abi.GateRequest) bool { return broken })
	running := c.occupy("n2", 1)
	later, long, short := c.submit(1, named("later")), c.submit(1, lasts(10*time.Hour)), c.submit(1, lasts(time.Minute))
	s := c.ruled(nativePolicy(sdk.Policy{}), rule)
	c.cycles(s, 1)
	broken, c.now = true, c.now.Add(time.Minute)
	c.register("a0", size(1, 0)) // the rows change
	c.drain("a0", "new")
	c.end(running)
	c.cycles(s, 2)
	c.onNodes(short, "n2")
	c.wants(long, core.JobPending)
	c.waitsFor(later, core.ReasonPolicy, "site: not yet")
	unjudged := c.submit(1)
	c.cycles(s, 1)
	c.onNodes(unjudged, "n1")
	if got := s.RuleFailures(); len(got) != 1 || got[0].Fault != "trap" || got[0].Jobs != 0 {
		t.Errorf("the failures are %+v", got)
	}
}

func TestRuleThatFailsOnlyForManyJobsRests(t *testing.T) {
	c, calls := newCluster(t, size(8, 0)), 0
	rule := trapping(ruleGate("site", sdk.Rule{Defer: deferByName}), func(r *abi.GateRequest) bool {
		calls++
		return len(r.Jobs) > 2
	})
	rule.Deny = true
	for range 4 {
		c.submit(1)
	}
	s := c.ruled(nativePolicy(sdk.Policy{}), rule)
	c.cycles(s, 1)
	c.submit(1)
	c.cycles(s, 1)
	c.waitsFor(1, core.ReasonPolicy, "site: the rule is unavailable, and its on_failure is deny")
	if got := s.RuleFailures(); calls != 6 || len(got) != 1 || got[0].Fault == "" {
		t.Errorf("%d calls, and the failures %+v", calls, got)
	}
}

func TestActivationTriesRealNamesAndRecentJobs(t *testing.T) {
	c := newCluster(t, size(4, 0))
	c.submit(1, named("odd"))
	spec := &core.ClusterSpec{
		Partitions: []core.Partition{{Name: core.DefaultPartition, Default: true}},
		Accounts:   []core.Account{{Name: "known"}, {Name: "new"}},
	}
	for want, fails := range map[string]func(*sdk.Job) bool{
		"":                                 func(*sdk.Job) bool { return false },
		"warning: score fails for 1 of ":   func(job *sdk.Job) bool { return job.Account == "new" },
		"trial jobs, such as job 1 with ":  func(job *sdk.Job) bool { return job.Name == "odd" },
		"error: score fails for 6 of 6 tr": func(*sdk.Job) bool { return true },
	} {
		warnings, err := c.ruled(nativePolicy(sdk.Policy{})).TryRule(t.Context(), scoreBy(func(job *sdk.Job) float64 {
			if fails(job) {
				panic("no")
			}
			return 1
		}), spec)
		got := ""
		for _, warning := range warnings {
			got += "warning: " + warning
		}
		if err != nil {
			got += "error: " + err.Error()
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	perSecond := scoreBy(func(job *sdk.Job) float64 { return 1 / float64(job.TimeSeconds) })
	if warnings, _ := c.ruled(nativePolicy(sdk.Policy{})).TryRule(t.Context(), perSecond, nil); len(warnings) != 1 {
		t.Errorf("a division by the time limit gives %q", warnings)
	}
}

func TestFailingReviewCostsACycleOneCall(t *testing.T) {
	for name, test := range map[string]struct {
		traps       func(*abi.GateRequest) bool
		deny        bool
		wantRunning int
		wantFailed  int
	}{
		"a job that is isolated": {traps: func(r *abi.GateRequest) bool { return !r.Counting && hasOddJob(r) }, deny: true, wantRunning: 5},
		"allow":                  {traps: func(r *abi.GateRequest) bool { return r.Starting }, wantRunning: 5, wantFailed: 1},
		"deny":                   {traps: func(r *abi.GateRequest) bool { return r.Starting }, deny: true, wantRunning: 1, wantFailed: 1},
	} {
		c, failed := newCluster(t, size(8, 0)), 0
		rule := ruleGate("site", sdk.Rule{Count: countCPUs, Score: func(*sdk.Job, *sdk.Cluster) float64 { return 1 }})
		rule = trapping(rule, func(r *abi.GateRequest) bool {
			if r.Starting && test.traps(r) {
				failed++
			}
			return test.traps(r)
		})
		rule.Deny = test.deny
		c.submit(1, array("1-4"))
		c.submit(1, named("odd"))
		c.cycles(c.ruled(nativePolicy(sdk.Policy{}), rule), 1)
		if running := c.runningOf()[c.job(2).Spec.User]; running != test.wantRunning || failed != test.wantFailed {
			t.Errorf("%s: %d jobs run after %d failed reviews", name, running, failed)
		}
	}
}
