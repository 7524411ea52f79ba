package core

import (
	"slices"
	"testing"
	"time"
)

func twoRebuilds() Rebuild {
	first := Rebuild{ClusterID: "first", SavedAt: time.Unix(100, 0)}
	return Rebuild{ClusterID: "second", SavedAt: time.Unix(200, 0), Previous: &first}
}

func TestRebuildsAreListedNewestFirst(t *testing.T) {
	var ids []string
	for rebuild := range twoRebuilds().All() {
		ids = append(ids, rebuild.ClusterID)
	}
	if !slices.Equal(ids, []string{"second", "first"}) {
		t.Errorf("got %q", ids)
	}
	if none := slices.Collect(Rebuild{}.All()); len(none) > 0 {
		t.Errorf("a cluster that was not rebuilt has %v", none)
	}
}

func TestNodeIsKnownToHaveWorkedUntilTheFirstSaveThatItHasMissed(t *testing.T) {
	for registeredAt, want := range map[int64]int64{50: 100, 150: 200, 250: 200} {
		if got := twoRebuilds().LastSavedAt(&Node{RegisteredAt: time.Unix(registeredAt, 0)}).Unix(); got != want {
			t.Errorf("registered at %d: got %d, want %d", registeredAt, got, want)
		}
	}
}

func TestRebuildIsFoundByItsSave(t *testing.T) {
	for savedAt, want := range map[int64]string{100: "first", 150: "", 200: "second"} {
		rebuild, found := twoRebuilds().FromSaveAt(time.Unix(savedAt, 0))
		if rebuild.ClusterID != want || found != (want != "") {
			t.Errorf("saved at %d: got %q, %t", savedAt, rebuild.ClusterID, found)
		}
	}
}
