// Package loglimit keeps clients that retry from filling the log.
package loglimit

import (
	"sync"
	"time"
)

// maxLoggedRefusals is how many refusals are logged in a minute.
const maxLoggedRefusals = 100

// Refusals limits log lines about clients that keep retrying to one a minute each.
type Refusals struct {
	mu    sync.Mutex
	seen  map[string]bool // guarded by mu
	since time.Time       // guarded by mu
}

// First reports whether to log a refusal.
func (l *Refusals) First(key string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.since) > time.Minute {
		l.seen, l.since = map[string]bool{}, time.Now()
	}
	if l.seen[key] || len(l.seen) >= maxLoggedRefusals {
		return false
	}
	l.seen[key] = true
	return true
}
