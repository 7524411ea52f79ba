package agent

import "os"

// calmRuntimeMonitor gives the Go runtime's monitor thread a timer slack of 1 ms. That thread wakes every 20 µs while
// the process is active, which takes a quarter of an agent's CPU time during a stream of short jobs. It is the first
// thread that the runtime creates. The call requires CAP_SYS_NICE, and only saves time.
func calmRuntimeMonitor() {
	tasks, err := os.Open("/proc/self/task")
	if err != nil {
		return
	}
	defer tasks.Close()
	if threads, _ := tasks.Readdirnames(2); len(threads) == 2 { // in the order of creation
		_ = os.WriteFile("/proc/"+threads[1]+"/timerslack_ns", []byte("1000000"), 0)
	}
}
