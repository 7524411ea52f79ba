// Package userfs makes the calls that can block for ever on a user's file system: every open, read, write, stat, close
// and exec. The caller's wait has a limit, and the call is then abandoned.
//
// A process with an abandoned call may be unable to exit, and so may a child that inherits the call's file. So only
// processes that their supervisor can abandon use this package: a shim, a step's host, and the agent's helpers.
package userfs

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

// Patience is how long a call may go on once its result is no longer wanted.
const Patience = 5 * time.Second

// HangError is the error of an abandoned call.
type HangError struct{ Path string }

func (e *HangError) Error() string {
	return fmt.Sprintf("timed out waiting for %s: its file system may hang", e.Path)
}

// Calls is the calls in progress for one job, step or user. It is safe for concurrent use.
type Calls struct {
	mu      sync.Mutex
	running []*call // guarded by mu, the values too; the oldest first
}

type call struct {
	path      string
	began     time.Time
	abandoned bool
}

// Scope says when calls are abandoned. The zero value makes them directly, and waits without a limit.
type Scope struct {
	calls *Calls
	stop  <-chan struct{}
	limit time.Duration // 0: none
}

// Until returns a scope whose calls get Patience once stop is closed. With nil, they are only listed.
func (c *Calls) Until(stop <-chan struct{}) Scope { return Scope{calls: c, stop: stop} }

// Within returns a scope in which each call gets a fixed time.
func (c *Calls) Within(limit time.Duration) Scope { return Scope{calls: c, limit: limit} }

// Within adds such a limit.
func (s Scope) Within(limit time.Duration) Scope {
	s.limit = limit
	return s
}

// Do is Get for a call without a result.
func (s Scope) Do(path string, f func() error) error {
	_, err := Get(s, path, func() (struct{}, error) { return struct{}{}, f() })
	return err
}

// Get returns the result of f, which uses a path, or a *HangError. Since f may outlast Get, it must write to no variable
// that the caller reads. A late result is closed, if it can be.
func Get[T any](s Scope, path string, f func() (T, error)) (T, error) {
	if s.calls == nil {
		return f()
	}
	this := s.calls.begin(path)
	if s.stop == nil && s.limit == 0 {
		defer s.calls.end(this)
		return f()
	}

	var value, none T
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = f()
		wasAbandoned := s.calls.end(this)
		if closer, ok := any(value).(io.Closer); ok && wasAbandoned && err == nil {
			_ = closer.Close()
		}
		done <- err
	}()

	var expired, impatient <-chan time.Time
	if s.limit > 0 {
		expired = time.After(s.limit)
	}
	for stop := s.stop; ; {
		select {
		case err := <-done:
			return value, err
		case <-stop:
			stop = nil
			impatient = time.After(Patience)
			continue
		case <-expired:
		case <-impatient:
		}
		if s.calls.abandon(this) {
			return none, &HangError{Path: path}
		}
	}
}

func (c *Calls) begin(path string) *call {
	this := &call{path: path, began: time.Now()}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = append(c.running, this)
	return this
}

func (c *Calls) end(this *call) (wasAbandoned bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = slices.DeleteFunc(c.running, func(other *call) bool { return other == this })
	return this.abandoned
}

// abandon returns false if the call has just ended.
func (c *Calls) abandon(this *call) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	this.abandoned = slices.Contains(c.running, this)
	return this.abandoned
}

// Waiting returns the paths of the calls that have taken at least some time, the oldest first.
func (c *Calls) Waiting(atLeast time.Duration) []string {
	return c.paths(func(one *call) bool { return time.Since(one.began) >= atLeast })
}

// Abandoned returns the paths of the abandoned calls that have not returned.
func (c *Calls) Abandoned() []string {
	return c.paths(func(one *call) bool { return one.abandoned })
}

func (c *Calls) paths(matches func(*call) bool) (paths []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, one := range c.running {
		if matches(one) {
			paths = append(paths, one.path)
		}
	}
	return paths
}
