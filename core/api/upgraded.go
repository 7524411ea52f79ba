package api

import (
	"context"
	"sync"
)

// upgradedStreams runs the streams on connections that the HTTP server has handed over, and so does not end.
type upgradedStreams struct {
	mu      sync.Mutex
	spawn   func(func(context.Context)) // guarded by mu; nil unless the server is serving
	running sync.WaitGroup
}

// open lets streams run until ctx is done. The function that it returns refuses new ones and waits for the rest.
func (u *upgradedStreams) open(ctx context.Context) (wait func()) {
	u.set(func(stream func(context.Context)) { u.running.Go(func() { stream(ctx) }) })
	return func() {
		u.set(nil)
		u.running.Wait()
	}
}

func (u *upgradedStreams) set(spawn func(func(context.Context))) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.spawn = spawn
}

// start runs a stream in its own goroutine, or returns false if the server has stopped.
func (u *upgradedStreams) start(stream func(context.Context)) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.spawn != nil {
		u.spawn(stream)
	}
	return u.spawn != nil
}
