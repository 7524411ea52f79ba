// Package pace keeps plugins within half of a small cgroup CPU quota.
//
// The kernel stops every thread of a cgroup that has used up its quota, whatever their priorities. Below one CPU, a
// single busy thread therefore delays Raft's heartbeats. Work that can wait must pause before the quota runs out.
package pace

import (
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// rereadAfter is how soon a changed quota takes effect.
const rereadAfter = 2 * time.Second

// Pacer is a token bucket of CPU time that all plugins of a process share. It is safe for concurrent use. A nil Pacer
// never pauses.
type Pacer struct {
	read   func() Quota
	latest atomic.Pointer[reading]

	mu  sync.Mutex
	due time.Time // guarded by mu; when the CPU time charged so far has been earned
}

type reading struct {
	Quota
	at time.Time
}

// New returns a Pacer that follows the quota of this process's cgroup.
func New() *Pacer { return For(func() Quota { return ReadQuota(os.DirFS("/")) }) }

// For returns a Pacer that follows the quota that read returns.
func For(read func() Quota) *Pacer { return &Pacer{read: read} }

// quota returns the quota, and whether one thread can exhaust it.
func (p *Pacer) quota(now time.Time) (Quota, bool) {
	if p == nil {
		return Quota{}, false
	}
	latest := p.latest.Load()
	if latest == nil || now.Sub(latest.at) > rereadAfter {
		latest = &reading{p.read(), now}
		p.latest.Store(latest)
	}
	return latest.Quota, latest.Time < latest.Period
}

// Charge counts CPU time that was just used, and returns how long the caller must pause. Work runs in bursts of a
// quarter of the quota, twice in a period.
func (p *Pacer) Charge(now time.Time, used time.Duration) (pause time.Duration) {
	quota, small := p.quota(now)
	if !small {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if full := now.Add(-quota.Period / 2); p.due.Before(full) {
		p.due = full
	}
	p.due = p.due.Add(time.Duration(2 * float64(used) / quota.cpus()))
	if p.due.Before(now) {
		return 0
	}
	return p.due.Sub(now) + quota.Period/2
}
