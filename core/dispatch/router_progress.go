package dispatch

import (
	"context"
	"sync"
)

// routerProgress is the index up to which the router has queued the messages of every view.
type routerProgress struct {
	mu    sync.Mutex
	index uint64        // guarded by mu
	moved chan struct{} // guarded by mu; closed when index is replaced
}

func newRouterProgress() *routerProgress { return &routerProgress{moved: make(chan struct{})} }

// advance records that the view of an index was processed.
func (r *routerProgress) advance(index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if index == r.index {
		return
	}
	r.index = index
	close(r.moved)
	r.moved = make(chan struct{})
}

// awaitRouted returns once the launch of every job in the current view is queued for a node's agent, if that is
// connected. A request about a job must not overtake its launch.
func (t *leaderTerm) awaitRouted(ctx context.Context, node string) error {
	if s := t.session(node); s != nil && s.welcomed.Load() {
		select {
		case <-s.reconciled:
		case <-s.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return t.progress.await(ctx, t.view().Index(), t.done)
}

// await returns once the router has processed an index, ctx is done, or the term has ended.
func (r *routerProgress) await(ctx context.Context, index uint64, over <-chan struct{}) error {
	for {
		r.mu.Lock()
		reached, moved := r.index >= index, r.moved
		r.mu.Unlock()
		if reached {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		case <-over:
			return errNotLeading()
		}
	}
}
