// Package readcache shares the results of API reads among the console's pages, and paces their refresh so that open
// pages take a fixed share of a controller's time. It knows nothing of permissions: a key must name who may see its result.
package readcache

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
)

const (
	budget     = 0.03             // the fraction of time during which background reads are in progress
	reuse      = 20               // a user's own request accepts a result that is this many times as old as it took
	idle       = 15 * time.Second // without a request, after which an entry is dropped
	maxAge     = time.Minute      // of a result whose index is current; priorities change with time alone
	maxEntries = 4096
)

// Cache is ready to use as its zero value.
type Cache struct {
	mu      sync.Mutex
	entries map[string]*entry // guarded by mu, like the rest
	weight  float64           // the sum of the square roots of the entries' costs in seconds
	swept   time.Time
	changed time.Time
}

type entry struct {
	turn chan struct{} // held while the value is checked or fetched

	value    any // guarded by the cache's mu, like the rest
	index    uint64
	at, used time.Time
	cost     time.Duration
}

// Read describes one read.
type Read struct {
	Key        string
	Index      uint64        // the current log index, if the result depends on the replicated state alone
	Background bool          // a page is refreshing itself
	Every      time.Duration // a fixed lifetime, for a read that mostly waits; 0: by its cost
}

// Result is shared, so its Value must not be modified.
type Result struct {
	Value   any
	At      time.Time // when the read began
	Current bool      // the state has not changed since
}

// Invalidate makes the next foreground read of every key fetch again.
func (c *Cache) Invalidate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changed = time.Now()
}

// Get calls fetch unless it has a recent result. Errors are never shared: they may be about the caller.
func (c *Cache) Get(ctx context.Context, r Read, fetch func() (any, error)) (Result, error) {
	e := c.entry(r.Key)
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	case <-ctx.Done():
		return Result{}, core.Errorf(core.Unavailable, "the controller did not answer in time")
	}
	if result, usable := c.cached(e, r); usable {
		return result, nil
	}
	began := time.Now()
	value, err := fetch()
	if err != nil {
		return Result{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.value, e.index, e.at = value, r.Index, began; r.Every == 0 {
		// One slow answer, as during an election, must not stop the updates for minutes.
		e.cost = min(time.Since(began), cmp.Or(2*e.cost, time.Second/4))
	}
	return Result{value, began, true}, nil
}

// cached makes intervals proportional to the square root of the cost, which gives the least total age within the budget.
func (c *Cache) cached(e *entry, r Read) (_ Result, usable bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	result, life := Result{e.value, e.at, r.Index != 0 && r.Index == e.index}, reuse*e.cost
	if r.Background {
		life = max(time.Second, life, time.Duration(math.Sqrt(e.cost.Seconds())*c.weight/budget*float64(time.Second)))
	} else if !e.at.After(c.changed) {
		return result, false
	}
	if result.Current {
		life = max(life, maxAge)
	}
	return result, time.Since(e.at) < cmp.Or(r.Every, life)
}

func (c *Cache) entry(key string) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(c.swept) >= time.Second {
		kept := map[string]*entry{}
		c.swept, c.weight = now, 0
		for key, e := range c.entries {
			if now.Sub(e.used) < idle {
				kept[key], c.weight = e, c.weight+math.Sqrt(e.cost.Seconds())
			}
		}
		c.entries = kept
	}
	e := c.entries[key]
	if e == nil {
		if e = (&entry{turn: make(chan struct{}, 1)}); len(c.entries) < maxEntries {
			c.entries[key] = e
		}
	}
	e.used = now
	return e
}
