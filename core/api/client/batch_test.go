package client_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// answer is what a caller of Submit got.
type answer struct {
	client.Submitted
	err error
}

// submitAside submits one job and gives the answer when it comes.
func submitAside(ctx context.Context, c *client.Client, job core.Submission) <-chan answer {
	got := make(chan answer, 1)
	go func() {
		submitted, err := c.Submit(ctx, client.NewRequestKey(), []core.Submission{job})
		got <- answer{submitted, err}
	}()
	return got
}

func TestSubmissionsThatWaitTogetherAreJoinedAndGetTheirOwnAnswers(t *testing.T) {
	r := start(&controller{blocked: make(chan struct{})})
	defer r.stop()
	c := must(client.New([]string{r.address}))
	defer c.Close()
	var busy, joined []<-chan answer
	for i := range client.MaxInFlight {
		busy = append(busy, submitAside(t.Context(), c, sleepJob(0)))
		c.AwaitBatcher(t, i+1, 0)
	}
	const wrong, impatient = 3, 7
	ctx, giveUp := context.WithCancel(t.Context())
	for i := range 20 {
		job, until := sleepJob(uint32(1000+i)), t.Context()
		switch i {
		case wrong:
			job.Spec.Nodes = 0
		case impatient:
			until = ctx
		}
		joined = append(joined, submitAside(until, c, job))
	}
	c.AwaitBatcher(t, client.MaxInFlight, len(joined))
	giveUp()
	if got := <-joined[impatient]; core.KindOf(got.err) != core.Unknown {
		t.Errorf("who gave up got %v", got.err)
	}
	close(r.blocked)
	for i, caller := range joined {
		if i == impatient {
			continue
		}
		got := <-caller
		if i == wrong {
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

func TestJoinedSubmissionsGoToAnotherControllerAndAreNotDoneTwice(t *testing.T) {
	r := start(&controller{})
	defer r.stop()
	old := start(&controller{store: r.store, blocked: make(chan struct{})})
	defer old.stop()
	c := must(client.New([]string{old.address, r.address}))
	defer c.Close()
	var callers []<-chan answer
	for i := range client.MaxInFlight {
		callers = append(callers, submitAside(t.Context(), c, sleepJob(0)))
		c.AwaitBatcher(t, i+1, 0)
	}
	for range 20 {
		callers = append(callers, submitAside(t.Context(), c, sleepJob(0)))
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
