// Package bounded limits the wait for a call that cannot be interrupted, such as one on a file system that hangs.
package bounded

import (
	"context"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
)

// maxAbandoned bounds the threads that the calls of one Gate can hold.
const maxAbandoned = 64

// Gate runs the calls on one resource. Once one hangs, further ones fail at once, except for one in each Limit, which
// finds out whether the resource answers again. It is safe for concurrent use.
type Gate struct {
	Resource string // the subject of "does not answer" in errors
	Limit    time.Duration

	mu        sync.Mutex
	abandoned int       // guarded by mu; the calls that have outlasted Limit and still run
	hangs     bool      // guarded by mu; one has done so since the last call returned
	triedAt   time.Time // guarded by mu; when the last call began
}

// Call returns the result of do, or an Unavailable error once the gate's limit has passed or ctx is done. do then goes
// on, so it must not write to the caller's variables.
func Call[T any](ctx context.Context, g *Gate, do func() (T, error)) (T, error) {
	return Open(ctx, g, do, func(T) {})
}

// Open is Call for a result that has to be closed. If do succeeds after the caller has left, discard gets the result.
func Open[T any](ctx context.Context, g *Gate, do func() (T, error), discard func(T)) (T, error) {
	type result struct {
		value T
		err   error
	}
	var none T
	if !g.begin() {
		return none, g.noAnswer()
	}
	overdue := make(chan struct{})
	timer := time.AfterFunc(g.Limit, func() {
		g.abandon()
		close(overdue)
	})
	returned, left := make(chan result), make(chan struct{})
	defer close(left)
	go func() {
		value, err := do()
		wasAbandoned := !timer.Stop()
		if wasAbandoned {
			<-overdue
		}
		g.end(wasAbandoned)
		select {
		case returned <- result{value: value, err: err}:
		case <-left:
			if err == nil {
				discard(value)
			}
		}
	}()
	select {
	case r := <-returned:
		return r.value, r.err
	case <-overdue:
		return none, g.noAnswer()
	case <-ctx.Done():
		return none, core.Errorf(core.Unavailable, "wait for %s: %w", g.Resource, context.Cause(ctx))
	}
}

func (g *Gate) noAnswer() error {
	return core.Errorf(core.Unavailable, "timed out: %s does not answer within %v; check its file system", g.Resource, g.Limit)
}

func (g *Gate) begin() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	tooSoon := g.hangs && time.Since(g.triedAt) < g.Limit
	if tooSoon || g.abandoned >= maxAbandoned {
		return false
	}
	g.triedAt = time.Now()
	return true
}

func (g *Gate) abandon() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.abandoned++
	g.hangs = true
}

func (g *Gate) end(wasAbandoned bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hangs = false
	if wasAbandoned {
		g.abandoned--
	}
}
