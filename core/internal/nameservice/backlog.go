package nameservice

import (
	"context"
	"sync"
	"time"
)

const (
	// briefWait replaces the usual wait while a lookup hangs, so that a hundred users do not cost a hundred timeouts.
	briefWait = 250 * time.Millisecond
	// repeatEvery is how often a lookup that hangs is started again: its thread may never return.
	repeatEvery = 5 * time.Second
	// hangsAfter separates a name service that hangs from a slow one.
	hangsAfter = 10 * time.Second

	// Each lookup that hangs holds a thread, and Go ends a process that has 10,000. Beyond freeOverdue of them, new
	// lookups are spaced by overdueStep for each, until one is answered. An outage of ten hours then takes 850 threads.
	freeOverdue = 16
	overdueStep = 100 * time.Millisecond
	maxRunning  = 2000
)

// backlog runs lookups, bounds those that hang, and finds out when the name service answers again.
type backlog struct {
	wait  time.Duration // after which a lookup is overdue
	files localFiles

	mu        sync.Mutex
	running   int       // guarded by mu
	overdue   int       // guarded by mu; of those
	silent    bool      // guarded by mu; a lookup has become overdue since the last one returned
	startedAt time.Time // guarded by mu; of the last lookup
	triedAt   time.Time // guarded by mu; see try
	suspect   *suspect  // guarded by mu; nil: no lookup is known to hang
}

// suspect is the first lookup that became overdue. It is repeated until it has a timely answer, also if no caller needs
// it any more: a controller that has handed over must learn that it can lead again.
type suspect struct {
	name   string
	since  time.Time
	lookup func()
	repeat *time.Timer
}

// attempt is one running lookup. The backlog's mu guards its flags.
type attempt struct {
	name    string
	lookup  func()
	began   time.Time
	overdue bool
	ended   bool
}

// start runs a lookup in a goroutine, and returns a channel that closes when it has returned or callers should stop
// waiting. It returns nil, and runs nothing, while too many lookups hang.
func (b *backlog) start(name string, lookup func()) (waited <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.mayStart() {
		return nil
	}
	a := &attempt{name: name, lookup: lookup, began: time.Now()}
	b.running++
	b.startedAt = a.began
	waiting, stopWaiting := context.WithCancel(context.Background())
	late := time.AfterFunc(b.wait, func() {
		b.noteOverdue(a)
		stopWaiting()
	})
	stopBriefWait := func() bool { return false }
	if b.suspect != nil {
		stopBriefWait = time.AfterFunc(briefWait, stopWaiting).Stop
	}
	go func() {
		defer stopWaiting()
		lookup()
		late.Stop()
		stopBriefWait()
		b.noteEnd(a)
	}()
	return waiting.Done()
}

// mayStart requires mu.
func (b *backlog) mayStart() bool {
	switch {
	case b.running >= maxRunning:
		return false
	case b.overdue < freeOverdue, !b.silent:
		return true
	}
	return time.Since(b.startedAt) >= time.Duration(b.overdue)*overdueStep
}

func (b *backlog) noteOverdue(a *attempt) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.ended {
		return
	}
	a.overdue = true
	b.overdue++
	b.silent = true
	if b.suspect == nil {
		b.setSuspect(&suspect{name: a.name, since: a.began, lookup: a.lookup})
	}
}

// setSuspect requires mu.
func (b *backlog) setSuspect(s *suspect) {
	s.repeat = time.AfterFunc(repeatEvery, func() { b.repeat(s) })
	b.suspect = s
}

// try starts a lookup that is the suspect until it has an answer. It does so at most once in repeatEvery.
func (b *backlog) try(name string, lookup func()) {
	b.mu.Lock()
	isDue := b.suspect == nil && time.Since(b.triedAt) >= repeatEvery
	if isDue {
		b.triedAt = time.Now()
		b.setSuspect(&suspect{name: name, since: b.triedAt, lookup: lookup})
	}
	b.mu.Unlock()
	if isDue {
		b.start(name, lookup)
	}
}

func (b *backlog) noteEnd(a *attempt) {
	b.mu.Lock()
	defer b.mu.Unlock()
	a.ended = true
	b.running--
	b.silent = false
	if a.overdue {
		b.overdue--
	}
	timely := time.Since(a.began) < max(hangsAfter, b.wait)
	if b.suspect != nil && b.suspect.name == a.name && timely {
		b.suspect.repeat.Stop()
		b.suspect = nil
	}
}

func (b *backlog) repeat(s *suspect) {
	b.start(s.name, s.lookup)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.suspect == s {
		s.repeat.Reset(repeatEvery)
	}
}

func (b *backlog) hanging() (name string, since time.Time, hangs bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.suspect == nil {
		return "", time.Time{}, false
	}
	return b.suspect.name, b.suspect.since, time.Since(b.suspect.since) >= hangsAfter
}
