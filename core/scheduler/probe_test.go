package scheduler_test

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// guardedPolicy defers jobs of over an hour, and keeps all others off the node n1.
var guardedPolicy = sdk.Policy{
	Inputs: []string{abi.InputLabels},
	Defer: func(c *sdk.Cycle, job uint32) string {
		if c.Jobs.Limit[job] > 3600 {
			return "too long"
		}
		return ""
	},
	Filter: func(c *sdk.Cycle, _, node uint32) bool { return c.String(c.Nodes.Name[node]) != "n1" },
}

func withGuardedPolicies(t *testing.T, test func(*testing.T, *reader)) {
	t.Run("current", func(t *testing.T) { test(t, nativePolicy(guardedPolicy)) })
	t.Run("released", func(t *testing.T) { test(t, releasedPolicy(guardedPolicy)) })
}

func TestComponentsObeyThePolicysDeferAndFilter(t *testing.T) {
	withGuardedPolicies(t, func(t *testing.T, policy *reader) {
		c := newHetCluster(t, 3, func(*core.ClusterSpec) {})
		deferred := c.submitHet(lasts(2*time.Hour), lasts(2*time.Hour))
		filtered := c.submitHet(terms(core.Terms{NodeList: "n1"}), onNodes(1))
		passing := c.submitHet(onNodes(1), terms(core.Terms{NodeList: "n2"}))
		c.runCycles(c.ruled(policy))
		c.wantsAll(deferred, core.JobPending)
		c.waitsFor(deferred, core.ReasonPolicy, "too long")
		c.wantsAll(filtered, core.JobPending)
		c.waitsFor(filtered, core.ReasonPolicy, "nodes")
		c.wantNodes("[[n3] [n2]]", passing, passing+1)
	})
}

func TestTimeLimitIsNotExtendedAgainstThePolicysDefer(t *testing.T) {
	withGuardedPolicies(t, func(t *testing.T, policy *reader) {
		c := newHetCluster(t, 2, func(*core.ClusterSpec) {})
		shortest := terms(core.Terms{MinTime: time.Minute})
		long, short := c.submit(1, shortest, lasts(2*time.Hour)), c.submit(1, shortest)
		c.runCycles(c.ruled(policy))
		same(t, "limits", []time.Duration{c.job(long).Spec.TimeLimit, c.job(short).Spec.TimeLimit}, []time.Duration{time.Minute, time.Hour})
	})
}

func TestOwnedNodeIsNotFilledAgainstThePolicysFilter(t *testing.T) {
	withGuardedPolicies(t, func(t *testing.T, policy *reader) {
		c := newHetCluster(t, 2, func(*core.ClusterSpec) {})
		c.occupy("n1", 1, exclusiveUser)
		id := c.submit(1, exclusiveUser)
		c.runCycles(c.ruled(policy))
		if slices.Contains(c.nodesOf(id), "n1") || c.job(id).State != core.JobRunning {
			t.Errorf("it is %v on %v", c.job(id).State, c.nodesOf(id))
		}
	})
}

func TestFilterGivesAReason(t *testing.T) {
	c := newHetCluster(t, 2, func(*core.ClusterSpec) {})
	c.occupy("n2", 4)
	id := c.submit(1)
	c.runCycles(c.ruled(nativePolicy(guardedPolicy)))
	c.waitsFor(id, core.ReasonPolicy, "site: the policy does not let it use the nodes that have room")
}
