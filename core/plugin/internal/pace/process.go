package pace

import (
	"context"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/retry"
)

// Throttle stops and continues a child process, whose CPU time it charges, until ctx is done. The child must then
// have ended.
func (p *Pacer) Throttle(ctx context.Context, child *os.Process) {
	for charged := time.Duration(0); ctx.Err() == nil; {
		quota, small := p.quota(time.Now())
		if !small {
			retry.Sleep(ctx, rereadAfter)
			charged = cpuTime(child.Pid)
			continue
		}
		retry.Sleep(ctx, quota.Time/4)
		_ = child.Signal(unix.SIGSTOP)     // signals fail only after its end
		retry.Sleep(ctx, quota.Period/100) // the kernel updates a thread's CPU time when it stops
		used := max(charged, cpuTime(child.Pid))
		retry.Sleep(ctx, p.Charge(time.Now(), used-charged))
		charged = used
		_ = child.Signal(unix.SIGCONT)
	}
}

// cpuTime returns the CPU time of a process, or 0 if it has ended.
func cpuTime(pid int) time.Duration {
	const schedulerClock = 2 // see clock_getcpuclockid(3)
	var used unix.Timespec
	_ = unix.ClockGettime(int32(^pid<<3|schedulerClock), &used)
	return time.Duration(used.Nano())
}
