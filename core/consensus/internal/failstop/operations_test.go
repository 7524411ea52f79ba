package failstop

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/cputime"
)

// Without counted steps, Apply advances for as long as its thread gets CPU time, up to a limit.
func TestApplyThatSpinsStopsAdvancing(t *testing.T) {
	const limit = 10 * minRunTime
	ops := NewOperations(nil, nil, nil)
	defer ops.PinThread()()
	p := &ops.applying
	thread := unix.Gettid()
	spin := func(d time.Duration) {
		for until, began := cputime.Thread(thread)+d, time.Now(); cputime.Thread(thread) < until; {
			if time.Since(began) > time.Minute {
				t.Fatal("the thread's CPU time does not grow")
			}
		}
	}
	if first, second := p.advanced(limit), p.advanced(limit); first || second {
		t.Error("it advanced without running")
	}
	if spin(minRunTime); !p.advanced(limit) {
		t.Error("it ran and did not advance")
	}
	if spin(limit); p.advanced(limit) {
		t.Error("it advanced past its limit")
	}
}
