package readahead

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func upTo(n int) func(func(int) bool) {
	return func(yield func(int) bool) {
		for i := 0; i < n && yield(i); i++ {
		}
	}
}

func TestResultsKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for n := range 3 * maxAhead {
			laterFinishFirst := func(i int) int {
				time.Sleep(time.Duration(n-i) * time.Second)
				return i
			}
			if got := slices.Collect(Map(upTo(n), laterFinishFirst)); !slices.Equal(got, slices.Collect(upTo(n))) {
				t.Errorf("%d parts: got %v", n, got)
			}
		}
	})
}

func TestNoConversionOutlivesTheIteration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var started, ended atomic.Int32
		for range Map(upTo(1000), func(i int) int {
			started.Add(1)
			time.Sleep(time.Duration(i) * time.Second)
			ended.Add(1)
			return i
		}) {
			break
		}
		if started.Load() != ended.Load() || started.Load() > maxAhead {
			t.Errorf("%d conversions started and %d ended", started.Load(), ended.Load())
		}
	})
}

func TestPanicReachesTheCaller(t *testing.T) {
	defer func() {
		if got := recover(); got != "broken" {
			t.Errorf("recovered %v", got)
		}
	}()
	_ = slices.Collect(Map(upTo(100), func(int) int { panic("broken") }))
}
