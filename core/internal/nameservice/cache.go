package nameservice

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	failureLife   = 2 * time.Second // until a failed lookup is repeated
	lastKnownLife = time.Hour       // for which the last answer accompanies failed lookups
	maxEntries    = 10_000          // in each cache

	// A slow answer lives for a multiple of its lookup's time, up to accountLife. A request needs several answers at
	// once, and would otherwise always find one of them expired.
	slowLifeFactor = 4
)

// query is one question to the name service.
type query[K comparable, V any] struct {
	subject string // names the key in messages
	key     K
	life    time.Duration // of an answer
	lookup  func(K) (V, error)
}

// cache holds the answers to one kind of query. The zero value is ready.
type cache[K comparable, V any] struct {
	mu      sync.Mutex
	entries map[K]*entry[V] // guarded by mu, with their contents
}

type entry[V any] struct {
	value   V // of the last lookup that succeeded
	foundAt time.Time

	err          error     // of the last lookup
	failingSince time.Time // the first lookup after the last success
	until        time.Time // of the next lookup
	edition      uint64    // of the local files, when the last lookup began

	waited <-chan struct{} // closed once callers need not wait for the running lookup any more; nil: none runs
}

// get answers a query from the cache, or from a lookup that concurrent callers share.
func (c *cache[K, V]) get(b *backlog, q query[K, V]) (value V, _ error) {
	edition := b.files.edition()
	c.mu.Lock()
	e := c.entryOf(q.key)
	isOutdated := e.edition < edition && e.waited == nil
	if isOutdated || !time.Now().Before(e.until) {
		e.edition = edition
		c.refresh(b, q, e)
	}
	waited := e.waited
	c.mu.Unlock()

	if waited != nil {
		<-waited
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(e.foundAt) <= lastKnownLife {
		value = e.value
	}
	if e.err != nil {
		return value, failure{error: e.err, since: e.failingSince}
	}
	return value, nil
}

// entryOf requires mu.
func (c *cache[K, V]) entryOf(key K) *entry[V] {
	e := c.entries[key]
	if e != nil {
		return e
	}
	if c.entries == nil || len(c.entries) >= maxEntries {
		c.entries = map[K]*entry[V]{}
	}
	e = new(entry[V])
	c.entries[key] = e
	return e
}

// refresh starts a lookup, if the backlog permits one. The caller holds mu.
func (c *cache[K, V]) refresh(b *backlog, q query[K, V], e *entry[V]) {
	now := time.Now()
	if e.err == nil {
		e.failingSince = now
	}
	e.err = ErrNoAnswer
	e.waited = b.start(fmt.Sprint(q.subject, " ", q.key), func() {
		began := time.Now()
		found, err := q.lookup(q.key)
		slowLife := min(slowLifeFactor*time.Since(began), accountLife)
		c.store(e, found, err, max(q.life, slowLife))
	})
	if e.waited != nil {
		e.until = now.Add(b.wait + repeatEvery)
	}
}

func (c *cache[K, V]) store(e *entry[V], found V, err error, life time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if e.err == nil {
		e.failingSince = now
	}
	e.err = err
	e.waited = nil
	if err != nil {
		e.until = now.Add(failureLife)
		return
	}
	e.value = found
	e.foundAt = now
	e.until = now.Add(life)
}

// failure is the error of a lookup.
type failure struct {
	error
	since time.Time
}

func (f failure) Unwrap() error { return f.error }

// FailingFor returns for how long the lookup that returned err has had no success, or 0 for another error.
func FailingFor(err error) time.Duration {
	if failed, ok := errors.AsType[failure](err); ok {
		return time.Since(failed.since)
	}
	return 0
}
