package failstop

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
)

const (
	pingEvery = 250 * time.Millisecond // of the main loop
	fileEvery = 250 * time.Millisecond // between checks of the store's files
)

// StallWatchdog fails the member when the disk, the state machine or Raft's main loop hangs.
type StallWatchdog struct {
	Ops      *Operations
	Timeout  time.Duration // a longer stall is fatal
	Notice   time.Duration // a longer stall makes the member unready
	Tick     time.Duration // between two calls of Check, unless NextCheck allows more
	Stopping func() bool

	pinged atomic.Pointer[time.Time] // when the unanswered ping was sent, nil for none
	hang   atomic.Pointer[operation] // see Hangs

	// The remaining fields belong to the goroutine that calls Check and IsStalled.
	checked    time.Time     // the last call of Check
	rest       time.Duration // by which NextCheck has delayed the next one
	awake      time.Time     // since when this process has not been stopped
	starvation starvation
}

// Check fails the member if Raft has stopped or a stall has outlasted Timeout. It does not block.
func (w *StallWatchdog) Check(r *raft.Raft) {
	now, limit := time.Now(), w.Timeout
	w.noticePause(now)
	if r != nil && r.State() == raft.Shutdown && !w.Stopping() {
		w.Ops.Failure.Fail(DeathRaftStopped, fmt.Errorf("raft shut down unexpectedly"), now)
		return
	}
	if w.Ops.applying.advanced(limit) {
		w.Ops.applyAdvanced()
	}
	w.noteHang(now)
	if op, found := w.Ops.overdue(limit, func(since time.Time) time.Duration { return w.age(now, since) }); found {
		w.Ops.Failure.Fail(op.kind, fmt.Errorf("%s has not returned for %s", op.name, now.Sub(op.since).Round(time.Millisecond)), op.since)
		return
	}
	if sent := w.pinged.Load(); sent != nil && w.age(now, *sent) > limit && !w.isCatchingUp(limit) {
		w.Ops.Failure.Fail(DeathStalledMainLoop, fmt.Errorf("raft's main loop has not responded for %s", now.Sub(*sent).Round(time.Millisecond)), *sent)
	}
}

// noteHang records what has made no progress for Notice. An operation comes first, because it holds up the main loop.
func (w *StallWatchdog) noteHang(now time.Time) {
	op, found := w.Ops.overdue(w.Notice, func(since time.Time) time.Duration { return w.age(now, since) })
	switch {
	case found:
		w.hang.Store(&op)
	case w.isMainLoopStalled(now):
		w.hang.Store(&operation{kind: DeathStalledMainLoop})
	default:
		w.hang.Store(nil)
	}
}

// Hangs reports whether the last Check has found a hang that will be a Death of this kind if it lasts, and names its
// operation. Any goroutine may call it.
func (w *StallWatchdog) Hangs(kind string) (operation string, hangs bool) {
	if op := w.hang.Load(); op != nil && op.kind == kind {
		return op.name, true
	}
	return "", false
}

// NextCheck returns the time until Check is due. A steady member in which nothing is slow checks rarely, but sees any
// stall well before it counts.
func (w *StallWatchdog) NextCheck(steady bool) time.Duration {
	op, running := w.Ops.Oldest()
	sent := w.pinged.Load()
	slow := running && time.Since(op.since) > w.Tick || sent != nil && time.Since(*sent) > w.Tick
	w.rest = 0
	if steady && !slow && w.starvation.since(time.Now().Add(-w.Notice)) == 0 {
		w.rest = max(0, retry.UntilTick(min(pingEvery, w.Notice/3))-w.Tick)
	}
	return w.Tick + w.rest
}

// noticePause detects that the process itself was stopped or starved of CPU. That time does not count as a stall.
func (w *StallWatchdog) noticePause(now time.Time) {
	if now.Sub(w.checked) > w.Notice {
		w.awake = now
	} else if late := now.Sub(w.checked) - w.rest - 2*w.Tick; late > 0 {
		w.starvation.add(now, late)
	}
	w.checked = now
}

