package client_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// result holds the return values of Submit.
type result struct {
	client.Submitted
	err error
}

// submitAsync submits one job in the background.
func submitAsync(ctx context.Context, c *client.Client, job core.Submission) <-chan result {
	got := make(chan result, 1)
	go func() {
		submitted, err := c.Submit(ctx, client.NewRequestKey(), []core.Submission{job})
		got <- result{submitted, err}
	}()
	return got
}

func TestBatchedSubmissionsGetTheirOwnResults(t *testing.T) {
	r := start(&controller{blocked: make(chan struct{})})
	defer r.stop()
	c := must(client.New([]string{r.address}))
	defer c.Close()
	var busy, batched []<-chan result
	for i := range client.MaxInFlight {
		busy = append(busy, submitAsync(t.Context(), c, sleepJob(0)))
		c.AwaitBatcher(t, i+1, 0)
	}
	const invalid, cancelled = 3, 7
	ctx, giveUp := context.WithCancel(t.Context())
	for i := range 20 {
		job, until := sleepJob(uint32(1000+i)), t.Context()
		switch i {
		case invalid:
			job.Spec.Nodes = 0
		case cancelled:
			until = ctx
		}
		batched = append(batched, submitAsync(until, c, job))
	}
	c.AwaitBatcher(t, client.MaxInFlight, len(batched))
	giveUp()
	if got := <-batched[cancelled]; core.KindOf(got.err) != core.Unknown {
		t.Errorf("who gave up got %v", got.err)
	}
	close(r.blocked)
	for i, caller := range batched {
		if i == cancelled {
			continue
		}
		got := <-caller
		if i == invalid {
			if core.KindOf(got.err) != core.Invalid {
				t.Errorf("a job without a node got %v", got.err)
			}
			continue
		}
		if got.err != nil || len(got.Jobs) != 1 {
			t.Fatalf("submission %d got %v, %v", i, got.Jobs, got.err)
		}
		if job := r.store.View().Job(got.Jobs[0]); job == nil || job.Spec.UID != uint32(1000+i) {
			t.Errorf("submission %d got the ID of %s", i, fmt.Sprint(job))
		}
	}
	for _, caller := range busy {
		if got := <-caller; got.err != nil {
			t.Error(got.err)
		}
	}
}

func TestBatchedSubmissionsFailOverWithoutDuplicates(t *testing.T) {
	r := start(&controller{})
	defer r.stop()
	old := start(&controller{store: r.store, blocked: make(chan struct{})})
	defer old.stop()
	c := must(client.New([]string{old.address, r.address}))
	defer c.Close()
	var callers []<-chan result
	for i := range client.MaxInFlight {
		callers = append(callers, submitAsync(t.Context(), c, sleepJob(0)))
		c.AwaitBatcher(t, i+1, 0)
	}
	for range 20 {
		callers = append(callers, submitAsync(t.Context(), c, sleepJob(0)))
	}
	c.AwaitBatcher(t, client.MaxInFlight, 20)
	old.deposed.Store(true)
	close(old.blocked)
	for _, caller := range callers {
		if got := <-caller; got.err != nil {
			t.Error(got.err)
		}
	}
	if n := r.store.View().Counts().Total(); n != uint64(len(callers)) {
		t.Errorf("%d jobs are queued, want %d", n, len(callers))
	}
}
