package consensus

import (
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// progressCounter is a Machine that counts its work. Progress must not block, and is called beside Apply.
type progressCounter interface {
	// Progress returns a number that changes while Apply reads or writes records.
	Progress() uint64
}

// minRunTime is the CPU time from which a thread counts as having run. One that polls for something uses less.
const minRunTime = 10 * time.Millisecond

// applyProgress tells an Apply that is slow from one that hangs. A committed entry is applied by every controller at
// every start, so exiting on a slow one would end the cluster for good. An Apply advances while the machine's counter
// does. Between two counts it may use Timing.Stall of CPU time, however long a busy machine takes to grant that.
type applyProgress struct {
	machine Machine
	running atomic.Pointer[applyThread] // nil between entries
}

// applyThread is one call of Apply. The fields after id belong to the monitor's run goroutine.
type applyThread struct {
	id int

	seen       bool
	count      uint64        // the machine's, at the last look
	cpuAtCount time.Duration // the thread's CPU time when count last changed
	cpu        time.Duration // the thread's CPU time at the last advance
}

// begin keeps the calling goroutine on its thread until end, so that the thread's CPU time is that of Apply.
func (p *applyProgress) begin() (end func()) {
	runtime.LockOSThread()
	p.running.Store(&applyThread{id: unix.Gettid()})
	return func() {
		p.running.Store(nil)
		runtime.UnlockOSThread()
	}
}

// advanced reports whether a running Apply has advanced since the last call that returned true.
func (p *applyProgress) advanced(maxCPU time.Duration) bool {
	t := p.running.Load()
	if t == nil {
		return false
	}
	count, cpu := uint64(0), threadCPU(t.id)
	if counter, ok := p.machine.(progressCounter); ok {
		count = counter.Progress()
	}
	switch first := !t.seen; {
	case first || count != t.count:
		t.seen, t.count, t.cpuAtCount, t.cpu = true, count, cpu, cpu
		return !first
	case cpu-t.cpu >= minRunTime && cpu-t.cpuAtCount < maxCPU:
		t.cpu = cpu
		return true
	}
	return false
}

// threadCPU returns the CPU time of a thread of this process, or 0 if it has ended.
func threadCPU(id int) time.Duration {
	const perThreadSchedulerClock = 6 // as in pthread_getcpuclockid
	var used unix.Timespec
	if unix.ClockGettime(int32(^id<<3|perThreadSchedulerClock), &used) != nil {
		return 0
	}
	return time.Duration(used.Nano())
}
