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

// frozenEvery is how often a guard looks whether its child still reports.
const frozenEvery = time.Second

// reportCounter counts the reads of a child's reports.
type reportCounter struct {
	io.Reader
	reads atomic.Uint64
}

func (r *reportCounter) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if n > 0 {
		r.reads.Add(1)
	}
	return n, err
}

// freezeDetector finds a child in which no goroutine runs any more, so that its own watchdogs cannot end it. Go freezes
// so when it stops all goroutines while one waits for a mapped file, or prints a crash to a blocked descriptor.
type freezeDetector struct {
	pid     int
	limit   time.Duration
	reports *reportCounter

	reads  uint64
	frozen time.Duration // since the last report
}

// check is called every frozenEvery. It describes the freeze once that has lasted for the limit, or returns "". Only
// the time counts in which the child was neither stopped by a signal nor waiting for a CPU. Its start has no limit.
func (d *freezeDetector) check() string {
	if reads := d.reports.reads.Load(); reads == 0 || reads != d.reads {
		d.reads = reads
		d.frozen = 0
		return ""
	}
	waits, blocked := blockedThreads(d.pid)
	if blocked {
		d.frozen += frozenEvery
	}
	if d.frozen < d.limit {
		return ""
	}
	return strings.Join(append([]string{fmt.Sprintf("no goroutine has run for %v", d.frozen)}, waits...), "; ")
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
