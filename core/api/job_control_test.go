package api

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestRequestAboutManyJobsIsAppliedInParts(t *testing.T) {
	r := alone(t, true)
	client := r.local()
	const jobs = 10_002
	for i := range 2 {
		r.must(core.SubmitJobs{RequestKey: fmt.Sprint(i), Jobs: slices.Repeat([]core.Submission{sleepJob(0)}, jobs/2)})
	}
	want := func(what string, entries uint64, changed uint32, request func() (core.Controlled, error)) core.Controlled {
		t.Helper()
		before := r.store.View().Index()
		done, err := request()
		if took := r.store.View().Index() - before; err != nil || done.Changed != changed || took != entries {
			t.Fatalf("%s changed %d jobs in %d entries (%v), want %d in %d", what, done.Changed, took, err, changed, entries)
		}
		return done
	}

	repeated := core.JobSelection{Refs: slices.Repeat([]core.JobRef{{ID: 1}, {ID: jobs + 1}}, jobs)}
	held := want("hold with repeats", 1, 1, func() (core.Controlled, error) { return client.Hold(t.Context(), repeated, false) })
	for i, err := range held.Errors {
		if (err != nil) != (i%2 == 1) || len(held.Errors) != 2*jobs {
			t.Fatalf("reference %d of %d: %v", i, len(held.Errors), err)
		}
	}
	pending := core.JobSelection{Filter: core.JobFilter{States: []core.JobState{core.JobPending}}}
	want("update", 2, jobs, func() (core.Controlled, error) {
		return client.Update(t.Context(), pending, core.JobChanges{Comment: new("many")})
	})
	cancelled := want("cancel", 2, jobs, func() (core.Controlled, error) { return client.Cancel(t.Context(), pending) })
	view := r.store.View()
	if len(cancelled.Errors) > 0 || view.Job(1).ModifyIndex <= view.Job(jobs).ModifyIndex {
		t.Errorf("%d outcomes for a filter, or the oldest job was not cancelled last", len(cancelled.Errors))
	}
}
