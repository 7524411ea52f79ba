package api

import (
	"context"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// reachable are live jobs that note which of them were reached.
type reachable struct{ reached []core.JobID }

func (r *reachable) Notify(_ context.Context, job *core.Job, _ string) error {
	r.reached = append(r.reached, job.ID)
	return nil
}

func (r *reachable) SetStepTimeLimit(ctx context.Context, job *core.Job, _ *wire.StepTimeLimit) error {
	return r.Notify(ctx, job, "")
}

func (f *fixture) useUpStepQueries(caller identity) {
	for range maxStepQueries {
		valueOf(f.server.limitStepQuery(caller))
	}
}

func TestNoticeReachesUnfinishedJobsOfTheCaller(t *testing.T) {
	f, live := newFixture(t), &reachable{}
	leader, runs, waits, ended := f.runningComponents(), f.running(), f.pending(), f.finished()
	notify := func(caller identity, ref *wire.JobRef, size int) error {
		live.reached = nil
		return errOf(ask(caller, liveJobService{f.server}.Notify, &wire.NotifyJobRequest{Ref: ref, Message: strings.Repeat("x", size)}))
	}
	coded(t, "without agents", notify(asAlice, refTo(runs), 1), "no_agents")
	f.config.LiveJobs = live
	for name, c := range map[string]struct {
		caller  identity
		ref     *wire.JobRef
		size    int
		want    core.Code
		reached []core.JobID
	}{
		"the longest, by an operator": {asOperator, refTo(runs), maxNoticeBytes, "", []core.JobID{runs}},
		"a longer one":                {asAlice, refTo(runs), maxNoticeBytes + 1, "notice_size_invalid", nil},
		"an empty one":                {asAlice, refTo(runs), 0, "notice_size_invalid", nil},
		"a pending job":               {asAlice, refTo(waits), 1, "", []core.JobID{waits}},
		"a finished job":              {asAlice, refTo(ended), 1, core.CodeJobFinished, nil},
		"an unknown job":              {asAlice, refTo(99), 1, "job_not_found", nil},
		"a heterogeneous job":         {asAlice, refTo(leader), 1, "", []core.JobID{leader}},
		"one of its components":       {asAlice, &wire.JobRef{Id: uint64(leader), Offset: new(uint32(1))}, 1, "", []core.JobID{leader + 1}},
	} {
		coded(t, name, notify(c.caller, c.ref, c.size), c.want)
		sameList(t, name, live.reached, c.reached...)
	}
	f.useUpStepQueries(asAlice)
	coded(t, "one query too many", notify(asAlice, refTo(runs), 1), "step_queries_too_many")
}

func TestStepTimeLimitNeedsALimitAndARunningJob(t *testing.T) {
	f := newFixture(t)
	f.config.LiveJobs = &reachable{}
	for want, q := range map[core.Code]*wire.SetStepTimeLimitRequest{
		"":                        {Ref: refTo(f.running()), Limit: &wire.StepTimeLimit{}},
		"step_time_limit_missing": {Ref: refTo(f.running())},
		"job_not_running":         {Ref: refTo(f.pending()), Limit: &wire.StepTimeLimit{}},
	} {
		coded(t, q.String(), errOf(ask(asAlice, liveJobService{f.server}.SetStepTimeLimit, q)), want)
	}
}
