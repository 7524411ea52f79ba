package watchdog

import (
	"context"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"
)

const limit = 6 * time.Second

// bench runs loops in real goroutines, and gives the watchdog its time, so that no test waits for it.
type bench struct {
	*Watchdog
	t       *testing.T
	release chan struct{}
	running sync.WaitGroup
}

func newBench(t *testing.T) *bench {
	b := &bench{Watchdog: &Watchdog{Limit: limit}, t: t, release: make(chan struct{})}
	t.Cleanup(func() {
		close(b.release)
		b.running.Wait()
	})
	return b
}

// start runs a task, and returns once it has called begun.
func (b *bench) start(ctx context.Context, l *Loop, task func(ctx context.Context, begun func())) {
	begun := make(chan struct{})
	b.running.Go(func() {
		_ = l.Run(ctx, func(ctx context.Context) error {
			task(ctx, func() { close(begun) })
			return nil
		})
	})
	<-begun
}

// pass lets so much time count, and has every sample taken that the watchdog asks for.
func (b *bench) pass(d time.Duration) []Stall {
	for range d / tick {
		b.check(tick)
		for slices.ContainsFunc(b.all(), func(l *Loop) bool { return !l.watch.asked.IsZero() }) {
			time.Sleep(time.Millisecond)
			b.check(0)
		}
	}
	return b.Stalls()
}

// awaitStuck allows for a goroutine that was not blocked yet in the first sample.
func (b *bench) awaitStuck(place string) Stall {
	b.t.Helper()
	for range 100 {
		if stalls := b.pass(limit); len(stalls) == 1 && !stalls[0].Slow && strings.Contains(stalls[0].Where, place) {
			return stalls[0]
		}
		time.Sleep(10 * time.Millisecond)
	}
	b.t.Fatalf("no loop is stuck in %s: %+v", place, b.Stalls())
	return Stall{}
}

func (b *bench) expectNone(when string, d time.Duration) {
	b.t.Helper()
	if stalls := b.pass(d); len(stalls) > 0 {
		b.t.Errorf("%s: %+v", when, stalls)
	}
}

func (b *bench) waitForever() { <-b.release }

func (b *bench) spin() {
	for !b.isReleased() {
	}
}

func (b *bench) isReleased() bool {
	select {
	case <-b.release:
		return true
	default:
		return false
	}
}

func TestBlockedLoopIsStuckAfterTheLimitAndNamesItsPlace(t *testing.T) {
	b := newBench(t)
	b.start(t.Context(), b.Loop("dispatch", Leading), func(ctx context.Context, begun func()) {
		Busy(ctx)
		begun()
		b.waitForever()
	})
	b.expectNone("before the limit", limit-tick)
	stall := b.awaitStuck("watchdog.(*bench).waitForever (watchdog_test.go:")
	if stall.Loop != "dispatch" || stall.Role != Leading || !slices.Equal(b.Names(), []string{"dispatch"}) {
		t.Errorf("got %+v of %v", stall, b.Names())
	}
}

func TestLoopInASystemCallIsStuckUntilItReturns(t *testing.T) {
	b := newBench(t)
	var pipe [2]int
	if err := unix.Pipe(pipe[:]); err != nil {
		t.Fatal(err)
	}
	reader, writer := os.NewFile(uintptr(pipe[0]), "reader"), os.NewFile(uintptr(pipe[1]), "writer")
	defer reader.Close()
	idle := make(chan struct{})
	b.start(t.Context(), b.Loop("history", Background), func(ctx context.Context, begun func()) {
		Busy(ctx)
		begun()
		_, _ = reader.Read(make([]byte, 1))
		Idle(ctx)
		close(idle)
		b.waitForever()
	})
	b.awaitStuck("os.(*File).Read < watchdog.Test")
	writer.Close()
	<-idle
	b.expectNone("while it has no work", 2*limit)
}

