package supervisor

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

// frozenEvery is how often a guard looks at a child that has stopped reporting.
const frozenEvery = time.Second

// reportTimer notes when a child's reports were last read.
type reportTimer struct {
	io.Reader
	last atomic.Pointer[time.Time] // nil before the first
}

func (r *reportTimer) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if n > 0 {
		r.last.Store(new(time.Now()))
	}
	return n, err
}

// silence returns the time since the last report, or 0 before the first: a child's start has no limit.
func (r *reportTimer) silence() time.Duration {
	if last := r.last.Load(); last != nil {
		return time.Since(*last)
	}
	return 0
}

// freezeDetector finds a child in which no goroutine runs any more, so that its own watchdogs cannot end it. Go freezes
// so when it stops all goroutines while one waits for a mapped file, or prints a crash to a blocked descriptor.
type freezeDetector struct {
	pid     int
	limit   time.Duration
	reports *reportTimer

	checkedAt time.Time
	frozen    time.Duration // since the last report
}

// due returns a channel for the next check, or nil without a limit. Checks are rare while the child reports: each would
// cost an idle guard as much as the reports of a second.
func (d *freezeDetector) due() <-chan time.Time {
	switch {
	case d.limit == 0:
		return nil
	case d.reports.silence() < frozenEvery:
		return time.After(d.limit / 2)
	}
	return time.After(frozenEvery)
}

// check describes the freeze once that has lasted for the limit, or returns "". Only the time counts after which the
// child was neither stopped by a signal nor waiting for a CPU.
func (d *freezeDetector) check() string {
	silence, period := d.reports.silence(), time.Since(d.checkedAt)
	d.checkedAt = time.Now()
	if silence < period {
		d.frozen = 0
	}
	if silence < frozenEvery {
		return ""
	}
	waits, blocked := blockedThreads(d.pid)
	if blocked {
		d.frozen += min(silence, period, d.limit/2) // this process may have been stopped too
	}
	if d.frozen < d.limit {
		return ""
	}
	return strings.Join(append([]string{fmt.Sprintf("no goroutine has run for %v", d.frozen.Round(time.Second))}, waits...), "; ")
}

// blockedThreads reports whether all threads of a process sleep, and where those do that cannot be interrupted.
func blockedThreads(pid int) (waits []string, blocked bool) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is well formed
	for _, thread := range threads {
		stat, err := os.ReadFile(filepath.Join(thread, "stat"))
		if err != nil {
			continue // it has ended
		}
		afterName := string(stat[strings.LastIndexByte(string(stat), ')')+1:])
		switch state, _, _ := strings.Cut(strings.TrimSpace(afterName), " "); state {
		case "R", "T", "t":
			return nil, false
		case "D":
			function, _ := os.ReadFile(filepath.Join(thread, "wchan")) // a kernel may hide it
			waits = append(waits, "a thread waits in the kernel's "+string(function))
		}
	}
	return waits, len(threads) > 0
}
