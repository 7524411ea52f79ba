package failstop

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// The operations that have metrics.
const (
	OperationAppend   = "append to log"
	OperationApply    = "apply entry"
	OperationSnapshot = "finish snapshot"
)

// Operations knows which operations on the disk and on the state machine are under way and
// since when. In hashicorp/raft a leader whose store or state machine hangs goes on
// sending heartbeats, and no public call tells: only the wrappers that feed this do.
type Operations struct {
	Failure  *Latch
	timed    func(operation string, took time.Duration) // may be nil
	applying applyProgress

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

// NewOperations returns a tracker. timed may be nil, and machine may implement progressCounter.
func NewOperations(failure *Latch, timed func(string, time.Duration), machine any) *Operations {
	return &Operations{Failure: failure, timed: timed, applying: applyProgress{machine: machine}, running: make(map[uint64]operation)}
}

// Begin notes an operation; the returned function ends it.
func (w *Operations) Begin(kind, name string) (since time.Time, end func()) {
	since = time.Now()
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
func (w *Operations) took(operation string, since time.Time) {
	if w.timed != nil {
		w.timed(operation, time.Since(since))
	}
}

// Oldest returns the operation that has been running longest.
func (w *Operations) Oldest() (oldest operation, found bool) {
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
func (w *Operations) overdue(limit time.Duration, age func(since time.Time) time.Duration) (oldest operation, found bool) {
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
func (w *Operations) applyAdvanced() {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.moved, w.applied = now, now
}

// isApplyAdvancing reports whether that was so within the last limit.
func (w *Operations) isApplyAdvancing(limit time.Duration) bool {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	return now.Sub(w.applied) <= limit
}

// BeginRestore notes that the state machine takes on a snapshot, which may take long and
// holds up Raft's main loop while it does.
func (w *Operations) BeginRestore() (since time.Time, end func()) {
	since = time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.restores++
	return since, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.restores--
	}
}

// IsRestoring reports whether the state machine takes on a snapshot.
func (w *Operations) IsRestoring() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.restores > 0
}

// Progressed notes that an entry was applied, or that bytes of a snapshot came.
func (w *Operations) Progressed() {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.moved = now
}

// progressing reports whether that was so within the last limit. Receiving a snapshot holds
// up the main loop, and so does a log to be replayed, which it reads and hands over.
func (w *Operations) progressing(limit time.Duration) bool {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	return now.Sub(w.moved) < limit
}

// progressCounter is a Machine that counts its work. Progress must not block, and is called beside Apply.
type progressCounter interface {
	// Progress returns a number that changes while Apply reads or writes records.
	Progress() uint64
}

// minRunTime is the CPU time from which a thread counts as having run. One that polls for something uses less.
const minRunTime = 10 * time.Millisecond

// applyProgress tells an Apply that is slow from one that hangs. A committed entry is applied by every controller at
// every start, so exiting on a slow one would end the cluster for good. An Apply advances while the machine's counter
// does. Between two counts it may use Timing.Stall of CPU time, however long a busy machine takes to grant that.
type applyProgress struct {
	machine any
	running atomic.Pointer[applyThread] // nil between entries
}

// applyThread is one call of Apply. The fields after id belong to the monitor's run goroutine.
type applyThread struct {
	id int

	seen       bool
	count      uint64        // the machine's, at the last look
	cpuAtCount time.Duration // the thread's CPU time when count last changed
	cpu        time.Duration // the thread's CPU time at the last advance
}

// PinThread keeps the calling goroutine on its thread until end, so that the thread's CPU time is that of Apply.
func (w *Operations) PinThread() (end func()) {
	runtime.LockOSThread()
	w.applying.running.Store(&applyThread{id: unix.Gettid()})
	return func() {
		w.applying.running.Store(nil)
		runtime.UnlockOSThread()
	}
}

// advanced reports whether a running Apply has advanced since the last call that returned true.
func (p *applyProgress) advanced(maxCPU time.Duration) bool {
	t := p.running.Load()
	if t == nil {
		return false
	}
	count, cpu := uint64(0), threadCPU(t.id)
	if counter, ok := p.machine.(progressCounter); ok {
		count = counter.Progress()
	}
	switch first := !t.seen; {
	case first || count != t.count:
		t.seen, t.count, t.cpuAtCount, t.cpu = true, count, cpu, cpu
		return !first
	case cpu-t.cpu >= minRunTime && cpu-t.cpuAtCount < maxCPU:
		t.cpu = cpu
		return true
	}
	return false
}

// threadCPU returns the CPU time of a thread of this process, or 0 if it has ended.
func threadCPU(id int) time.Duration {
	const perThreadSchedulerClock = 6 // as in pthread_getcpuclockid
	var used unix.Timespec
	if unix.ClockGettime(int32(^id<<3|perThreadSchedulerClock), &used) != nil {
		return 0
	}
	return time.Duration(used.Nano())
}
