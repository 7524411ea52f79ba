// Package watchdog finds the loops of a process that are stuck: they have work, make no progress, and wait for
// something that has no time limit. A loop that computes, or waits for a CPU, is only slow.
//
// core/supervisor runs each task as a Loop, which travels in the task's context. The task calls Busy and Idle, which
// cost a few atomic writes and do nothing without a Loop. The Watchdog shares only those values with it, so nothing that
// blocks a loop can block its detection. docs/decisions/0040-stuck-loops.md gives the reasons.
package watchdog

import (
	"context"
	"runtime/pprof"
	"sync/atomic"
)

// Role says what depends on a loop.
type Role uint8

// The roles, from the least important.
const (
	Background Role = iota // jobs run without it
	Leading                // a leader needs it to admit, start or end jobs
	Core                   // Raft needs it
)

// Loop is one supervised activity. A nil Loop is not supervised.
type Loop struct {
	name     string
	role     Role
	watchdog *Watchdog

	used     atomic.Bool   // it has had work
	busy     atomic.Bool   // work has begun since the last that was completed
	requests atomic.Int32  // that are in progress; see Request
	serves   atomic.Bool   // its work comes as requests
	paused   atomic.Int32  // see Pause
	ending   atomic.Int32  // runs whose context is done, and that have not returned
	progress atomic.Uint64 // changes with each step

	rules atomic.Pointer[Rules]
	watch watch // only Watchdog.Run
}

// scope is what a context carries. A request inside other work has that as its outer scope.
type scope struct {
	loop  *Loop
	outer *scope
}

type scopeKey struct{}

func scopeOf(ctx context.Context) *scope {
	s, _ := ctx.Value(scopeKey{}).(*scope)
	return s
}

// A profile's labels tell whose a goroutine is; those that it starts inherit them. A goroutine belongs to one task, and
// can be inside requests of several loops.
const taskLabel = "loop"

func (l *Loop) requestLabel() string { return "request of " + l.name }

// Run calls a task on this goroutine, with the loop in its context. Once ctx is done, the loop's work is to return.
func (l *Loop) Run(ctx context.Context, task func(context.Context) error) error {
	if l == nil {
		return task(ctx)
	}
	defer pprof.SetGoroutineLabels(ctx)
	ctx = pprof.WithLabels(ctx, pprof.Labels(taskLabel, l.name))
	pprof.SetGoroutineLabels(ctx)
	stop := context.AfterFunc(ctx, func() { l.ending.Add(1) })
	defer func() {
		if !stop() {
			l.ending.Add(-1)
		}
		l.complete()
	}()
	return task(context.WithValue(ctx, scopeKey{}, &scope{loop: l}))
}

// Beside runs a further loop of a task on this goroutine. It has the role of the task's own.
func Beside(ctx context.Context, name string, loop func(context.Context)) {
	var beside *Loop
	if s := scopeOf(ctx); s != nil {
		beside = s.loop.watchdog.Loop(name, s.loop.role)
	}
	_ = beside.Run(ctx, func(ctx context.Context) error {
		loop(ctx)
		return nil
	})
}

// Busy says that the loop of ctx has completed its last piece of work, and begins another.
func Busy(ctx context.Context) {
	if s := scopeOf(ctx); s != nil {
		s.loop.progress.Add(1)
		s.loop.begin()
	}
}

// Idle says that the loop of ctx has no work, and is about to wait for some.
func Idle(ctx context.Context) {
	if s := scopeOf(ctx); s != nil {
		s.loop.complete()
	}
}

// Advance says that long work has made a step.
func Advance(ctx context.Context) {
	for s := scopeOf(ctx); s != nil; s = s.outer {
		s.loop.progress.Add(1)
	}
}

// Pause says that the work of ctx waits for something that is watched elsewhere, such as a commit, until resume.
func Pause(ctx context.Context) (resume func()) {
	first := scopeOf(ctx)
	for s := first; s != nil; s = s.outer {
		s.loop.paused.Add(1)
	}
	return func() {
		for s := first; s != nil; s = s.outer {
			s.loop.progress.Add(1)
			s.loop.paused.Add(-1)
		}
	}
}

// Request counts one of many concurrent calls as the loop's work, until finish is called on the same goroutine. The loop
// makes progress whenever one of them ends before its caller has given up.
func (l *Loop) Request(ctx context.Context) (_ context.Context, finish func()) {
	if l == nil {
		return ctx, func() {}
	}
	inner := pprof.WithLabels(ctx, pprof.Labels(l.requestLabel(), l.name))
	pprof.SetGoroutineLabels(inner)
	l.serves.Store(true)
	l.requests.Add(1)
	l.begin()
	return context.WithValue(inner, scopeKey{}, &scope{loop: l, outer: scopeOf(ctx)}), func() {
		if ctx.Err() == nil {
			l.complete()
		}
		l.requests.Add(-1)
		pprof.SetGoroutineLabels(ctx)
	}
}

func (l *Loop) begin() {
	l.used.Store(true)
	l.busy.Store(true)
	FreezeIfAsked(l.name)
}

func (l *Loop) complete() {
	l.busy.Store(false)
	l.progress.Add(1)
}

func (l *Loop) hasWork() bool {
	abandoned := l.serves.Load() && l.requests.Load() == 0
	working := l.busy.Load() && !abandoned
	return (working || l.ending.Load() > 0) && l.paused.Load() == 0
}
