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

	// errorGap separates two series of errors of one task. A launcher such as torchrun reports a worker's error again
	// after it has stopped the other workers, for which it waits 30 s.
	errorGap = 35 * time.Second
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

// trail knows where in srun's streams each task's own error ends: the first line that looks like one in its last series,
// or else its last words. The other tasks often fail as a consequence, and write theirs before the first has exited.
type trail struct {
	mu    sync.Mutex      // never held while writing, which can block
	total written         // guarded by mu
	last  map[uint32]mark // likewise; by rank
	first map[uint32]mark // likewise; its time is that of the series' last error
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
	sizeOf := func(data []byte) uint64 {
		if label == 0 {
			return uint64(len(data))
		}
		return uint64(len(data) + label*bytes.Count(data, []byte{'\n'}))
	}
	size, rank, now := sizeOf(chunk.GetData()), chunk.GetRank(), time.Now()
	var throughError []byte
	if chunk.GetError() {
		throughError = throughFirstError(chunk.GetData())
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(throughError) > 0 {
		first := t.first[rank]
		if now.Sub(first.at) > errorGap {
			first.written = written{all: t.total.all + sizeOf(throughError), errors: t.total.errors + sizeOf(throughError)}
		}
		first.at = now
		lazymap.Set(&t.first, rank, first)
	}
	t.total.all += size
	if chunk.GetError() {
		t.total.errors += size
		lazymap.Set(&t.last, rank, mark{written: t.total, at: now})
	}
}

// errorWords are in the line with which programs and runtimes report the error that ends them.
var errorWords = []string{"Error:", "error:", "ERROR:", "Exception:", "FATAL", "Fatal ", "panic:", "Segmentation fault", "Assertion "}

// throughFirstError returns a text up to the end of its first line that reports an error, or nothing.
func throughFirstError(text []byte) []byte {
	at := len(text)
	for _, word := range errorWords {
		if found := bytes.Index(text[:at], []byte(word)); found >= 0 {
			at = found
		}
	}
	if at == len(text) {
		return nil
	}
	line, _, _ := bytes.Cut(text[at:], []byte{'\n'})
	return text[:min(at+len(line)+1, len(text))]
}

// since returns what was written after a task's own error, or nothing if that was long ago.
func (t *trail) since(rank uint32, now time.Time) written {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.last[rank]
	if first := t.first[rank]; now.Sub(first.at) <= errorGap {
		last = first
	} else if now.Sub(last.at) > lastWords {
		return written{}
	}
	return written{all: t.total.all - last.all, errors: t.total.errors - last.errors}
}
