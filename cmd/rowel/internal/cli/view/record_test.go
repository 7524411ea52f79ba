package view

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestElapsedOfAFinishedJobIgnoresTheReadersClock(t *testing.T) {
	start := time.Unix(1_800_000_000, 0)
	finished := Record{Job: &core.Job{StartedAt: start, EndedAt: start.Add(time.Hour)}}
	running := Record{Job: &core.Job{StartedAt: start}}
	for _, since := range []time.Duration{-time.Minute, time.Minute, 2 * time.Hour} {
		if got := finished.Elapsed(start.Add(since)); got != time.Hour {
			t.Errorf("%s after its start, a finished job has %s", since, got)
		}
		if got := running.Elapsed(start.Add(since)); got != max(since, 0) {
			t.Errorf("%s after its start, a running job has %s", since, got)
		}
	}
}
