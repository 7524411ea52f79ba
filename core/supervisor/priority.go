package supervisor

import (
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// priorities are the scheduling settings for a process that does little but must respond at once, best first. A
// real-time process runs immediately. One with only a negative nice value may wait for a clock tick.
var priorities = []unix.SchedAttr{
	{Policy: unix.SCHED_RR, Priority: 1},
	{Policy: unix.SCHED_NORMAL, Nice: -10},
}

// raisePriority raises the scheduling priority of this process if that is permitted: as root, or by limits such as
// systemd's LimitRTPRIO and LimitNICE. The process uses one CPU from then on, which bounds what a flood of requests can
// take from other processes. Children that start later inherit the priority.
func raisePriority() {
	runtime.GOMAXPROCS(1)
	for known := 0; ; {
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil || len(threads) == known {
			return // Go keeps its threads, and a new thread inherits the priority
		}
		known = len(threads)
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			if err != nil || !raiseThreadPriority(id) {
				return
			}
		}
	}
}

// raiseThreadPriority reports whether one of the priorities was permitted.
func raiseThreadPriority(thread int) bool {
	for _, priority := range priorities {
		if unix.SchedSetAttr(thread, &priority, 0) == nil {
			return true
		}
	}
	return false
}
