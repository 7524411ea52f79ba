package scheduler

import (
	"testing"
	"time"
)

// busy runs cycles back to back, each as long as took, for a minute of waiting and
// working, and returns the share of it that they took. Jobs may end all the time.
func busy(took time.Duration, started int, ending bool) float64 {
	var p cycleLimiter
	began := time.Unix(0, 0)
	now, worked := began, time.Duration(0)
	for now.Sub(began) < time.Minute {
		now = now.Add(took)
		worked += took
		least, most := p.pause(now, took, started)
		if ending {
			most = least
		}
		now = now.Add(most)
	}
	return float64(worked) / float64(now.Sub(began))
}

func TestPaceLeavesTimeToOthers(t *testing.T) {
	for name, c := range map[string]struct {
		took    time.Duration
		started int
		ending  bool
		most    float64
	}{
		"short cycles that start jobs":             {time.Millisecond, 1, true, 1},
		"long cycles that start jobs":              {time.Second, 1, true, 0.5},
		"cycles of 25 ms that start jobs":          {25 * time.Millisecond, 1, true, 0.21},
		"short cycles that start nothing":          {100 * time.Microsecond, 0, false, 0.11},
		"cycles of 10 ms that start nothing":       {10 * time.Millisecond, 0, false, 0.17},
		"cycles of 100 ms that start nothing":      {100 * time.Millisecond, 0, false, 0.51},
		"cycles of 1 s that start nothing":         {time.Second, 0, false, 0.51},
		"cycles that start nothing while jobs end": {time.Millisecond, 0, true, 0.51},
	} {
		t.Run(name, func(t *testing.T) {
			if share := busy(c.took, c.started, c.ending); share > c.most {
				t.Errorf("cycles of %v take %.2f of the time, want at most %.2f", c.took, share, c.most)
			}
		})
	}
}

func TestPaceKeepsAnIdleClusterPrompt(t *testing.T) {
	var p cycleLimiter
	now := time.Unix(0, 0)
	for range 1000 { // a job a second, with a look before it and one after it
		now = now.Add(time.Second)
		for range 2 {
			if _, most := p.pause(now, time.Millisecond, 0); most > 0 {
				t.Fatalf("rests for %v", most)
			}
		}
	}
}

func TestPaceTakesSingleLongCyclesForNoLargeCluster(t *testing.T) {
	var p cycleLimiter
	for i := range 100 {
		took := []time.Duration{time.Millisecond, 30 * time.Millisecond, 30 * time.Millisecond}[i%3]
		if _, most := p.pause(time.Unix(int64(i), 0), took, 1); most > took {
			t.Fatalf("rests for %v after a cycle of %v", most, took)
		}
	}
}

func TestPaceRestsAtMostASecond(t *testing.T) {
	var p cycleLimiter
	if _, most := p.pause(time.Unix(0, 0), time.Minute, 1); most > time.Second {
		t.Errorf("rests for %v", most)
	}
}
