// Package avoid is the leader's record of the nodes on which jobs would not start: those that cannot find a user, and
// those whose spool hangs. Dispatch writes it from the agents' messages, and the scheduler keeps jobs off these nodes.
//
// Nothing here is in the log. Each entry is a lease that the node's heartbeats renew, so it ends with its cause, and a
// new leader learns it from the agents.
package avoid

import (
	"iter"
	"maps"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

const (
	// MaxUsers bounds the missing users that one node reports.
	MaxUsers = 256

	// launchTime exceeds a node's wait for its name service. A job that is older has found its user.
	launchTime = time.Minute

	summaryLife = 2 * time.Second
)

// View is the part of a state.View that this package reads.
type View interface {
	Time() time.Time
	Allocated() iter.Seq[*core.Job]
	PendingOf(user string) iter.Seq[*core.Job]
}

// Table is safe for concurrent use.
type Table struct {
	Lease time.Duration // for which an entry outlives its last renewal

	mu         sync.Mutex
	users      map[string]*missingUser // guarded by mu, the values too; by name
	hungSpools leases                  // guarded by mu
	summary    *Summary                // guarded by mu; nil: outdated
	summaryAt  time.Time               // guarded by mu
	editions   uint64                  // guarded by mu
}

// leases has the end of each node's lease.
type leases map[string]time.Time

type missingUser struct {
	nodes    leases
	missedAt time.Time // when the last of them was added, in cluster time
	ranSince bool      // a job has started elsewhere since
}

// NoteMissing records or renews that a node cannot find a user.
func (t *Table) NoteMissing(view View, node, name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	user := lazymap.Get(&t.users, name, func() *missingUser { return &missingUser{} })
	if isNew := t.renew(&user.nodes, node); isNew {
		user.missedAt = view.Time()
		user.ranSince = false
	}
}

// NoteHungSpool records or renews that a node's spool hangs.
func (t *Table) NoteHungSpool(node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.renew(&t.hungSpools, node)
}

// renew requires mu.
func (t *Table) renew(of *leases, node string) (isNew bool) {
	_, known := (*of)[node]
	lazymap.Set(of, node, time.Now().Add(t.Lease))
	if !known {
		t.summary = nil
	}
	return !known
}

// NoteRun records that a job's processes have run.
func (t *Table) NoteRun(job *core.Job) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.noteRun(job)
}

func (t *Table) noteRun(job *core.Job) {
	if user := t.users[job.Spec.User]; user != nil && job.StartedAt.After(user.missedAt) {
		user.ranSince = true
	}
}

// Summary returns the nodes to avoid. It has every new entry at once, and other changes within two seconds.
func (t *Table) Summary(view View) *Summary {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.summary != nil && time.Since(t.summaryAt) < summaryLife {
		return t.summary
	}
	t.expire()
	if len(t.users) > 0 {
		for job := range view.Allocated() {
			if job.State == core.JobRunning && view.Time().Sub(job.StartedAt) >= launchTime {
				t.noteRun(job)
			}
		}
	}
	t.editions++
	t.summary = t.summarize()
	t.summaryAt = time.Now()
	return t.summary
}

// expire requires mu.
func (t *Table) expire() {
	now := time.Now()
	hasEnded := func(_ string, end time.Time) bool { return !now.Before(end) }
	maps.DeleteFunc(t.hungSpools, hasEnded)
	for name, user := range t.users {
		maps.DeleteFunc(user.nodes, hasEnded)
		if len(user.nodes) == 0 {
			delete(t.users, name)
		}
	}
}
