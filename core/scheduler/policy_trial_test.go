package scheduler_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
)

func TestRehearsalProposesNothing(t *testing.T) {
	c := newCluster(t, size(4, 1024))
	id := c.submit(2)
	honest := newPolicy("honest@1.0.0", firstFit)
	if _, err := c.scheduler(scheduler.Config{}, honest, honest).Rehearse(t.Context(), honest); err != nil {
		t.Fatal(err)
	}
	if honest.called() != 1 || len(c.commands) != 0 || c.job(id).State != core.JobPending {
		t.Errorf("%d calls, %d commands, the job is %v: want one call and nothing done", honest.called(), len(c.commands), c.job(id).State)
	}
}

func TestRehearsalSaysWhyAPlanWouldBeThrownAway(t *testing.T) {
	overfill := func(p *abi.Picture) (*abi.Plan, error) {
		plan := &abi.Plan{Cycle: p.Cycle}
		for job := range p.Jobs.Len() {
			for range p.Jobs.Count[job] {
				plan.Add(abi.Proposal{Kind: abi.Start, Job: uint32(job)}, 0)
			}
		}
		return plan, nil
	}
	for name, test := range map[string]struct {
		answer func(*abi.Picture) (*abi.Plan, error)
		says   string
	}{
		"a trap":      {func(*abi.Picture) (*abi.Plan, error) { return nil, errors.New("told to") }, "told to"},
		"no plan":     {func(*abi.Picture) (*abi.Plan, error) { return nil, nil }, "malformed-plan"},
		"too much":    {overfill, "synthetic cluster of 4 nodes"},
		"a lie, late": {func(p *abi.Picture) (*abi.Plan, error) { return lieWhen(p, p.Jobs.Len() > 0) }, "unknown-job"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t) // an empty queue: only a made-up one shows the fault
			bad := newPolicy("bad@1.0.0", test.answer)
			_, err := c.scheduler(scheduler.Config{}, bad, bad).Rehearse(t.Context(), bad)
			if err == nil || !strings.Contains(err.Error(), test.says) {
				t.Errorf("got %v, want an error that says %q", err, test.says)
			}
			if len(bad.strikes) != 0 {
				t.Errorf("a rehearsal gave the strikes %v", bad.strikes)
			}
		})
	}
}

func lieWhen(p *abi.Picture, lie bool) (*abi.Plan, error) {
	plan := &abi.Plan{Cycle: p.Cycle}
	if lie {
		plan.Add(abi.Proposal{Kind: abi.Start, Job: 1 << 20})
	}
	return plan, nil
}

func TestShippedPolicyPassesItsRehearsal(t *testing.T) {
	c := newCluster(t)
	starts := 0
	easy := newPolicy("backfill@1.0.0", func(p *abi.Picture) (*abi.Plan, error) {
		plan := sdk.Run(backfill.EASY, p)
		for _, proposal := range plan.Proposals {
			if proposal.Kind == abi.Start {
				starts++
			}
		}
		return plan, nil
	})
	if _, err := c.scheduler(scheduler.Config{}, easy, easy).Rehearse(t.Context(), easy); err != nil {
		t.Fatal(err)
	}
	if easy.called() != 2 || starts == 0 {
		t.Errorf("%d calls and %d starts, want both clusters and something to do", easy.called(), starts)
	}
}

func TestRunAsksAnotherPolicyAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, size(1, 0))
		idle, honest := newPolicy("idle@1.0.0", silent), newPolicy("honest@1.0.0", firstFit)
		policies := newSeat(idle)
		s := scheduler.New(scheduler.Config{}, c.store.View, c, policies, idle, time.Now, hclog.NewNullLogger())
		ended := make(chan error, 1)
		ctx, cancel := context.WithCancel(t.Context())
		go func() { ended <- s.Run(ctx) }()
		defer func() { cancel(); <-ended }()
		id := c.submit(1)
		synctest.Wait()
		if job := c.job(id); job.State != core.JobPending {
			t.Fatalf("the job is %v under a policy that starts nothing", job.State)
		}
		policies.replace(honest)
		synctest.Wait()
		if job := c.job(id); job.State != core.JobRunning || job.PlacedBy().Policy != "honest@1.0.0" {
			t.Errorf("the job is %v by %q with no time gone by since the policy was replaced", job.State, job.PlacedBy().Policy)
		}
		if policies.taken != 0 {
			t.Errorf("%d policies were not given back", policies.taken)
		}
	})
}
