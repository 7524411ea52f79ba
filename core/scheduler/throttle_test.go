package scheduler_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
)

// proposals counts what the scheduler has proposed.
func (c *cluster) proposals() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.commands)
}

func TestRunSaysAtOnceWhyAJobWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(1, 0))
		honest := newPolicy("honest@1.0.0", firstFit)
		_, stop := run(t, c, scheduler.Config{}, honest, honest)
		defer stop()
		synctest.Wait()
		id := c.submit(2)
		synctest.Wait()
		if job := c.job(id); job.Reason != core.ReasonBadConstraints {
			t.Fatalf("the job waits for %v with no time gone by", job.Reason)
		}
	})
}

func TestRunWritesReasonsOfABurstTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(1, 0))
		honest := newPolicy("honest@1.0.0", firstFit)
		_, stop := run(t, c, scheduler.Config{ReasonInterval: time.Second}, honest, honest)
		defer stop()
		var ids []core.JobID
		for range 90 { // the first starts, the second waits for resources, the rest behind it
			ids = append(ids, c.submit(1))
			synctest.Wait()
			time.Sleep(10 * time.Millisecond)
		}
		if n := c.proposals(); n != 2 {
			t.Errorf("%d proposals for one start and reasons that came within a second, want 2", n)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if n := c.proposals(); n != 3 {
			t.Errorf("%d proposals a second later, want 3", n)
		}
		for _, id := range ids[2:] {
			if job := c.job(id); job.Reason != core.ReasonPriority {
				t.Fatalf("job %d waits for %v", id, job.Reason)
			}
		}
	})
}

func TestRunStartsJobsWhileReasonsAreHeldBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(1, 0))
		honest := newPolicy("honest@1.0.0", firstFit)
		_, stop := run(t, c, scheduler.Config{ReasonInterval: time.Hour}, honest, honest)
		defer stop()
		c.submit(2) // told at once why it waits
		synctest.Wait()
		c.submit(2)
		id := c.submit(1)
		synctest.Wait()
		if job := c.job(id); job.State != core.JobRunning {
			t.Fatalf("job is %v", job.State)
		}
	})
}

// slowToPrepare is a policy for which each cycle waits before it builds the input.
type slowToPrepare struct {
	scheduler.Policy
	delay *atomic.Int64
}

func (p slowToPrepare) Inputs() []string {
	time.Sleep(time.Duration(p.delay.Swap(0)))
	return nil
}

func TestRunKeepsAHeldBackReasonThroughACycleThatCallsNoPolicy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(1, 0))
		honest := newPolicy("honest@1.0.0", firstFit)
		slow := slowToPrepare{Policy: honest, delay: &atomic.Int64{}}
		_, stop := run(t, c, scheduler.Config{ReasonInterval: time.Second, SafetyInterval: time.Hour}, slow, honest)
		defer stop()
		submit := func(cpus uint32) core.JobID {
			id := c.submit(cpus)
			time.Sleep(100 * time.Millisecond)
			return id
		}
		submit(1)
		submit(2) // its reason is written at once, so the next one is held back
		waiting := submit(1)

		// The interval ends within the next cycle, whose new job does not reach the policy.
		slow.delay.Store(int64(time.Second))
		submit(2)
		time.Sleep(5 * time.Second)
		if job := c.job(waiting); job.Reason != core.ReasonResources {
			t.Errorf("the job waits for %v, want Resources", job.Reason)
		}
	})
}
