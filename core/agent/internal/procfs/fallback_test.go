package procfs

import (
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestSignalOnAnOldKernel(t *testing.T) {
	testenv.OldKernel(t, func(t *testing.T) {
		child := exec.Command("sleep", "60")
		if err := child.Start(); err != nil {
			t.Fatal(err)
		}
		stat, _ := Read(child.Process.Pid)
		Signal(Stat{PID: stat.PID, Start: stat.Start - 1}, unix.SIGKILL) // an earlier owner of the PID
		Signal(stat, unix.SIGTERM)
		if err := child.Wait(); err == nil || err.Error() != "signal: terminated" {
			t.Errorf("got %v, want the end by SIGTERM", err)
		}
	})
}

func TestCloseOnExecOnAnOldKernel(t *testing.T) {
	testenv.OldKernel(t, func(t *testing.T) {
		fd, _ := unix.Dup(1)
		CloseOnExec()
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); flags != unix.FD_CLOEXEC {
			t.Errorf("flags %d, %v", flags, err)
		}
	})
}