// age returns how long this process has run since a time.
func (w *StallWatchdog) age(now, since time.Time) time.Duration {
	if since.Before(w.awake) {
		since = w.awake
	}
	return now.Sub(since) - w.starvation.since(since)
}

// isCatchingUp reports whether the main loop is busy with a snapshot or a long log, which is not a stall.
func (w *StallWatchdog) isCatchingUp(limit time.Duration) bool {
	return w.Ops.IsRestoring() || w.Ops.progressing(limit)
}

// IsStalled reports whether a stall has outlasted Notice.
func (w *StallWatchdog) IsStalled() bool {
	now, notice := time.Now(), w.Notice
	if op, running := w.Ops.Oldest(); running && w.age(now, op.since) > notice {
		return true
	}
	return w.isMainLoopStalled(now)
}

func (w *StallWatchdog) isMainLoopStalled(now time.Time) bool {
	sent := w.pinged.Load()
	return sent != nil && w.age(now, *sent) > w.Notice && !w.isCatchingUp(w.Notice)
}

// Ping keeps a request pending in raft's main loop until ctx is done. Bootstrapping an empty configuration is refused
// in every state, without disk or quorum. GetConfiguration would prove nothing, because it reads a copy.
func (w *StallWatchdog) Ping(ctx context.Context, r *raft.Raft) {
	for ctx.Err() == nil {
		sent := time.Now()
		w.pinged.Store(&sent)
		answered := make(chan struct{})
		go func() { // ends with raft, or with a main loop that hangs
			_ = r.BootstrapCluster(raft.Configuration{}).Error()
			close(answered)
		}()
		if !chans.Await(ctx, answered) {
			return
		}
		w.pinged.Store(nil)
		retry.Tick(ctx, pingEvery)
	}
}

// WatchFile fails the member if the store's file is gone: writes would succeed, and be lost at the next start.
func (w *StallWatchdog) WatchFile(ctx context.Context, replaced func() error) {
	for ctx.Err() == nil {
		if err := replaced(); err != nil {
			w.Ops.Failure.Fail(DeathStoreGone, fmt.Errorf("log store: %w", err), time.Now())
			return
		}
		retry.Tick(ctx, fileEvery)
	}
}

// WatchSnapshot restores deleted snapshot files. A repair whose own files are deleted is repeated.
func (w *StallWatchdog) WatchSnapshot(ctx context.Context, repair func() error) {
	for ctx.Err() == nil && !w.Ops.Failure.Failed() {
		if err := repair(); err != nil && !errors.Is(err, fs.ErrNotExist) {
			w.Ops.Failure.Fail(DeathSnapshotStore, err, time.Now())
		}
		retry.Tick(ctx, fileEvery)
	}
}

// maxDelays bounds the record. It covers several minutes of a process that is throttled ten times a second.
const maxDelays = 4096

// starvation records when this process waited for a CPU, as seen from the monitor's late ticks. That time does not
// count towards a stall: the work is slow, not stuck, and the other controllers are often as short of CPU.
type starvation struct {
	delays []delay // the oldest first
	total  time.Duration
}

type delay struct {
	end    time.Time
	before time.Duration // the total of the earlier ones
}

func (s *starvation) add(now time.Time, length time.Duration) {
	if len(s.delays) == maxDelays {
		s.delays = slices.Delete(s.delays, 0, maxDelays/4)
	}
	s.delays = append(s.delays, delay{now, s.total})
	s.total += length
}

// since returns the total of the delays that ended after t.
func (s *starvation) since(t time.Time) time.Duration {
	i, _ := slices.BinarySearchFunc(s.delays, t.Add(time.Nanosecond), func(d delay, t time.Time) int { return d.end.Compare(t) })
	if i == len(s.delays) {
		return 0
	}
	return s.total - s.delays[i].before
}
