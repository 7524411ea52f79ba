package readcache

import (
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOpenPagesStayWithinTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache Cache
		var busy atomic.Int64
		var pages sync.WaitGroup
		end := time.Now().Add(time.Hour)
		for page := range 100 {
			key, cost := strconv.Itoa(page%50), time.Millisecond<<(page%10)
			pages.Go(func() {
				for ; time.Now().Before(end); time.Sleep(3 * time.Second) {
					_, _ = cache.Get(t.Context(), Read{Key: key, Background: true}, func() (any, error) {
						time.Sleep(cost)
						return busy.Add(int64(cost)), nil
					})
				}
			})
		}
		pages.Wait()
		if share := float64(busy.Load()) / float64(time.Hour); share < budget/2 || share > 1.1*budget {
			t.Errorf("reads took %.3f of the time, want about %v", share, budget)
		}
	})
}

func TestResultLastsUntilTheStateChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache Cache
		fetches := 0
		want := func(index uint64, value any, failure error) {
			t.Helper()
			time.Sleep(time.Second)
			got, err := cache.Get(t.Context(), Read{Index: index}, func() (any, error) { fetches++; return fetches, failure })
			if got.Value != value || err != failure {
				t.Errorf("got %v, %v, want %v", got.Value, err, value)
			}
		}
		want(1, nil, io.EOF)
		want(1, 2, nil)
		want(1, 2, nil)
		want(2, 3, nil)
		cache.Invalidate()
		want(2, 4, nil)
	})
}
