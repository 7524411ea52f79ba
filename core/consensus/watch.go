package consensus

import (
	"sync"
	"time"
)

// The operations that say most of how a member does. Config.Timed hears of others too.
const (
	OperationAppend   = "append to log" // with its flush to the disk
	OperationApply    = "apply entry"
	OperationSnapshot = "finish snapshot"
)

// watch knows which operations on the disk and on the state machine are under way and
// since when. In hashicorp/raft a leader whose store or state machine hangs goes on
// sending heartbeats, and no public call tells: only the wrappers that feed this do.
type watch struct {
	life  *mortality
	now   func() time.Time
	timed func(operation string, took time.Duration) // may be nil

	mu       sync.Mutex
	next     uint64               // guarded by mu
	running  map[uint64]operation // guarded by mu
	restores int                  // guarded by mu; state machine restores under way
	moved    time.Time            // guarded by mu; when the last entry was applied or the last bytes of a snapshot came
	applied  time.Time            // guarded by mu; see applyAdvanced
}

// operation is one call into a store or the state machine.
type operation struct {
	kind  string // the death it causes by not returning
	name  string
	since time.Time
}

func newWatch(life *mortality, now func() time.Time) *watch {
	return &watch{life: life, now: now, running: make(map[uint64]operation)}
}

// begin notes an operation; the returned function ends it.
func (w *watch) begin(kind, name string) (since time.Time, end func()) {
	since = w.now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.next++
	key := w.next
	w.running[key] = operation{kind: kind, name: name, since: since}
	return since, func() {
		w.took(name, since)
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.running, key)
	}
}

// took tells who wants to know that an operation is done.
func (w *watch) took(operation string, since time.Time) {
	if w.timed != nil {
		w.timed(operation, w.now().Sub(since))
	}
}

// oldest returns the operation that has been running longest.
func (w *watch) oldest() (oldest operation, found bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, op := range w.running {
		if !found || op.since.Before(oldest.since) {
			oldest, found = op, true
		}
	}
	return oldest, found
}

// overdue returns an operation that has not advanced for longer than limit, by the clock of age.
func (w *watch) overdue(limit time.Duration, age func(since time.Time) time.Duration) (oldest operation, found bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, op := range w.running {
		advancing := op.name == OperationApply && age(w.applied) <= limit
		if age(op.since) > limit && !advancing && (!found || op.since.Before(oldest.since)) {
			oldest, found = op, true
		}
	}
	return oldest, found
}

// applyAdvanced notes that the entry under way is slow, and does not hang.
func (w *watch) applyAdvanced() {
	now := w.now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.moved, w.applied = now, now
}

// isApplyAdvancing reports whether that was so within the last limit.
func (w *watch) isApplyAdvancing(limit time.Duration) bool {
	now := w.now()
	w.mu.Lock()
	defer w.mu.Unlock()
	return now.Sub(w.applied) <= limit
}

// restoring notes that the state machine takes on a snapshot, which may take long and
// holds up Raft's main loop while it does.
func (w *watch) restoring() (since time.Time, end func()) {
	since = w.now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.restores++
	return since, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.restores--
	}
}

// isRestoring reports whether the state machine takes on a snapshot.
func (w *watch) isRestoring() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.restores > 0
}

// progressed notes that an entry was applied, or that bytes of a snapshot came.
func (w *watch) progressed() {
	now := w.now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.moved = now
}

// progressing reports whether that was so within the last limit. Receiving a snapshot holds
// up the main loop, and so does a log to be replayed, which it reads and hands over.
func (w *watch) progressing(limit time.Duration) bool {
	now := w.now()
	w.mu.Lock()
	defer w.mu.Unlock()
	return now.Sub(w.moved) < limit
}
