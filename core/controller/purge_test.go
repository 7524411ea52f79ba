package controller

import (
	"testing"
	"time"
)

func TestLateReportedJobIsNotForgottenAtOnce(t *testing.T) {
	var minute uint64
	f := &purger{
		retention: time.Hour,
		history:   func() uint64 { return minute },
		clock:     func() time.Time { return time.Unix(int64(60*minute), 0) },
	}
	for minute = 1; minute < 100; minute++ {
		if got, want := f.settledIndex(), minute-min(minute, 10); got != want || len(f.recorded) > 11 {
			t.Fatalf("minute %d: forgets up to index %d with %d samples, want %d", minute, got, len(f.recorded), want)
		}
	}
}
