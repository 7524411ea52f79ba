package api

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestRequestAboutManyJobsIsAppliedInParts(t *testing.T) {
	r := alone(t, true)
	client := r.local()
	const jobs = 10_002
	for i := range 2 {
		r.must(core.SubmitJobs{RequestKey: fmt.Sprint(i), Jobs: slices.Repeat([]core.Submission{sleepJob(0)}, jobs/2)})
	}
	want := func(what string, isSplit bool, changed uint32, request func() (core.Controlled, error)) core.Controlled {
		t.Helper()
		before := r.store.View().Index()
		done, err := request()
		if took := r.store.View().Index() - before; err != nil || done.Changed != changed || (took > 1) != isSplit || took > jobs/200 {
			t.Fatalf("%s changed %d jobs in %d entries (%v), want %d", what, done.Changed, took, err, changed)
		}
		return done
	}

	repeated := core.JobSelection{Refs: slices.Repeat([]core.JobRef{{ID: 1}, {ID: jobs + 1}}, jobs)}
	held := want("hold with repeats", false, 1, func() (core.Controlled, error) { return client.Hold(t.Context(), repeated, false) })
	for i, err := range held.Errors {
		if (err != nil) != (i%2 == 1) || len(held.Errors) != 2*jobs {
			t.Fatalf("reference %d of %d: %v", i, len(held.Errors), err)
		}
	}
	pending := core.JobSelection{Filter: core.JobFilter{States: []core.JobState{core.JobPending}}}
	want("update", true, jobs, func() (core.Controlled, error) {
		return client.Update(t.Context(), pending, core.JobChanges{Comment: new("many")})
	})
	cancelled := want("cancel", true, jobs, func() (core.Controlled, error) { return client.Cancel(t.Context(), pending) })
	view := r.store.View()
	if len(cancelled.Errors) > 0 || view.Job(1).ModifyIndex <= view.Job(jobs).ModifyIndex {
		t.Errorf("%d outcomes for a filter, or the oldest job was not cancelled last", len(cancelled.Errors))
	}
}

// The commands that take elements out of one finished record all begin at the same position.
func TestKeyedRequeueOfALargeCancelledArrayEnds(t *testing.T) {
	const elements = 3000
	r := alone(t, true)
	job := sleepJob(0)
	job.Spec.Array = valueOf(core.ParseArray(fmt.Sprint("1-", elements)))
	array := core.JobSelection{Refs: []core.JobRef{{ID: 1}}}
	r.must(core.SubmitJobs{RequestKey: "array", Jobs: []core.Submission{job}})
	r.must(core.CancelJobs{JobSelection: array, By: "root"})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	done, err := r.local().Requeue(ctx, array, true)
	if err != nil || done.Changed != elements {
		t.Errorf("%d elements were requeued: %v", done.Changed, err)
	}
}

func controls(f *fixture, caller identity, jobs *wire.JobSelection) map[string]error {
	s := jobService{f.server}
	return map[string]error{
		"cancel":  errOf(ask(caller, s.Cancel, &wire.CancelRequest{Refs: jobs.Refs, Filter: jobs.Filter})),
		"hold":    errOf(ask(caller, s.Hold, &wire.HoldRequest{Jobs: jobs})),
		"release": errOf(ask(caller, s.Release, &wire.ReleaseRequest{Jobs: jobs})),
		"requeue": errOf(ask(caller, s.Requeue, &wire.RequeueRequest{Jobs: jobs})),
		"suspend": errOf(ask(caller, s.Suspend, &wire.SuspendJobsRequest{Jobs: jobs})),
		"resume":  errOf(ask(caller, s.Resume, &wire.ResumeJobsRequest{Jobs: jobs})),
		"update":  errOf(ask(caller, s.Update, &wire.UpdateRequest{Jobs: jobs, Changes: &wire.JobChanges{Name: new("x")}})),
	}
}

func TestControlOfJobsFailsWithTheLogOrAnInvalidSelection(t *testing.T) {
	f := newFixture(t)
	f.refuse = func(core.Command) error { return errInjected }
	for name, err := range controls(f, asAlice, refsTo(f.pending())) {
		coded(t, name, err, injected)
	}
	invalid := &wire.JobSelection{Filter: &wire.JobFilter{States: []wire.JobState{99}}}
	want, errs := errOf(wire.ToJobSelection(invalid)), controls(f, asAlice, invalid)
	errs["signal"] = errOf(ask(asAlice, jobService{f.server}.Signal, &wire.SignalJobsRequest{Jobs: invalid}))
	for name, err := range errs {
		coded(t, name+" of an unknown state", err, core.CodeOf(want))
	}
	changes := &wire.JobChanges{TimeLimitSeconds: new(uint64(math.MaxUint64))}
	coded(t, "invalid changes", errOf(ask(asAlice, jobService{f.server}.Update, &wire.UpdateRequest{Jobs: refsTo(1), Changes: changes})),
		core.CodeOf(errOf(wire.ToJobChanges(changes))))
}

func TestHoldIsAnOperatorsOnlyIfAnOperatorWantsThat(t *testing.T) {
	for _, c := range []struct {
		caller        identity
		option        bool // releasable for a hold, held for a requeue
		hold, requeue core.Hold
	}{
		{asAlice, false, core.HeldByUser, core.NotHeld},
		{asAlice, true, core.HeldByUser, core.HeldByUser},
		{asOperator, false, core.HeldByOperator, core.NotHeld},
		{asOperator, true, core.HeldByUser, core.HeldByOperator},
	} {
		f := newFixture(t)
		valueOf(ask(c.caller, jobService{f.server}.Hold, &wire.HoldRequest{Jobs: refsTo(f.pending()), Releasable: c.option}))
		valueOf(ask(c.caller, jobService{f.server}.Requeue, &wire.RequeueRequest{Jobs: refsTo(f.running()), Hold: c.option}))
		got := []core.Hold{f.proposed[0].(core.HoldJobs).Hold, f.proposed[1].(core.RequeueJobs).Hold}
		sameList(t, fmt.Sprint(c.caller.User, " ", c.option), got, c.hold, c.requeue)
	}
}

func TestJobsOfARequestAreWithheldUntilItIsDone(t *testing.T) {
	f := newFixture(t)
	named, unnamed := f.job(f.pending()), f.job(f.pending())
	foreign := f.job(f.pending(func(s *core.JobSpec) { s.User, s.UID = "other", 4242 }))
	var withheld []bool
	f.refuse = func(core.Command) error {
		withheld = []bool{f.server.Withholds(named), f.server.Withholds(unnamed), f.server.Withholds(foreign)}
		return nil
	}
	valueOf(ask(asAlice, jobService{f.server}.Hold, &wire.HoldRequest{Jobs: refsTo(named.ID, foreign.ID)}))
	sameList(t, "meanwhile", withheld, true, false, false)
	if f.server.Withholds(named) {
		t.Error("the job is withheld afterwards")
	}
}

func TestFailureAfterTheFirstPartLeavesTheOutcomeUnknown(t *testing.T) {
	f := newFixture(t)
	f.queue(slices.Repeat([]core.Submission{jobWith()}, core.MaxSubmissions)...)
	f.pending()
	f.refuse = func(core.Command) error {
		f.refuse = refusing[core.ReleaseJobs]
		return nil
	}
	q := &wire.ReleaseRequest{Jobs: &wire.JobSelection{Filter: &wire.JobFilter{Users: []string{"alice"}}}}
	coded(t, "the release", errOf(ask(asAlice, jobService{f.server}.Release, q)), "applied_in_part")
}
