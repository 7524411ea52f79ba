package scheduler_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestLongestIdleWaitCountsDeferredJobs(t *testing.T) {
	c := newCluster(t, size(4, 100))
	id := c.submit(1)
	schedule := func(c *sdk.Cycle) { c.Defer(0, "later") }
	policy := newPolicy("site@1.0.0", func(p *abi.Picture) (*abi.Plan, error) { return sdk.Run(schedule, p), nil })
	s := c.scheduler(scheduler.Config{WatchStranded: true}, policy, policy)
	run := func(wantJob core.JobID, wantWait time.Duration) {
		t.Helper()
		if _, err := s.Cycle(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.now = c.now.Add(time.Minute)
		if job, wait := s.LongestIdleWait(); job != wantJob || wait != wantWait {
			t.Errorf("job %d for %v, want job %d for %v", job, wait, wantJob, wantWait)
		}
	}
	run(id, time.Minute)
	run(id, 2*time.Minute)
	schedule = func(c *sdk.Cycle) { c.Start(0, 0) }
	run(0, 0)
}

func TestLongestIdleWaitCountsGatedJobs(t *testing.T) {
	c, policy := newCluster(t, size(4, 100)), newPolicy("easy@1", easy)
	s := c.scheduler(scheduler.Config{WatchStranded: true, Gates: gateList{newGate("site", deferUser("bob"))}}, policy, policy)
	for _, want := range []core.JobID{c.submit(1, otherUser), 0} {
		for range 2 {
			c.cycles(s, 1)
			c.now = c.now.Add(time.Minute)
		}
		if job, _ := s.LongestIdleWait(); job != want {
			t.Errorf("job %d waits beside idle nodes, want %d", job, want)
		}
		c.submit(1) // it takes the idle node
	}
}

func (p *policy) WaitsOnFailure() bool { return p.Name() == "waits@1.0.0" }

func TestPolicyThatWaitsOnFailureStartsNothing(t *testing.T) {
	c := newCluster(t, size(1, 0))
	id := c.submit(1)
	traps := newPolicy("waits@1.0.0", func(*abi.Picture) (*abi.Plan, error) { return nil, errors.New("trap") })
	out := c.cycleWith(traps, newPolicy("fallback@1.0.0", firstFit))
	if job := c.job(id); job.State != core.JobPending || !strings.Contains(job.Message, "on_failure is wait") || out.Fault == nil {
		t.Errorf("the job is %v (%s), outcome %+v", job.State, job.Message, out)
	}
}
