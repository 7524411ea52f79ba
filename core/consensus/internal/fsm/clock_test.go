package fsm

import (
	"testing"
	"time"
)

func TestClockRunsAtHalfSpeedUntilTheWallClockCatchesUp(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	now := start
	clock := &Clock{Now: func() time.Time { return now }}
	if got := clock.Stamp(); !got.Equal(start) {
		t.Fatalf("the first stamp is %v, want %v", got, start)
	}
	clock.atLeast(start.Add(time.Hour))
	for _, step := range []struct{ wall, want time.Duration }{
		{0, time.Hour},
		{2 * time.Second, time.Hour + time.Second},
		{time.Hour, 90 * time.Minute},
		{2 * time.Hour, 2 * time.Hour},
		{3 * time.Hour, 3 * time.Hour},
		{time.Hour, 3 * time.Hour}, // the wall clock is set back
		{2 * time.Hour, 210 * time.Minute},
	} {
		now = start.Add(step.wall)
		latest, read := clock.Latest(), clock.Read()
		if !clock.Latest().Equal(latest) {
			t.Errorf("at %v, reading the clock has set it", step.wall)
		}
		if stamp := clock.Stamp(); stamp.Sub(start) != step.want || !read.Equal(stamp) {
			t.Errorf("at %v: read %v and stamped %v, want %v", step.wall, read.Sub(start), stamp.Sub(start), step.want)
		}
	}
}
