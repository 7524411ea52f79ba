package step

import (
	"bytes"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// trustedDelay bounds how far a node's clock can date a failure back. The ends of tasks on different nodes can
	// overtake each other on their way here, but a wrong clock must not decide their order.
	trustedDelay = time.Second

	// lastWords is how long before its end a task's error message is taken to be about that end.
	lastWords = 10 * time.Second
)

// noteFirstFailure tells the manager of a task that has failed before all others; the caller holds mu.
func (r *run) noteFirstFailure(from *member, end *wire.TaskEnd) {
	if end.GetFailedUnixNano() == 0 {
		return
	}
	at, now := time.Unix(0, end.GetFailedUnixNano()), time.Now()
	if earliest := now.Add(-trustedDelay); at.Before(earliest) {
		at = earliest
	} else if at.After(now) {
		at = now
	}
	first := r.failedAt.IsZero() && !r.cancelled
	if !first && !at.Before(r.failedAt) {
		return
	}
	r.failedAt = at
	failure := &wire.TaskFailure{
		Task: end.GetRank(), Node: from.node, At: wire.FromTime(at), Signal: end.GetSignal(), OutOfMemory: end.GetOutOfMemory(),
	}
	if end.GetSignal() == 0 {
		failure.ExitCode = int32(end.GetExitCode())
	}
	later := from.output.trail.since(end.GetRank(), now)
	r.manager.progress(&wire.StepProgress{Failure: failure, Job: from.job, LaterOutput: later.all, LaterErrors: later.errors})
}

// written counts the bytes that tasks have written to srun's own streams.
type written struct{ all, errors uint64 }

// trail knows where in srun's streams each task's last error message ends. The other tasks often fail as a consequence,
// and write theirs before the first has exited.
type trail struct {
	mu    sync.Mutex      // never held while writing, which can block
	total written         // guarded by mu
	last  map[uint32]mark // likewise; by rank
}

type mark struct {
	written
	at time.Time
}

// note counts a task's output, of which each line gets a label of so many bytes.
func (t *trail) note(chunk *wire.TaskOutput, label int, redirected bool) {
	if redirected {
		return
	}
	size := uint64(len(chunk.GetData()))
	if label > 0 {
		size += uint64(label * bytes.Count(chunk.GetData(), []byte{'\n'}))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.total.all += size
	if chunk.GetError() {
		t.total.errors += size
		lazymap.Set(&t.last, chunk.GetRank(), mark{written: t.total, at: time.Now()})
	}
}

// since returns what was written after a task's last error message, or nothing if that was long ago.
func (t *trail) since(rank uint32, now time.Time) written {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.last[rank]
	if now.Sub(last.at) > lastWords {
		return written{}
	}
	return written{all: t.total.all - last.all, errors: t.total.errors - last.errors}
}
