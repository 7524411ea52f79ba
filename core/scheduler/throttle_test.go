package scheduler_test

import (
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
