package raftstate

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestFollowerIsSyncedOnlyByWhatItsLeaderKnows(t *testing.T) {
	var f Freshness
	now := time.Unix(1000, 0)
	receive := func(after time.Duration, term, prevTerm, prev, commit uint64) {
		now = now.Add(after)
		f.Record(&raft.AppendEntriesRequest{Term: term, PrevLogTerm: prevTerm, PrevLogEntry: prev, LeaderCommitIndex: commit}, now)
	}
	wantSynced := func(why string, applied uint64, want time.Time) {
		t.Helper()
		if got := f.Advance(applied, time.Time{}); !got.Equal(want) {
			t.Errorf("%s: synced at %v, want %v", why, got, want)
		}
	}
	const step = 300 * time.Millisecond

	receive(0, 2, 1, 50, 10)
	receive(step, 2, 1, 50, 10)
	receive(step, 2, 2, 51, 10)
	wantSynced("a restarted leader has committed only up to its snapshot", 10, time.Time{})

	receive(step, 2, 2, 51, 51)
	first := now.Add(-step)
	wantSynced("the log is not applied", 50, time.Time{})
	receive(step, 2, 2, 60, 60)
	wantSynced("a follower that lags", 51, first)
	wantSynced("all is applied", 60, first.Add(step))

	stopped := now
	receive(time.Minute, 2, 2, 60, 60)
	receive(time.Millisecond, 2, 2, 60, 60)
	wantSynced("requests that waited while the process was stopped", 60, stopped)

	receive(step, 1, 1, 60, 60)
	wantSynced("a deposed leader", 60, stopped)

	receive(2*time.Second, 2, 2, 60, 60)
	receive(2*time.Second, 2, 2, 60, 60)
	wantSynced("a slow leader", 60, now.Add(-2*time.Second))
}
