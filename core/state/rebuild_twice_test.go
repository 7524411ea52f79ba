package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func (r *replica) restoreAgain(saved []byte, restore core.RestoreState) core.Rebuild {
	r.now = r.now.Add(time.Hour)
	restore.Upload = r.uploadPacked(r.pack(nil, saved))
	one[core.Restored](r, restore)
	r.restart()
	return r.View().Rebuild()
}

func TestRepeatedRestoreKeepsTheTimeOfTheFirst(t *testing.T) {
	lost := billedSite(t)
	saved := snapshot(t, lost.Store)
	r, _ := lost.rebuildNow(saved)
	first := r.View().Rebuild()

	again := r.restoreAgain(saved, core.RestoreState{Foreign: true, ClusterID: "lost"})
	want(t, "the first restore", again.FirstAt.Equal(first.At), true)
	want(t, "this restore", again.At.After(first.At), true)
	want(t, "no previous rebuild", again.Previous == nil, true)

	other := r.restoreAgain(saved, core.RestoreState{Foreign: true, ClusterID: "another"})
	want(t, "another cluster's first restore", other.FirstAt.Equal(other.At), true)

	unnamed := r.restoreAgain(saved, core.RestoreState{Foreign: true})
	want(t, "a snapshot without a cluster", unnamed == core.Rebuild{}, true)
}

func TestBackupOfARebuiltClusterBringsItsRebuild(t *testing.T) {
	lost := billedSite(t)
	r, _ := lost.rebuildNow(snapshot(t, lost.Store))
	first, saved := r.View().Rebuild(), snapshot(t, r.Store)
	want(t, "it waits for nodes", first.WaitUntil.IsZero(), false)

	own := r.restoreAgain(saved, core.RestoreState{})
	want(t, "after a restore of its own", own.ClusterID, "lost")
	want(t, "it waits no longer", own.WaitUntil.IsZero(), true)

	previous := r.restoreAgain(saved, core.RestoreState{Foreign: true, ClusterID: "rebuilt"}).Previous
	if previous == nil {
		t.Fatal("the first rebuild is forgotten")
	}
	want(t, "its cluster", previous.ClusterID, "lost")
	want(t, "its time", previous.At.Equal(first.At), true)
	want(t, "its wait", previous.WaitUntil.IsZero(), true)
	want(t, "its predecessors", previous.Earlier, "")
}
