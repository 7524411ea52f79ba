package retry

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestDelaysDoubleUpToTheLimitAndFillTheirJitterRange(t *testing.T) {
	nominal := []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 5 * time.Second, 5 * time.Second}
	for _, jitter := range []Jitter{NoJitter, QuarterJitter, HalfJitter, FullJitter} {
		backoff := New(time.Second, 5*time.Second, jitter)
		samples := make([][]time.Duration, len(nominal))
		for range 1000 {
			for i := range nominal {
				samples[i] = append(samples[i], backoff.Next())
			}
			backoff.Reset()
		}
		for i, high := range nominal {
			width := time.Duration(float64(jitter) * float64(high))
			low, shortest, longest := high-width, slices.Min(samples[i]), slices.Max(samples[i])
			if shortest < low || longest > high || longest-shortest < width*9/10 {
				t.Errorf("jitter %v: delay %d ranges from %v to %v, want %v to %v", jitter, i, shortest, longest, low, high)
			}
		}
	}
}

func TestLimitCapsTheFirstDelay(t *testing.T) {
	if got := New(time.Minute, time.Second, NoJitter).Next(); got != time.Second {
		t.Errorf("first delay %v, want 1s", got)
	}
}

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		start := time.Now()
		if ok := Sleep(ctx, time.Second); !ok || time.Since(start) != time.Second {
			t.Errorf("a short sleep returned %v after %v", ok, time.Since(start))
		}
		if ok := Sleep(ctx, time.Hour); ok || time.Since(start) != time.Minute {
			t.Errorf("an interrupted sleep returned %v after %v", ok, time.Since(start))
		}
	})
}
