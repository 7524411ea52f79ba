package supervisor

import (
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// precedences of a process that has little to do, and must do it at once, the best first. Linux makes who has a real-time
// policy wait for nobody else; who is only less nice may still wait for a tick of the clock.
var precedences = []unix.SchedAttr{
	{Policy: unix.SCHED_RR, Priority: 1},
	{Policy: unix.SCHED_NORMAL, Nice: -10},
}

// takePrecedence lets this process run before others that want a processor, if it may: as root, or by limits such as
// systemd's LimitRTPRIO and LimitNICE. It keeps to one processor, so that nobody takes more from the others by asking all
// the time. Children started later inherit the precedence.
func takePrecedence() {
	runtime.GOMAXPROCS(1)
	for known := 0; ; {
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil || len(threads) == known {
			return // Go keeps its threads, and a new one has the precedence of the one that made it
		}
		known = len(threads)
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			if err != nil || !precede(id) {
				return
			}
		}
	}
}

func precede(thread int) bool {
	for _, precedence := range precedences {
		if unix.SchedSetAttr(thread, &precedence, 0) == nil {
			return true
		}
	}
	return false
}
