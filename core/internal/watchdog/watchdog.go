package watchdog

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/internal/retry"
)

const (
	tick = 250 * time.Millisecond // as other periodic work has, so that it costs no further wake-up

	// A loop is stuck if its goroutines were blocked in so many samples in a row, which are spread over its limit.
	samplesNeeded = 3
	// slowFactor times its limit without progress makes a loop that is not blocked worth a warning.
	slowFactor = 12
	// sampleShare keeps samples to one part in so many of the time: one takes long among many goroutines.
	sampleShare = 20
)

// Stall is a loop that makes no progress.
type Stall struct {
	Loop  string
	Role  Role
	Where string    // the innermost calls of its goroutine; empty: not known
	Since time.Time // of its last progress
	Slow  bool      // it computes, or its wait has a limit: it is not stuck
}

// Rules are a loop's exceptions.
type Rules struct {
	// Limit replaces the watchdog's.
	Limit time.Duration
	// Partners is the start of the names of functions that hold what the loop may wait for. While one of them runs, the
	// loop is only slow.
	Partners string
	// Fatal is called once the loop has made no progress for its limit, whatever it does. It must not block.
	Fatal func(Stall)

	// Stuck replaces Busy and Idle, for a loop that another detector watches. It must not block. Unless it says where
	// the loop waits, that is found from the goroutine that has called Function.
	Stuck    func() (where string, stuck bool)
	Function string
}

// Watchdog supervises loops. Set its fields before Run. Its methods may be called from any goroutine, also on nil.
type Watchdog struct {
	// Limit is how long a blocked loop may make no progress.
	Limit time.Duration
	// BoundedWaits are the starts of the names of functions that limit their own waits. A loop in one is not stuck.
	BoundedWaits []string
	// Excused reports that all loops but the core's have a reason to wait. It must not block, and may be nil.
	Excused func() bool

	adding sync.Mutex
	loops  atomic.Pointer[[]*Loop] // replaced under adding
	stalls atomic.Pointer[[]Stall]

	sampler sampler // only Run
}

// watch is what Run knows of a loop since its last progress.
type watch struct {
	progress uint64
	since    time.Time     // zero: it had no work at the last tick
	waited   time.Duration // of the time since then in which this process had a CPU
	sampleAt time.Duration // the value of waited at which the next sample is due
	asked    time.Time     // when that sample was requested; zero: not yet
	blocked  int           // samples in a row
	where    string
}

// Loop returns the loop of a name, and adds it at the first call.
func (w *Watchdog) Loop(name string, role Role) *Loop {
	if w == nil {
		return nil
	}
	w.adding.Lock()
	defer w.adding.Unlock()
	loops := w.all()
	for _, l := range loops {
		if l.name == name {
			return l
		}
	}
	l := &Loop{name: name, role: role, watchdog: w}
	l.rules.Store(&Rules{})
	w.loops.Store(new(append(slices.Clone(loops), l)))
	return l
}

// With sets a loop's exceptions, and returns the loop.
func (l *Loop) With(rules Rules) *Loop {
	if l != nil {
		l.rules.Store(&rules)
	}
	return l
}

func (w *Watchdog) all() []*Loop {
	if w == nil || w.loops.Load() == nil {
		return nil
	}
	return *w.loops.Load()
}

// Names lists the loops that have had work.
func (w *Watchdog) Names() (names []string) {
	for _, l := range w.all() {
		if l.used.Load() || l.rules.Load().Stuck != nil {
			names = append(names, l.name)
		}
	}
	return names
}

// Stalls returns the loops that were stuck or very slow at the last tick. The caller must not change the result.
func (w *Watchdog) Stalls() []Stall {
	if w == nil || w.stalls.Load() == nil {
		return nil
	}
	return *w.stalls.Load()
}

// Run watches the loops until ctx is done, and then returns nil. It takes no lock, does no I/O and writes no log.
func (w *Watchdog) Run(ctx context.Context) error {
	defer w.stalls.Store(nil)
	for {
		pause := retry.UntilTick(tick)
		due := time.Now().Add(pause)
		if !retry.Sleep(ctx, pause) {
			return nil
		}
		// A late tick means that this process was stopped or short of CPU, and so were its loops.
		w.check(max(0, pause-time.Since(due)))
	}
}

