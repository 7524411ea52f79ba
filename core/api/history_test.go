package api

import (
	"context"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

func TestHistoryFindsEachLiveRecordOnce(t *testing.T) {
	r := alone(t, false)
	plain, array := sleepJob(0), sleepJob(0)
	spec, err := core.ParseArray("0-2")
	if err != nil {
		t.Fatal(err)
	}
	plain.Spec.User, array.Spec.User, array.Spec.Array = "ann", "bob", spec
	r.must(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{plain, array}})
	r.must(core.CancelJobs{By: "bob", JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: 2, Index: new(uint32(1))}}}})
	for name, c := range map[string]struct {
		filter apiclient.HistoryFilter
		want   []core.JobID // record 3 is the cancelled element
	}{
		"an array":                  {apiclient.HistoryFilter{IDs: []core.JobID{2}}, []core.JobID{3, 2}},
		"an element's record":       {apiclient.HistoryFilter{IDs: []core.JobID{3}}, []core.JobID{3}},
		"overlapping and wrong IDs": {apiclient.HistoryFilter{IDs: []core.JobID{1, 1, 2, 3, 99}}, []core.JobID{3, 2, 1}},
		"IDs and a user":            {apiclient.HistoryFilter{IDs: []core.JobID{1, 2}, Users: []string{"ann"}}, []core.JobID{1}},
		"a user, twice":             {apiclient.HistoryFilter{Users: []string{"bob", "bob"}}, []core.JobID{3, 2}},
		"pending":                   {apiclient.HistoryFilter{States: []core.JobState{core.JobPending}}, []core.JobID{2, 1}},
		"cancelled":                 {apiclient.HistoryFilter{States: []core.JobState{core.JobCancelled}}, []core.JobID{3}},
	} {
		jobs, _, err := r.local().History(t.Context(), c.filter)
		var got []core.JobID
		for _, job := range jobs {
			got = append(got, job.ID)
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v (%v), want %v", name, got, err, c.want)
		}
	}
}

// pagedPast is a history that has more than it returns, and notes the limit that it was given.
type pagedPast struct {
	Past
	limit *int
}

func (p pagedPast) Query(_ context.Context, filter history.Filter) ([]*core.Job, bool, error) {
	*p.limit = filter.Limit
	return []*core.Job{pastJob(51), pastJob(50)}, true, nil
}

func TestHistoryIsCutAtItsLimitOrPaged(t *testing.T) {
	f := newFixture(t)
	f.pending()
	f.pending()
	expect := func(q *wire.HistoryRequest, truncated bool, next uint64, ids ...core.JobID) {
		t.Helper()
		answer := valueOf(ask(asAlice, jobService{f.server}.History, q))
		sameList(t, q.String(), idsOf(answer.Jobs), ids...)
		same(t, q.String()+" is truncated", answer.Truncated, truncated)
		same(t, q.String()+" goes on at", answer.GetNext().GetId(), next)
	}
	expect(&wire.HistoryRequest{Limit: 2}, false, 0, 2, 1)
	expect(&wire.HistoryRequest{Limit: 1}, true, 0, 2)
	var asked int
	f.config.History = pagedPast{limit: &asked}
	expect(&wire.HistoryRequest{Limit: 2, Paged: true}, false, 50, 2, 1, 51, 50)
	expect(&wire.HistoryRequest{Limit: 1, Paged: true}, true, 50, 2, 51, 50)
	same(t, "the size of a page", asked, defaultHistoryLimit)
}

func TestHistoryByUserOmitsRedactedJobs(t *testing.T) {
	f := newFixture(t)
	f.showOthers(core.OthersRedacted)
	id := f.pending()
	sameList(t, "all", idsOf(valueOf(ask(asBob, jobService{f.server}.History, &wire.HistoryRequest{})).Jobs), id)
	sameList(t, "by user", idsOf(valueOf(ask(asBob, jobService{f.server}.History, &wire.HistoryRequest{Users: []string{"alice"}})).Jobs))
}

func TestErrorsOfTheHistoryReachTheCaller(t *testing.T) {
	f := newFixture(t)
	s := jobService{f.server}
	f.config.History = brokenPast{pastJob(5, withTerms(core.Terms{HetSize: 2}))}
	f.config.Ended = func(history.Mark, int) ([]*core.Job, history.Mark, error) { return nil, nil, errInjected }
	coded(t, "no archive", errOf(ask(asAlice, s.History, &wire.HistoryRequest{Archive: true})), "archive_missing")
	coded(t, "a query", errOf(ask(asAlice, s.History, &wire.HistoryRequest{})), injected)
	coded(t, "a copy", errOf(ask(asAlice, s.Ended, &wire.EndedRequest{})), injected)
	coded(t, "a report", errOf(ask(asAlice, s.Report, &wire.ReportRequest{})), injected)
	coded(t, "a job", errOf(ask(asAlice, s.Get, &wire.GetJobRequest{Ref: refTo(5)})), injected)
	coded(t, "an element", errOf(ask(asAlice, s.Get, &wire.GetJobRequest{Ref: &wire.JobRef{Id: 5, Index: new(uint32(1))}})), injected)
}

func TestElementsAndComponentsAreFoundInTheHistory(t *testing.T) {
	f := newFixture(t)
	element := func(id core.JobID, index uint32) *core.Job {
		job := pastJob(id)
		job.ArrayID, job.ArrayIndex = 20, index
		return job
	}
	rest := element(20, 0)
	rest.ArrayPending = valueOf(core.ParseArray("7-8")).Indices
	f.past = []*core.Job{
		pastJob(5), pastJob(11, withTerms(core.Terms{HetSize: 2, HetOffset: 1})), pastJob(10, withTerms(core.Terms{HetSize: 2})),
		rest, element(21, 1), element(22, 2),
	}
	zero, one, two := new(uint32(0)), new(uint32(1)), new(uint32(2))
	for ref, want := range map[core.JobRef][]core.JobID{
		{ID: 5}: {5}, {ID: 5, Offset: zero}: nil, {ID: 5, Index: zero}: nil,
		{ID: 10}: {10, 11}, {ID: 10, Offset: one}: {11}, {ID: 10, Index: zero}: nil, {ID: 11, Offset: one}: nil,
		{ID: 20, Index: two}: {22}, {ID: 20, Index: zero}: nil,
	} {
		var got []core.JobID
		for _, job := range valueOf(f.server.inHistory(t.Context(), ref)) {
			got = append(got, job.ID)
		}
		sameList(t, ref.String(), got, want...)
	}
}
