package api

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCachedLookupsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache expiring[int, int]
		lookups := 0
		get := func(key int) int { return cache.get(key, time.Second, func() int { lookups++; return lookups }) }
		if got := [...]int{get(1), get(2), get(1)}; got != [...]int{1, 2, 1} {
			t.Errorf("within a second: %v", got)
		}
		if time.Sleep(time.Second); get(1) != 3 {
			t.Error("an expired value was used")
		}
		for key := range 2 * maxAccounts {
			get(key)
		}
		if len(cache.known) > maxAccounts {
			t.Errorf("the cache has %d entries", len(cache.known))
		}
	})
}
