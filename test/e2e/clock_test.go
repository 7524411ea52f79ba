package e2e

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestTimeOfTheClusterNeverGoesBack sets the clock of a lone controller forward and back: jobs are
// submitted at times that never go back, and go on with the clock once that has caught up.
func TestTimeOfTheClusterNeverGoesBack(t *testing.T) {
	t.Parallel()
	if !canShiftClock {
		testenv.Missing(t, "amd64 to shift the clock of a process")
	}
	c := newCluster(t, 1, "")
	submittedAt := func() time.Time {
		jobs, _, err := c.client.Job(t.Context(), core.JobRef{ID: c.submit(c.script("clock", ""))[0]}, false)
		if err != nil {
			t.Fatal(err)
		}
		return jobs[0].SubmittedAt
	}
	shift := func(by time.Duration) {
		if err := shiftClock(c.replicas[0].daemon(), by); err != nil {
			t.Fatal(err)
		}
	}
	first := submittedAt()
	if off := time.Since(first).Abs(); off > time.Minute {
		t.Errorf("submitted %v away from now", off)
	}
	shift(time.Hour)
	ahead := submittedAt()
	if off := ahead.Sub(first); off < time.Hour || off > time.Hour+time.Minute {
		t.Errorf("the clock went forward by an hour, the cluster's time by %v", off)
	}
	shift(-time.Hour)
	if now := submittedAt(); now.Before(ahead) {
		t.Errorf("the cluster's time went back by %v", ahead.Sub(now))
	}
	shift(2 * time.Hour)
	if now := submittedAt(); now.Sub(ahead) < time.Hour {
		t.Errorf("the cluster's time went on by %v, want an hour", now.Sub(ahead))
	}
}
