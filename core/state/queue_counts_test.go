package state

import (
	"maps"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// checkQueueIndexes is part of checkInvariants.
func checkQueueIndexes(t *testing.T, v *View, jobs []*core.Job) {
	t.Helper()
	queued, pending, owned := map[string]Counts{}, map[string][]*core.Job{}, false
	for _, j := range jobs {
		if counts := queued[j.Spec.Partition]; !j.State.Terminal() {
			db.AddCount(&counts, j)
			queued[j.Spec.Partition] = counts
		}
		ofUser := pending[j.Spec.User]
		if j.State == core.JobPending {
			ofUser = append(ofUser, j)
		}
		pending[j.Spec.User] = ofUser
		owned = owned || j.State.Allocated() && j.Spec.On().ExclusiveUser
	}
	if got := maps.Collect(v.QueuedByPartition()); !maps.Equal(got, queued) {
		t.Errorf("counts by partition: %v, want %v", got, queued)
	}
	for user, want := range pending {
		if got := slices.Collect(v.PendingOf(user)); !slices.Equal(got, want) {
			t.Errorf("pending jobs of %s: %v, want %v", user, got, want)
		}
	}
	if v.HasOwnedNodes() != owned {
		t.Errorf("HasOwnedNodes is %v", !owned)
	}
}
