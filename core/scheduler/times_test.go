package scheduler_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
)

// pass lets time go by for the log.
func (c *cluster) pass(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d + time.Millisecond)
}

func terms(t core.Terms) func(*core.JobSpec) { return func(s *core.JobSpec) { s.Terms = &t } }

func TestSchedulerWakesWhenAJobsTimeHasCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(1, 0))
		honest := newPolicy("honest@1.0.0", firstFit)
		later := c.submit(1, terms(core.Terms{Begin: start.Add(10 * time.Minute)}))
		late := c.submit(1, terms(core.Terms{Begin: start.Add(20 * time.Minute), End: start.Add(70 * time.Minute)}))
		c.waitsFor(later, core.ReasonBeginTime, "must not start before 2000-01-01T00:10:00Z")
		_, stop := run(t, c, scheduler.Config{SafetyInterval: time.Hour}, honest, honest)
		defer stop()
		time.Sleep(10*time.Minute - time.Second)
		if got := c.job(later).State; got != core.JobPending {
			t.Errorf("the job is %v before its time", got)
		}
		c.pass(10 * time.Minute)
		time.Sleep(time.Second)
		synctest.Wait()
		if got := c.job(later).State; got != core.JobRunning {
			t.Errorf("the job is %v at its time", got)
		}
		c.pass(10 * time.Minute)
		time.Sleep(10*time.Minute + time.Second)
		if got := c.job(late).State; got != core.JobDeadline {
			t.Errorf("the job that can no longer end in time is %v", got)
		}
	})
}

func TestPolicyIsNotShownJobsThatDependOnOthers(t *testing.T) {
	c := newCluster(t, size(2, 0))
	first := c.submit(1)
	second := c.submit(1, terms(core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: first}}}}))
	if out := c.cycle(); out.Jobs != 1 || out.Refused != 0 {
		t.Errorf("got %+v, want one job shown", out)
	}
	c.waitsFor(second, core.ReasonDependency, "depends on afterok:1")
	c.end(first)
	if c.cycle(); c.job(second).State != core.JobRunning {
		t.Error("the second does not run after the first")
	}
}

func TestDeadlineEndsHeldAndDependentJobs(t *testing.T) {
	c := newCluster(t, size(1, 0))
	end, other := start.Add(2*time.Hour), c.occupy("n1", 1)
	held := c.submit(1, terms(core.Terms{End: end}), func(s *core.JobSpec) { s.Hold = true })
	dependent := c.submit(1, terms(core.Terms{End: end, Dependencies: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: other}}}}))
	s := c.scheduler(scheduler.Config{}, newPolicy("honest@1.0.0", firstFit), nil)
	c.runCycles(s)
	c.wants(held, core.JobPending)
	c.pass(time.Hour)
	c.runCycles(s)
	c.wants(held, core.JobDeadline)
	c.wants(dependent, core.JobDeadline)
}
