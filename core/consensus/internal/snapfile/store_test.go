package snapfile

import (
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestSnapshotsOfOneIndexGetDistinctNames(t *testing.T) {
	store, err := Open(t.TempDir(), hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	names := map[string]bool{}
	for range 50 {
		sink, err := store.Create(raft.SnapshotVersionMax, 4, 2, raft.Configuration{}, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		if names[sink.ID()] {
			t.Errorf("two snapshots are named %s", sink.ID())
		}
		names[sink.ID()] = true
		if err := sink.Cancel(); err != nil {
			t.Fatal(err)
		}
	}
}
