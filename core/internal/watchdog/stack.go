package watchdog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// sampler takes goroutine profiles, which stop the process only briefly. runtime.Stack would stop it for as long as it
// takes to print every goroutine. They are taken in a goroutine of their own, so that the watchdog never waits.
type sampler struct {
	running atomic.Bool
	last    atomic.Pointer[sample]
}

type sample struct {
	began, ended time.Time
	goroutines   []stack
}

// since returns a sample that is not older than a time. If there is none yet, it has one taken.
func (s *sampler) since(t time.Time) (_ []stack, taken bool) {
	last := s.last.Load()
	if last != nil && !last.began.Before(t) {
		return last.goroutines, true
	}
	rested := last == nil || time.Since(last.ended) >= sampleShare*last.ended.Sub(last.began)
	if rested && s.running.CompareAndSwap(false, true) {
		go func() {
			defer s.running.Store(false)
			began := time.Now()
			var text strings.Builder
			_ = pprof.Lookup("goroutine").WriteTo(&text, 1) // a Builder takes everything
			goroutines := parseProfile(text.String())
			s.last.Store(&sample{began: began, ended: time.Now(), goroutines: goroutines})
		}()
	}
	return nil, false
}

// stack stands for the goroutines that have the same calls and labels.
type stack struct {
	count  int
	frames []runtime.Frame // the innermost first
	labels map[string]string
}

// parseProfile reads a goroutine profile in its text form. Each record begins with "COUNT @ ADDRESS...", and may go on
// with "# labels: {...}". Its other lines leave out the runtime's functions, which tell whether a goroutine is blocked.
func parseProfile(text string) (stacks []stack) {
	for line := range strings.Lines(text) {
		if labels, found := strings.CutPrefix(line, "# labels: "); found && len(stacks) > 0 {
			_ = json.Unmarshal([]byte(labels), &stacks[len(stacks)-1].labels) // ours are valid JSON
			continue
		}
		count, addresses, found := strings.Cut(line, " @ ")
		if n, err := strconv.Atoi(count); found && err == nil {
			stacks = append(stacks, stack{count: n, frames: framesOf(addresses)})
		}
	}
	return stacks
}

func framesOf(addresses string) (frames []runtime.Frame) {
	var counters []uintptr
	for field := range strings.FieldsSeq(addresses) {
		if address, err := strconv.ParseUint(field, 0, 64); err == nil {
			counters = append(counters, uintptr(address))
		}
	}
	for calls, more := runtime.CallersFrames(counters), len(counters) > 0; more; {
		var frame runtime.Frame
		frame, more = calls.Next()
		frames = append(frames, frame)
	}
	return frames
}

// passes reports whether the name of one of the calls starts with a prefix.
func (s stack) passes(prefix string) bool {
	return slices.ContainsFunc(s.frames, func(f runtime.Frame) bool { return strings.HasPrefix(f.Function, prefix) })
}

// isBlocked reports whether the goroutine waits for another one, or in a system call. Waiting for the garbage collector
// is part of computing.
func (s stack) isBlocked() bool {
	if len(s.frames) == 0 || s.passes("runtime.gc") || s.passes("runtime.mallocgc") {
		return false
	}
	innermost := s.frames[0].Function
	return innermost == "runtime.gopark" || innermost == "runtime.cgocall" ||
		strings.HasPrefix(innermost, "syscall.") || strings.HasPrefix(innermost, "golang.org/x/sys/unix.")
}

// runFunction is the name of Loop.Run.
var runFunction = runtime.FuncForPC(reflect.ValueOf((*Loop).Run).Pointer()).Name()

// compareSuspicion orders the goroutines of a loop by how well they show what it waits for. The loop's own shows it
// best, unless it only waits for those that it has started. Of requests, the one that holds up the others is alone.
func compareSuspicion(a, b stack) int {
	rank := func(s stack) int {
		switch {
		case s.passes("sync.(*WaitGroup).Wait"):
			return 0
		case s.passes(runFunction):
			return 2
		}
		return 1
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.count, a.count))
}

// placeOfCaller returns the place of the goroutine that has called a function, or "".
func placeOfCaller(goroutines []stack, function string) string {
	for _, g := range goroutines {
		if slices.ContainsFunc(g.frames, func(f runtime.Frame) bool { return f.Function == function }) {
			return g.place()
		}
	}
	return ""
}

// place names the innermost calls outside the standard library, as in "os.(*File).Stat < history.(*file).check
// (file.go:113) < history.(*file).begin (file.go:101)".
func (s stack) place() string {
	const shown = 3
	var called string // the outermost function of the standard library before them
	var calls []string
	for _, f := range s.frames {
		root, _, hasPath := strings.Cut(f.Function, "/")
		isStandard := !hasPath || !strings.Contains(root, ".")
		switch {
		case !isStandard && len(calls) < shown:
			calls = append(calls, fmt.Sprintf("%s (%s:%d)", path.Base(f.Function), path.Base(f.File), f.Line))
		case isStandard && len(calls) == 0:
			called = f.Function
		}
	}
	if called != "" {
		calls = slices.Insert(calls, 0, called)
	}
	return strings.Join(calls, " < ")
}
