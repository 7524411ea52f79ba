package failstop

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Death is a fatal error. The member cannot replicate any more, and the process must restart.
type Death struct {
	Kind  string // one of the Death constants
	Cause error
	Since time.Time // when the fault began
}

// The kinds of Death. The package comment explains each.
const (
	DeathStateMachine        = "state-machine"
	DeathLogStore            = "log-store"
	DeathStableStore         = "stable-store"
	DeathSnapshotStore       = "snapshot-store"
	DeathStoreGone           = "store-gone"
	DeathStalledStore        = "stalled-store"
	DeathStalledStateMachine = "stalled-state-machine"
	DeathStalledMainLoop     = "stalled-main-loop"
	DeathStalledMonitor      = "stalled-monitor"
	DeathStalledCommit       = "stalled-commit"
	DeathRaftStopped         = "raft-stopped"
	DeathTransport           = "transport"
	DeathStart               = "start"
	DeathDiverged            = "diverged"
)

// ErrFailed refuses every write after a fatal error.
var ErrFailed = errors.New("this member has failed")

// isolateTime is how long the exit waits for the connections to close. That takes locks, which a stuck goroutine may hold.
const isolateTime = 100 * time.Millisecond

// Latch records the first fatal error of a member.
type Latch struct {
	first   atomic.Pointer[Death]
	Done    chan struct{} // closed at the fatal error
	Died    chan Death    // delivers it once, and is then closed
	isolate func()
}

// NewLatch returns a latch that calls isolate at the fatal error, so that the member does not delay the others.
func NewLatch(isolate func()) *Latch {
	return &Latch{Done: make(chan struct{}), Died: make(chan Death, 1), isolate: isolate}
}

// Fail records a fatal error. Later ones are consequences of the first, and are ignored.
func (l *Latch) Fail(kind string, cause error, since time.Time) {
	death := &Death{Kind: kind, Cause: cause, Since: since}
	if !l.first.CompareAndSwap(nil, death) {
		return
	}
	close(l.Done)
	deliver := sync.OnceFunc(func() {
		l.Died <- *death
		close(l.Died)
	})
	late := time.AfterFunc(isolateTime, deliver)
	l.isolate()
	late.Stop()
	deliver()
}

// Failed reports whether there was a fatal error.
func (l *Latch) Failed() bool { return l.first.Load() != nil }

// Death returns the first fatal error, if there is one.
func (l *Latch) Death() (Death, bool) {
	if death := l.first.Load(); death != nil {
		return *death, true
	}
	return Death{}, false
}

// CatchPanic runs call and returns its panic as an error.
func CatchPanic(call func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	return call()
}

// RaftLogger is the logger of the Raft libraries. They log as errors both faults that they retry and the consequences
// of a fatal one. Only the cause should be an error, so theirs become warnings, and debug messages after a failure.
type RaftLogger struct {
	hclog.Logger
	Failure *Latch // nil while the stores are opened
}

// Log implements hclog.Logger.
func (l RaftLogger) Log(level hclog.Level, msg string, args ...any) {
	limit := hclog.Warn
	if l.Failure != nil && l.Failure.Failed() {
		limit = hclog.Debug
	}
	l.Logger.Log(min(level, limit), msg, args...)
}

// Warn implements hclog.Logger.
func (l RaftLogger) Warn(msg string, args ...any) { l.Log(hclog.Warn, msg, args...) }

// Error implements hclog.Logger.
func (l RaftLogger) Error(msg string, args ...any) { l.Log(hclog.Error, msg, args...) }

// With implements hclog.Logger.
func (l RaftLogger) With(args ...any) hclog.Logger {
	return RaftLogger{l.Logger.With(args...), l.Failure}
}

// Named implements hclog.Logger.
func (l RaftLogger) Named(name string) hclog.Logger {
	return RaftLogger{l.Logger.Named(name), l.Failure}
}
