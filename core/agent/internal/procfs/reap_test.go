package procfs

import (
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"
)

func TestReapCountsEachChildAlone(t *testing.T) {
	for _, child := range []struct {
		block string
		bytes uint64
		large bool
	}{{"1k", 1 << 10, false}, {"256M", 256 << 20, true}, {"2k", 2 << 10, false}} {
		dd := exec.Command("dd", "if=/dev/zero", "of=/dev/null", "status=none", "iflag=fullblock", "count=1", "bs="+child.block)
		if err := dd.Start(); err != nil {
			t.Fatal(err)
		}
		var used Usage
		for reaped := 0; reaped == 0; {
			_ = unix.Waitid(unix.P_PID, dd.Process.Pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil)
			reaped, _, used, _ = Reap(dd.Process.Pid)
		}
		// The Go runtime may write a few bytes meanwhile, to wake its poller.
		if used.Written>>10 != child.bytes>>10 || used.Read < child.bytes || child.large != (used.RSS > 0) {
			t.Errorf("a child with a block of %s used %+v", child.block, used)
		}
	}
}

// A shim looks for dead children several times for each job, and garbage would make it collect.
func TestReapWithoutADeadChildAllocatesNothing(t *testing.T) {
	if n := testing.AllocsPerRun(100, func() { _, _, _, _ = Reap(1) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
