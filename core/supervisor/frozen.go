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

// frozenEvery is how often a guard checks a child that has stopped reporting.
const frozenEvery = time.Second

// reportTimer records when a child's last report was read.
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

// freezeDetector detects a child in which no goroutine runs, so that its own watchdogs cannot end it. That happens when
// Go stops the world while a goroutine waits for a mapped file, or prints a crash to a blocked descriptor.
type freezeDetector struct {
	pid     int
	limit   time.Duration
	reports *reportTimer

	checkedAt time.Time
	frozen    time.Duration // since the last report
}

// due returns a timer for the next check, or nil if there is no limit. Checks are rare while the child reports, because
// each costs an idle guard as much CPU time as a second of reports.
func (d *freezeDetector) due() <-chan time.Time {
	switch {
	case d.limit == 0:
		return nil
	case d.reports.silence() < frozenEvery:
		return time.After(d.limit / 2)
	}
	return time.After(frozenEvery)
}

// check returns a description of the freeze once it has lasted for the limit, or else "". Time does not count if the
// child is stopped by a signal or is waiting for a CPU.
func (d *freezeDetector) check() string {
	silence := d.reports.silence()
	period := time.Since(d.checkedAt)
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
	summary := fmt.Sprintf("no goroutine has run for %v", d.frozen.Round(time.Second))
	return strings.Join(append([]string{summary}, waits...), "; ")
}

// blockedThreads reports whether all threads of a process sleep. waits names the kernel function of each thread in
// uninterruptible sleep.
func blockedThreads(pid int) (waits []string, blocked bool) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is well formed
	for _, thread := range threads {
		stat, err := os.ReadFile(filepath.Join(thread, "stat"))
		if err != nil {
			continue // it has ended
		}
		afterName := string(stat[strings.LastIndexByte(string(stat), ')')+1:])
		state, _, _ := strings.Cut(strings.TrimSpace(afterName), " ")
		switch state {
		case "R", "T", "t": // running, stopped or traced
			return nil, false
		case "D": // uninterruptible
			function, _ := os.ReadFile(filepath.Join(thread, "wchan")) // a kernel may hide it
			waits = append(waits, "a thread waits in the kernel's "+string(function))
		}
	}
	return waits, len(threads) > 0
}
