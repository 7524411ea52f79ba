package history_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
)

func prune(t *testing.T, h *history.History, keep history.Retention, now time.Time) int {
	t.Helper()
	dropped, err := h.PruneOnce(t.Context(), keep, now)
	if err != nil {
		t.Fatal(err)
	}
	return dropped
}

func TestOldRecordsAreDropped(t *testing.T) {
	_, h := pastOfFour(t) // 2 ends with entry 6, 3 with 8, 4 with 11, 1 with 12
	if dropped := prune(t, h, history.Retention{MaxAge: time.Hour}, at(9).Add(time.Hour)); dropped != 2 {
		t.Errorf("%d records were dropped, want 2", dropped)
	}
	if diff := cmp.Diff([]core.JobID{1, 4}, ids(query(t, h, history.Filter{}))); diff != "" {
		t.Errorf("left (-want +got):\n%s", diff)
	}
	if left := query(t, h, history.Filter{IDs: []core.JobID{2, 3}}); len(left) != 0 {
		t.Errorf("by their numbers %v are still found", ids(left))
	}
}

func TestOnlyWhatIsKeptElsewhereIsDropped(t *testing.T) {
	_, h := pastOfFour(t)
	_, mark, err := h.Ended(nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	kept := func(context.Context) (history.Mark, error) { return mark, nil }
	if dropped := prune(t, h, history.Retention{MaxAge: 1, Kept: kept}, at(1000)); dropped != 1 {
		t.Errorf("%d records were dropped, want the one that is kept elsewhere", dropped)
	}
	away := errors.New("away")
	unknown := func(context.Context) (history.Mark, error) { return nil, away }
	if dropped, err := h.PruneOnce(t.Context(), history.Retention{MaxAge: 1, Kept: unknown}, at(1000)); dropped != 0 || !errors.Is(err, away) {
		t.Errorf("while nobody knows, %d were dropped (%v)", dropped, err)
	}
}

func TestRecordsComeInTheOrderOfTheirEnds(t *testing.T) {
	_, h := pastOfFour(t)
	var got []core.JobID
	var mark history.Mark
	for {
		jobs, next, err := h.Ended(mark, 3)
		if err != nil {
			t.Fatal(err)
		}
		if len(jobs) == 0 {
			break
		}
		got, mark = append(got, ids(jobs)...), next
	}
	if diff := cmp.Diff([]core.JobID{2, 3, 4, 1}, got); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}
