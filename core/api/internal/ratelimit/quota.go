package ratelimit

import "sync"

// Quota counts the concurrent uses of a resource by key, such as a user's name. The zero value is ready, and it is safe
// for concurrent use.
type Quota struct {
	mu   sync.Mutex
	used map[string]int // guarded by mu
}

// Take counts a use until release is called, or returns nil if the key has limit of them.
func (q *Quota) Take(key string, limit int) (release func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.used[key] >= limit {
		return nil
	}
	if q.used == nil {
		q.used = map[string]int{}
	}
	q.used[key]++
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		if q.used[key]--; q.used[key] == 0 {
			delete(q.used, key)
		}
	}
}
