package failstop

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Death is why and since when a member cannot replicate any more. There is no way back:
// the process is to end and start again.
type Death struct {
	Kind  string // one of the Death constants
	Cause error
	Since time.Time // when what killed it began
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
	DeathStalledCommit       = "stalled-commit"
	DeathRaftStopped         = "raft-stopped"
	DeathTransport           = "transport"
	DeathStart               = "start"
	DeathDiverged            = "diverged"
)

// ErrFailed is what a dead member's stores answer: nothing is written after a death.
var ErrFailed = errors.New("this member has failed")

// Latch keeps the first death. Its zero value is not usable; see newMortality.
type Latch struct {
	first atomic.Pointer[Death]
	Done  chan struct{} // closed at death
	Died  chan Death    // gets it once, then is closed
	cut   func()        // stops the member from holding the cluster up
}

func NewLatch(cut func()) *Latch {
	return &Latch{Done: make(chan struct{}), Died: make(chan Death, 1), cut: cut}
}

// Fail records a death. The first one wins; later ones are its consequences.
func (l *Latch) Fail(kind string, cause error, since time.Time) {
	death := &Death{Kind: kind, Cause: cause, Since: since}
	if !l.first.CompareAndSwap(nil, death) {
		return
	}
	close(l.Done)
	l.cut()
	l.Died <- *death
	close(l.Died)
}

// Failed reports whether the member died.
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

// LibraryLogger is the logger of the Raft libraries. They report as errors both faults that they retry, such as an
// unreachable peer, and the consequences of a fatal fault. A failed controller logs one error, which names the cause,
// so their errors become warnings, and debug messages once the member has failed.
type LibraryLogger struct {
	hclog.Logger
	Failure *Latch // nil while the stores are opened
}

// Log implements hclog.Logger.
func (l LibraryLogger) Log(level hclog.Level, msg string, args ...any) {
	limit := hclog.Warn
	if l.Failure != nil && l.Failure.Failed() {
		limit = hclog.Debug
	}
	l.Logger.Log(min(level, limit), msg, args...)
}

// Warn implements hclog.Logger.
func (l LibraryLogger) Warn(msg string, args ...any) { l.Log(hclog.Warn, msg, args...) }

// Error implements hclog.Logger.
func (l LibraryLogger) Error(msg string, args ...any) { l.Log(hclog.Error, msg, args...) }

// With implements hclog.Logger.
func (l LibraryLogger) With(args ...any) hclog.Logger {
	return LibraryLogger{l.Logger.With(args...), l.Failure}
}

// Named implements hclog.Logger.
func (l LibraryLogger) Named(name string) hclog.Logger {
	return LibraryLogger{l.Logger.Named(name), l.Failure}
}
