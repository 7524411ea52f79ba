package pace

import (
	"context"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/cputime"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// Throttle stops and continues a child process, whose CPU time it charges, until ctx is done. The child must then
// have ended.
func (p *Pacer) Throttle(ctx context.Context, child *os.Process) {
	for charged := time.Duration(0); ctx.Err() == nil; {
		quota, small := p.quota(time.Now())
		if !small {
			retry.Sleep(ctx, rereadAfter)
			charged = cputime.Process(child.Pid)
			continue
		}
		retry.Sleep(ctx, quota.Time/4)
		_ = child.Signal(unix.SIGSTOP)     // signals fail only after its end
		retry.Sleep(ctx, quota.Period/100) // the kernel updates a thread's CPU time when it stops
		used := max(charged, cputime.Process(child.Pid))
		retry.Sleep(ctx, p.Charge(time.Now(), used-charged))
		charged = used
		_ = child.Signal(unix.SIGCONT)
	}
}
