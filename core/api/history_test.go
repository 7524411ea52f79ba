package api

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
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
		filter HistoryFilter
		want   []core.JobID // record 3 is the cancelled element
	}{
		"an array":                  {HistoryFilter{IDs: []core.JobID{2}}, []core.JobID{3, 2}},
		"an element's record":       {HistoryFilter{IDs: []core.JobID{3}}, []core.JobID{3}},
		"overlapping and wrong IDs": {HistoryFilter{IDs: []core.JobID{1, 1, 2, 3, 99}}, []core.JobID{3, 2, 1}},
		"IDs and a user":            {HistoryFilter{IDs: []core.JobID{1, 2}, Users: []string{"ann"}}, []core.JobID{1}},
		"a user, twice":             {HistoryFilter{Users: []string{"bob", "bob"}}, []core.JobID{3, 2}},
		"pending":                   {HistoryFilter{States: []core.JobState{core.JobPending}}, []core.JobID{2, 1}},
		"cancelled":                 {HistoryFilter{States: []core.JobState{core.JobCancelled}}, []core.JobID{3}},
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
