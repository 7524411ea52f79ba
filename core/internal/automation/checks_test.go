package automation

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
)

// checker is an executor whose nodes answer as a function says.
type checker struct {
	*Executor
	t    *testing.T
	runs atomic.Int32
}

func withChecker(t *testing.T, answer func(ctx context.Context, node string) ([]core.NodeFault, error), test func(*site, *checker)) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 3)
		c := &checker{Executor: s.executor(), t: t}
		c.RunOnNode = func(ctx context.Context, call *core.CommandCall) (core.CommandOutcome, error) {
			c.runs.Add(1)
			faults, err := answer(ctx, call.Nodes)
			return core.CommandOutcome{Faults: &core.NodeFaults{List: faults}}, err
		}
		test(s, c)
		c.rounds.running.Wait()
		time.Sleep(roundInterval)
	})
}

// ask returns what a check of nodes finds within a minute.
func (c *checker) ask(nodes string) string {
	found := c.check(c.t.Context(), c.t.Context(), &core.CommandCall{Nodes: nodes, Wait: time.Minute, At: c.Clock()}).Faults
	if found == nil {
		return ""
	}
	return fmt.Sprint(found.List, " ", found.Unchecked)
}

func healthy(context.Context, string) ([]core.NodeFault, error) {
	time.Sleep(100 * time.Millisecond)
	return nil, nil
}

func TestRequestsDuringARunOfChecksShareTheNext(t *testing.T) {
	withChecker(t, healthy, func(s *site, c *checker) {
		s.submit(3)
		s.pass(0)
		var asking sync.WaitGroup
		asking.Go(func() { c.ask("n0") })
		synctest.Wait()
		began := time.Now()
		for range 50 {
			asking.Go(func() { c.ask("n0") })
		}
		asking.Wait()
		if runs, took := c.runs.Load(), time.Since(began); runs != 2 || took != roundInterval+100*time.Millisecond {
			t.Errorf("%d runs in %v", runs, took)
		}
	})
}

func TestAnIdleNodeIsCheckedAgainSoon(t *testing.T) {
	withChecker(t, healthy, func(s *site, c *checker) {
		s.now = s.now.Add(idleTime)
		c.ask("n0")
		began := time.Now()
		if c.ask("n0"); time.Since(began) != idleTime/2+100*time.Millisecond {
			t.Errorf("it took %v", time.Since(began))
		}
	})
}

func TestAnAgentSpeaksOnlyForItsOwnNode(t *testing.T) {
	accuses := func(context.Context, string) ([]core.NodeFault, error) {
		return []core.NodeFault{{Node: "n2", Cause: "gpu", Reason: "Xid 79"}}, nil
	}
	withChecker(t, accuses, func(_ *site, c *checker) {
		if got := c.ask("n0"); got != "[{n0 gpu Xid 79 false}] " {
			t.Error(got)
		}
	})
}

func TestANodeThatHangsIsUncheckedUntilItIsDown(t *testing.T) {
	hangs := func(ctx context.Context, node string) ([]core.NodeFault, error) {
		if node == "n1" {
			<-ctx.Done()
		}
		return nil, ctx.Err()
	}
	withChecker(t, hangs, func(s *site, c *checker) {
		if got := c.ask("n[0-1]"); got != "[] n1" {
			t.Errorf("while it is up: %s", got)
		}
		s.must(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "not responding"}}})
		began := time.Now()
		if got := c.ask("n[0-1]"); got != "[{n1 down not responding false}] n1" || time.Since(began) > 3*roundInterval {
			t.Errorf("after %v: %s", time.Since(began), got)
		}
	})
}

func TestAnOlderAgentDelaysNoVerdict(t *testing.T) {
	older := func(context.Context, string) ([]core.NodeFault, error) {
		return nil, core.Errorf(core.NotFound, "undefined command")
	}
	withChecker(t, older, func(_ *site, c *checker) {
		began := time.Now()
		if got := c.ask("n0"); got != "[] n0" || time.Since(began) != 0 {
			t.Errorf("after %v: %s", time.Since(began), got)
		}
	})
}

func TestOnlyANodesOwnRecentDrainIsEvidence(t *testing.T) {
	withChecker(t, healthy, func(s *site, c *checker) {
		s.must(core.DrainNode{Name: "n0", Drain: true, Reason: "long ago", Self: true})
		s.now = s.now.Add(2 * drainWindow)
		s.must(core.DrainNode{Name: "n1", Drain: true, Reason: "epilog", Self: true})
		s.must(core.DrainNode{Name: "n2", Drain: true, Reason: "maintenance", By: "ada"})
		if got := c.ask("n[0-2]"); got != "[{n1 drained epilog true}] " {
			t.Error(got)
		}
	})
}
