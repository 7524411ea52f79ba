package history_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
)

// recordSteps records n finished steps of a job, as if the leader's history were up to date.
func (c *cluster) recordSteps(job core.JobID, name string, first, n int) {
	command := core.RecordSteps{HistoryIndex: c.View().Index()}
	for id := first; id < first+n; id++ {
		command.Steps = append(command.Steps, core.Step{
			StepKey: core.StepKey{Job: job, Attempt: 1, ID: core.StepID(id)}, Name: name, State: core.JobCompleted,
		})
	}
	c.apply(command)
}

func steps(t *testing.T, h *history.History, jobs ...core.JobID) (all []core.Step) {
	t.Helper()
	var from core.StepKey
	for {
		page, more, err := h.Steps(t.Context(), jobs, from, 7000)
		if err != nil {
			t.Fatal(err)
		}
		if all = append(all, page...); !more {
			return all
		}
		from = page[len(page)-1].StepKey
		from.ID++
	}
}

// otherWithSteps is other for a controller that has steps.
type otherWithSteps struct{ other }

func (o otherWithSteps) EndedSteps(
	_ context.Context, after history.Mark, limit int,
) ([]core.StepBatch, history.Mark, error) {
	return o.History.EndedSteps(after, limit)
}

func TestStepReportedTwiceIsKeptOnce(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	job := c.start(c.submit("ada", ""))
	c.recordSteps(job, "first", 0, 2)
	c.recordSteps(job, "again", 1, 2)
	followTo(t, h, c)
	if got := steps(t, h, job); len(got) != 3 || got[1].Name != "first" || got[2].Name != "again" {
		t.Errorf("steps: %+v", got)
	}
	if batches, _, err := h.EndedSteps(nil, 10); err != nil || len(batches) != 2 || len(batches[1].Steps) != 1 {
		t.Errorf("in order: %+v, %v", batches, err)
	}
}

func TestStepsThatTheStateDroppedComeFromOtherControllers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, slow := newCluster(t), openNew(t), openNew(t)
		job := c.start(c.submit("ada", ""))
		mend(t, slow, otherWithSteps{other{leader}})
		followTo(t, slow, c)
		synctest.Wait() // the hole of a new history is closed
		for i := range 2 {
			c.recordSteps(job, "a.out", 9000*i, 9000)
			followTo(t, leader, c)
		}
		followTo(t, slow, c)
		synctest.Wait()
		if got := len(steps(t, slow, job)); got != 18_000 {
			t.Errorf("the slow controller has %d of 18,000 steps", got)
		}
	})
}

func TestStepsArePrunedWithTheirJob(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	old, running := c.start(c.submit("ada", "")), c.start(c.submit("ada", ""))
	c.recordSteps(old, "a.out", 0, 4500) // more than one transaction drops
	c.recordSteps(running, "a.out", 0, 1)
	c.end(old, core.JobCompleted)
	followTo(t, h, c)
	if dropped := prune(t, h, history.Retention{MaxAge: time.Hour}, at(100).Add(time.Hour)); dropped != 4501 {
		t.Errorf("%d records were dropped, want 4,501", dropped)
	}
	if left := steps(t, h, old, running); len(left) != 1 || left[0].Job != running {
		t.Errorf("%d steps are left, want that of the running job", len(left))
	}
}