// check counts a period in which the process was running against each loop that has not advanced.
func (w *Watchdog) check(period time.Duration) {
	excused := w.Excused != nil && w.Excused()
	var stalls []Stall
	for _, l := range w.all() {
		rules := l.rules.Load()
		var stall Stall
		var found bool
		switch {
		case rules.Stuck != nil:
			stall, found = w.checkTracked(l, rules)
		case excused && l.role != Core:
			stall, found = w.checkLoop(l, rules, 0)
		default:
			stall, found = w.checkLoop(l, rules, period)
		}
		if found {
			stalls = append(stalls, stall)
		}
	}
	w.stalls.Store(&stalls)
}

func (w *Watchdog) checkLoop(l *Loop, rules *Rules, period time.Duration) (_ Stall, found bool) {
	seen := &l.watch
	limit := cmp.Or(rules.Limit, w.Limit)
	hasWork, progress := l.hasWork(), l.progress.Load()
	switch {
	case !hasWork:
		*seen = watch{}
		return Stall{}, false
	case seen.since.IsZero(), progress != seen.progress:
		*seen = watch{progress: progress, since: time.Now(), sampleAt: limit / samplesNeeded}
		return Stall{}, false
	}
	seen.waited += period

	if seen.waited >= seen.sampleAt {
		if goroutines, taken := w.sample(seen); taken {
			w.examine(l, rules, goroutines)
			seen.sampleAt = seen.waited + limit/samplesNeeded - tick
			if seen.blocked >= samplesNeeded { // a loop that is stuck rarely changes
				seen.sampleAt = seen.waited + limit
			}
		}
	}

	stall := Stall{Loop: l.name, Role: l.role, Where: seen.where, Since: seen.since}
	isOverdue := seen.waited >= limit
	if rules.Fatal != nil {
		if isOverdue {
			rules.Fatal(stall)
		}
		return stall, isOverdue || seen.where != ""
	}
	if isOverdue && seen.blocked >= samplesNeeded {
		return stall, true
	}
	stall.Slow = true
	return stall, seen.waited >= slowFactor*limit
}

func (w *Watchdog) checkTracked(l *Loop, rules *Rules) (_ Stall, found bool) {
	seen := &l.watch
	where, stuck := rules.Stuck()
	if !stuck {
		*seen = watch{}
		return Stall{}, false
	}
	if seen.since.IsZero() {
		seen.since = time.Now()
	}
	if where == "" && seen.where == "" {
		if goroutines, taken := w.sample(seen); taken {
			seen.where = placeOfCaller(goroutines, rules.Function)
		}
	}
	return Stall{Loop: l.name, Role: l.role, Where: cmp.Or(where, seen.where), Since: seen.since}, true
}

// sample returns the goroutines of the process, once a sample has been taken since the first call for it.
func (w *Watchdog) sample(seen *watch) (_ []stack, taken bool) {
	if seen.asked.IsZero() {
		seen.asked = time.Now()
	}
	goroutines, taken := w.sampler.since(seen.asked)
	if taken {
		seen.asked = time.Time{}
	}
	return goroutines, taken
}

// examine notes where a loop's goroutines are, and whether all of them are blocked.
func (w *Watchdog) examine(l *Loop, rules *Rules, goroutines []stack) {
	var own []stack
	blocked := true
	for _, g := range goroutines {
		isOwn := g.labels[taskLabel] == l.name || g.labels[l.requestLabel()] == l.name
		isPartner := rules.Partners != "" && g.passes(rules.Partners)
		if isOwn {
			own = append(own, g)
		}
		if (isOwn || isPartner) && !g.isBlocked() {
			blocked = false
		}
	}
	if len(own) == 0 {
		return // it has just finished
	}
	culprit := slices.MaxFunc(own, compareSuspicion)
	l.watch.where = culprit.place()
	if blocked && !slices.ContainsFunc(w.BoundedWaits, culprit.passes) {
		l.watch.blocked++
	} else {
		l.watch.blocked = 0
	}
}
