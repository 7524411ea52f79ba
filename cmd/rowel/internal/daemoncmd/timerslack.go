package daemoncmd

import "os"

// relaxTimers lets the threads of this process oversleep by a millisecond. An agent works in short bursts, during which
// the Go runtime's monitor thread would wake every 20 microseconds. Shims set their own slack, and that of jobs.
func relaxTimers() {
	threads, _ := os.ReadDir("/proc/self/task")
	for _, thread := range threads {
		_ = os.WriteFile("/proc/"+thread.Name()+"/timerslack_ns", []byte("1000000"), 0) // it requires CAP_SYS_NICE
	}
}