func TestLoopThatIsNotBlockedIsOnlySlow(t *testing.T) {
	for name, c := range map[string]struct {
		work    func(b *bench)
		rules   Rules
		bounded []string
		beside  func(b *bench)
	}{
		"it computes": {work: (*bench).spin},
		"its goroutine computes": {work: func(b *bench) {
			b.running.Go(b.spin)
			b.waitForever()
		}},
		"its wait has a limit": {work: (*bench).waitForever, bounded: []string{ownPackage + "(*bench).waitF"}},
		"its partner computes": {
			work: (*bench).waitForever, rules: Rules{Partners: ownPackage + "(*bench).spin"}, beside: (*bench).spin,
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			b.BoundedWaits = c.bounded
			if c.beside != nil {
				b.running.Go(func() { c.beside(b) })
			}
			b.start(t.Context(), b.Loop("scheduler", Leading).With(c.rules), func(ctx context.Context, begun func()) {
				Busy(ctx)
				begun()
				c.work(b)
			})
			time.Sleep(50 * time.Millisecond) // for its goroutines to start
			if stalls := b.pass(slowFactor*limit + tick); len(stalls) != 1 || !stalls[0].Slow {
				t.Errorf("got %+v", stalls)
			}
		})
	}
}

var ownPackage = strings.TrimSuffix(runFunction, "(*Loop).Run")

func TestProgressAndPausesAndExcusesDoNotCount(t *testing.T) {
	b := newBench(t)
	var work context.Context
	b.start(t.Context(), b.Loop("groups", Leading), func(ctx context.Context, begun func()) {
		work = ctx
		Busy(ctx)
		begun()
		b.waitForever()
	})
	for range 3 {
		b.expectNone("between steps", limit-2*tick)
		Advance(work)
	}
	resume := Pause(work)
	b.expectNone("in a pause", 2*limit)
	resume()
	b.Excused = func() bool { return true }
	b.expectNone("while the core is not ready", 2*limit)
	b.Excused = nil
	for range 100 {
		b.check(0)
	}
	b.expectNone("without a CPU", tick)
	b.awaitStuck("waitForever")
}

func TestTaskThatOutlivesItsContextIsStuckInTheGoroutineThatItWaitsFor(t *testing.T) {
	b := newBench(t)
	ctx, cancel := context.WithCancel(t.Context())
	b.start(ctx, b.Loop("mail", Leading), func(_ context.Context, begun func()) {
		var carriers sync.WaitGroup
		carriers.Go(b.waitForever)
		begun()
		carriers.Wait()
	})
	b.expectNone("during its term", 2*limit)
	cancel()
	b.awaitStuck("waitForever")
}

func TestRequestsAreStuckUntilOneSucceeds(t *testing.T) {
	b := newBench(t)
	loop := b.Loop("admission", Leading)
	begun := make(chan struct{})
	b.running.Go(func() {
		_, finish := loop.Request(context.Background())
		defer finish()
		close(begun)
		b.waitForever()
	})
	<-begun
	b.awaitStuck("waitForever")

	gone, cancel := context.WithCancel(t.Context())
	cancel()
	_, finish := loop.Request(gone)
	finish()
	if stalls := b.pass(tick); len(stalls) != 1 {
		t.Errorf("after a caller has given up: %+v", stalls)
	}
	_, finish = loop.Request(t.Context())
	finish()
	b.expectNone("after a success", 2*limit)
}

func TestCoreLoopIsFatalAtItsLimitEvenIfItComputes(t *testing.T) {
	b := newBench(t)
	b.Excused = func() bool { return true }
	var fatal atomic.Pointer[Stall]
	loop := b.Loop("monitor", Core).With(Rules{Limit: limit / 2, Fatal: func(s Stall) { fatal.Store(&s) }})
	b.start(t.Context(), loop, func(ctx context.Context, begun func()) {
		Busy(ctx)
		begun()
		b.spin()
	})
	b.pass(limit / 2)
	if fatal.Load() != nil {
		t.Error("it was fatal before its limit")
	}
	b.pass(tick)
	if stall := fatal.Load(); stall == nil || !strings.Contains(stall.Where, "TestCoreLoopIsFatal") {
		t.Errorf("at its limit: %+v", stall)
	}
}

