package failstop

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/cputime"
)

// The operations that have metrics.
const (
	OperationAppend   = "append to log"
	OperationApply    = "apply entry"
	OperationSnapshot = "finish snapshot"
)

// The loops of the core, by the names that messages and metrics give them.
const (
	LoopRaft  = "raft"
	LoopApply = "apply"
	LoopStore = "raft store"
)

// Operations tracks the running calls into the stores and the state machine. A hashicorp/raft leader keeps sending
// heartbeats while one of them hangs, and its API does not reveal that.
type Operations struct {
	Failure  *Latch
	timed    func(operation string, took time.Duration) // may be nil
	applying applyProgress

	mu           sync.Mutex
	next         uint64               // guarded by mu
	running      map[uint64]operation // guarded by mu
	restores     int                  // guarded by mu; state machine restores under way
	lastProgress time.Time            // guarded by mu; of an Apply or a snapshot's transfer
	applied      time.Time            // guarded by mu; see applyAdvanced
}

type operation struct {
	kind  string // the kind of Death if it hangs
	name  string
	since time.Time
}

// NewOperations returns a tracker. timed may be nil, and machine may implement progressCounter.
func NewOperations(failure *Latch, timed func(string, time.Duration), machine any) *Operations {
	return &Operations{Failure: failure, timed: timed, applying: applyProgress{machine: machine}, running: make(map[uint64]operation)}
}

// Begin records the start of an operation. The returned function records its end.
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

// applyAdvanced records that the running Apply is slow but not hung.
func (w *Operations) applyAdvanced() {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastProgress, w.applied = now, now
}

func (w *Operations) isApplyAdvancing(limit time.Duration) bool {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	return now.Sub(w.applied) <= limit
}

// BeginRestore records the start of a restore, which blocks raft's main loop and has no time limit.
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

// IsRestoring reports whether the state machine is being restored.
func (w *Operations) IsRestoring() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.restores > 0
}

// Progressed records that an entry was applied, or that part of a snapshot was transferred.
func (w *Operations) Progressed() {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastProgress = now
}

// progressing reports recent progress. Receiving a snapshot and replaying the log both block raft's main loop.
func (w *Operations) progressing(limit time.Duration) bool {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	return now.Sub(w.lastProgress) < limit
}

// progressCounter is a state machine that counts its work. Progress must not block, and runs concurrently with Apply.
type progressCounter interface {
	// Progress returns a number that changes while Apply reads or writes records.
	Progress() uint64
}

// minRunTime is the CPU time from which a thread counts as having run. One that polls for something uses less.
const minRunTime = 10 * time.Millisecond

// applyProgress tells a slow Apply from a hung one. Every controller applies a committed entry at every start, so
// exiting on a slow one would end the cluster for good. Apply advances while the machine's counter does, and between
// two counts it may use the stall timeout in CPU time.
type applyProgress struct {
	machine any
	running atomic.Pointer[applyThread] // nil between entries
}

// applyThread is one call of Apply. The fields after id belong to the goroutine that calls StallWatchdog.Check.
type applyThread struct {
	id int

	seen       bool
	count      uint64        // the machine's, at the last check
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
	count, cpu := uint64(0), cputime.Thread(t.id)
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
