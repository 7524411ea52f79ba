package history_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
)

// other is the history of another controller in the same process; nil does not answer.
type other struct{ *history.History }

func (o other) Ended(_ context.Context, after history.Mark, limit int) ([]*core.Job, history.Mark, error) {
	if o.History == nil {
		return nil, nil, errors.New("away")
	}
	return o.History.Ended(after, limit)
}

// mend runs Mend until the test ends.
func mend(t *testing.T, h *history.History, others ...history.Other) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- h.Mend(ctx, func() []history.Other { return others }) }()
	t.Cleanup(func() { cancel(); <-ended })
}

func TestControllerThatWasAwayGetsWhatTheOthersHave(t *testing.T) {
	c, stayed := newCluster(t), openNew(t)
	c.run("ada", core.JobFailed)
	c.run("ada", core.JobCompleted)
	followTo(t, stayed, c)
	c.forget()
	late := openNew(t)
	mend(t, late, other{nil}, other{stayed})
	last := c.run("bob", core.JobCompleted)
	followTo(t, late, c)

	deadline := time.Now().Add(10 * time.Second)
	for {
		if jobs, _, err := late.After(nil, 10); err != nil || len(jobs) == 3 { // only once there is no hole
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("it is not whole after 10 s")
		}
		time.Sleep(time.Millisecond)
	}
	if diff := cmp.Diff([]core.JobID{last, 2, 1}, ids(query(t, late, history.Filter{}))); diff != "" {
		t.Errorf("jobs (-want +got):\n%s", diff)
	}
}

func TestNothingIsHandedOnAcrossAHole(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	c.run("ada", core.JobFailed)
	followTo(t, h, c)
	if jobs, _, err := h.After(nil, 10); err != nil || len(jobs) != 0 {
		t.Errorf("before anybody was asked it gives %v (%v)", ids(jobs), err)
	}
	mend(t, h) // there are no others
	deadline := time.Now().Add(10 * time.Second)
	for jobs := []*core.Job(nil); len(jobs) != 1; jobs, _, _ = h.After(nil, 10) {
		if time.Now().After(deadline) {
			t.Fatal("alone, it is not whole after 10 s")
		}
		time.Sleep(time.Millisecond)
	}
}

// namedOther counts the rounds in which it is asked.
type namedOther struct {
	other
	name   string
	rounds *int
}

func (o namedOther) String() string { return o.name }

func (o namedOther) Ended(ctx context.Context, after history.Mark, limit int) ([]*core.Job, history.Mark, error) {
	jobs, next, err := o.other.Ended(ctx, after, limit)
	if len(jobs) == 0 {
		*o.rounds++
	}
	return jobs, next, err
}

func TestControllerThatAnswersLaterStillFillsTheGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, complete, wiped, late := newCluster(t), openNew(t), openNew(t), openNew(t)
		first := c.run("ada", core.JobCompleted)
		followTo(t, complete, c)
		c.forget()
		last := c.run("bob", core.JobCompleted)
		followTo(t, wiped, c)
		followTo(t, late, c)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var ofWiped, ofComplete int
		_ = late.Mend(ctx, func() []history.Other {
			away := namedOther{other{nil}, "complete", &ofComplete}
			if ofComplete == 3 {
				away.History = complete
			}
			return []history.Other{namedOther{other{wiped}, "wiped", &ofWiped}, away}
		})
		if diff := cmp.Diff([]core.JobID{last, first}, ids(query(t, late, history.Filter{}))); diff != "" {
			t.Errorf("jobs (-want +got):\n%s", diff)
		}
		if ofWiped != 1 || ofComplete != 4 {
			t.Errorf("the controllers were asked in %d and %d rounds, want each until it has answered: 1 and 4", ofWiped, ofComplete)
		}
	})
}

// fixedOther has one record.
type fixedOther struct{ job core.Job }

func (o fixedOther) Ended(_ context.Context, after history.Mark, _ int) ([]*core.Job, history.Mark, error) {
	if string(after) == "end" {
		return nil, after, nil
	}
	return []*core.Job{&o.job}, history.Mark("end"), nil
}

func TestOutdatedRecordOfAnotherControllerReplacesNoCorrection(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	id := c.run("ada", core.JobCompleted)
	presumed := *c.View().Job(id)
	presumed.State, presumed.ModifyIndex = core.JobNodeFail, presumed.ModifyIndex-1
	followTo(t, h, c)
	ctx, cancel := context.WithCancel(t.Context())
	_ = h.Mend(ctx, func() []history.Other {
		cancel() // after this round
		return []history.Other{fixedOther{presumed}}
	})
	if jobs := query(t, h, history.Filter{}); len(jobs) != 1 || jobs[0].State != core.JobCompleted {
		t.Errorf("the history has %+v, want the COMPLETED job", jobs)
	}
}