func TestLoopOfAnotherDetectorIsFoundByItsFunction(t *testing.T) {
	b := newBench(t)
	var stuck atomic.Bool
	b.Loop("raft", Core).With(Rules{
		Stuck: func() (string, bool) { return "", stuck.Load() }, Function: ownPackage + "(*bench).waitForever",
	})
	b.running.Go(b.waitForever)
	b.expectNone("at first", limit)
	stuck.Store(true)
	b.awaitStuck("waitForever")
}

func TestBesideGivesAGoroutineALoopOfItsOwn(t *testing.T) {
	b := newBench(t)
	b.start(t.Context(), b.Loop("dispatch", Leading), func(ctx context.Context, begun func()) {
		b.running.Go(func() {
			Beside(ctx, "job reports", func(ctx context.Context) {
				Busy(ctx)
				begun()
				b.waitForever()
			})
		})
		b.spin()
	})
	if stall := b.awaitStuck("waitForever"); stall.Loop != "job reports" || stall.Role != Leading {
		t.Errorf("got %+v", stall)
	}
}

func TestLoopHasNoWorkOnceItsTaskHasEnded(t *testing.T) {
	b := newBench(t)
	loop := b.Loop("scheduler", Leading)
	if b.Loop("scheduler", Background) != loop {
		t.Error("a name has two loops")
	}
	ctx, cancel := context.WithCancel(t.Context())
	_ = loop.Run(ctx, func(ctx context.Context) error {
		Busy(ctx)
		cancel()
		for loop.ending.Load() == 0 {
			time.Sleep(time.Millisecond)
		}
		return nil
	})
	if loop.hasWork() {
		t.Error("it has work after its task")
	}
	_, finish := loop.Request(ctx)
	finish()
	if loop.hasWork() {
		t.Error("it has work after its only caller has given up")
	}
}

func TestEachMarkIsProgress(t *testing.T) {
	for name, mark := range map[string]func(work context.Context, requests *Loop){
		"new work":      func(work context.Context, _ *Loop) { Busy(work) },
		"a short pause": func(work context.Context, _ *Loop) { Pause(work)() },
		"a step in a request": func(work context.Context, requests *Loop) {
			request, finish := requests.Request(work)
			defer finish()
			Advance(request)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			var work context.Context
			b.start(t.Context(), b.Loop("automation", Leading), func(ctx context.Context, begun func()) {
				work = ctx
				Busy(ctx)
				begun()
				b.waitForever()
			})
			stall := b.awaitStuck("waitForever")
			if time.Since(stall.Since) > time.Hour {
				t.Errorf("it is stuck since %v", stall.Since)
			}
			mark(work, b.Loop("admission", Leading))
			b.expectNone("afterwards", limit)
		})
	}
}

func TestLoopThatComputesAgainIsNoLongerStuck(t *testing.T) {
	b := newBench(t)
	resumed := make(chan struct{})
	b.start(t.Context(), b.Loop("scheduler", Leading), func(ctx context.Context, begun func()) {
		Busy(ctx)
		begun()
		<-resumed
		b.spin()
	})
	b.awaitStuck("TestLoopThatComputesAgain")
	close(resumed)
	for range 100 {
		if stalls := b.pass(limit); len(stalls) == 0 || stalls[0].Slow {
			return
		}
	}
	t.Errorf("got %+v", b.Stalls())
}

func TestExcuseHoldsOnlyWhileItIsTrueAndHidesNoStall(t *testing.T) {
	b := newBench(t)
	excused := false
	b.Excused = func() bool { return excused }
	b.start(t.Context(), b.Loop("dispatch", Leading), func(ctx context.Context, begun func()) {
		Busy(ctx)
		begun()
		b.waitForever()
	})
	b.awaitStuck("waitForever")
	excused = true
	if stalls := b.pass(tick); len(stalls) != 1 {
		t.Errorf("got %+v", stalls)
	}
}

func TestRunReportsAnotherDetectorsStallWithItsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stuck atomic.Bool
		w := &Watchdog{Limit: limit}
		w.Loop("raft store", Core).With(Rules{Stuck: func() (string, bool) { return "append", stuck.Load() }})
		if w.Stalls() != nil || !slices.Equal(w.Names(), []string{"raft store"}) {
			t.Errorf("at first: %+v of %v", w.Stalls(), w.Names())
		}
		go func() { _ = w.Run(t.Context()) }()
		time.Sleep(tick / 2)
		for range 2 {
			stuck.Store(true)
			want := Stall{Loop: "raft store", Role: Core, Where: "append", Since: time.Now().Add(tick / 2)}
			time.Sleep(limit)
			if !slices.Equal(w.Stalls(), []Stall{want}) {
				t.Errorf("got %+v, want %+v", w.Stalls(), want)
			}
			stuck.Store(false)
			time.Sleep(limit)
		}
	})
}

func TestWithoutAWatchdogNothingIsSupervised(t *testing.T) {
	var w *Watchdog
	loop := w.Loop("dispatch", Leading).With(Rules{})
	_, finish := loop.Request(t.Context())
	finish()
	err := loop.Run(t.Context(), func(context.Context) error { return os.ErrClosed })
	if err != os.ErrClosed || w.Names() != nil || w.Stalls() != nil {
		t.Errorf("got %v, with %v and %v", err, w.Names(), w.Stalls())
	}
}

func stackOf(count int, functions ...string) stack {
	s := stack{count: count}
	for _, function := range functions {
		s.frames = append(s.frames, runtime.Frame{Function: function, File: "/src/f.go", Line: 1})
	}
	return s
}

func TestWaitsInCAreBlockedButNotThoseForTheCollector(t *testing.T) {
	for calls, want := range map[string]bool{
		"runtime.cgocall os/user.lookupUser":        true,
		"golang.org/x/sys/unix.Statfs":              true,
		"runtime.gopark runtime.gcParkAssist":       false,
		"runtime.gopark runtime.mallocgc main.work": false,
	} {
		if got := stackOf(1, strings.Fields(calls)...).isBlocked(); got != want {
			t.Errorf("%s is blocked: %t", calls, got)
		}
	}
}

func TestPlaceNamesThreeCallsOutsideTheStandardLibrary(t *testing.T) {
	s := stackOf(1, "syscall.read", "os.ReadFile", "x.org/p.a", "x.org/p.b", "sync.Do", "x.org/p.c", "x.org/p.d")
	if want := "os.ReadFile < p.a (f.go:1) < p.b (f.go:1) < p.c (f.go:1)"; s.place() != want {
		t.Errorf("got %q", s.place())
	}
}

func TestProfileGivesTheNumberOfGoroutines(t *testing.T) {
	stacks := parseProfile("goroutine profile: total 7\n7 @ 0x1\n#\t0x1\tmain.f @ x\n3\n")
	if len(stacks) != 1 || stacks[0].count != 7 {
		t.Errorf("got %+v", stacks)
	}
}

func TestSamplesAreFreshAndTakeASmallShareOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sampler
		s.last.Store(&sample{began: time.Now().Add(-time.Second), ended: time.Now()})
		asked := time.Now()
		isTaken := func() bool {
			s.since(asked)
			synctest.Wait()
			_, taken := s.since(asked)
			return taken
		}
		time.Sleep(sampleShare*time.Second - time.Nanosecond)
		if isTaken() {
			t.Error("a sample was taken too soon after one that took a second")
		}
		time.Sleep(time.Nanosecond)
		if !isTaken() {
			t.Error("no sample was taken after the rest")
		}
	})
}

func FuzzParseProfile(f *testing.F) {
	f.Add("goroutine profile: total 2\n2 @ 0x43e 0x44f\n# labels: {\"loop\":\"mail\"}\n#\t0x43d\tmain.f+0x1\tmain.go:1\n")
	f.Add("# labels: {\n1 @ \n1 @ x 0xffffffffffffffff")
	f.Fuzz(func(t *testing.T, text string) {
		stacks := parseProfile(text)
		if len(stacks) > strings.Count(text, " @ ") {
			t.Errorf("%d stacks in %q", len(stacks), text)
		}
		for _, s := range stacks {
			_, _ = s.place(), s.isBlocked()
		}
	})
}
