package shim

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
)

// startBystander runs a process in a session of its own that no shim started.
func startBystander(t testing.TB, environment ...string) procfs.Stat {
	t.Helper()
	cmd := exec.Command("/usr/bin/env", "setsid", "/bin/sh", "-c", "sleep 300 & wait")
	cmd.Env = append(os.Environ(), environment...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = unix.Kill(-cmd.Process.Pid, unix.SIGKILL) // not reaped yet: the group is its own
		_ = cmd.Wait()
	})
	for late := time.Now().Add(20 * time.Second); time.Now().Before(late); time.Sleep(time.Millisecond) {
		if stat, err := procfs.Read(cmd.Process.Pid); err == nil && stat.Session == stat.PID {
			return stat
		}
	}
	t.Fatal("the bystander leads no session")
	return procfs.Stat{}
}

func alive(pid int) bool {
	stat, err := procfs.Read(pid)
	return err == nil && stat.Alive()
}

func TestKillLostFindsSessionsAndMarks(t *testing.T) {
	s := spool.At(t.TempDir())
	first, second := spool.Attempt{Job: 3, Number: 1}, spool.Attempt{Job: 4, Number: 1}
	onRecord := startBystander(t)
	marked := startBystander(t, recordVariable+"="+s.RecordPath(second))
	lost := map[spool.Attempt]spool.Record{
		first:  {Process: &spool.Process{PID: onRecord.PID, Start: onRecord.Start, Boot: BootID()}},
		second: {}, // killed before it could note its process
	}
	if survivors := killLost(s, lost); len(survivors) != 0 {
		t.Errorf("these processes are left: %v", survivors)
	}
	if alive(onRecord.PID) || alive(marked.PID) {
		t.Error("a process outlived its job")
	}
}

func TestKillLostSparesStrangersWithTheSameNumber(t *testing.T) {
	process := startBystander(t)
	lost := map[spool.Attempt]spool.Record{
		{Job: 3, Number: 1}: {Process: &spool.Process{PID: process.PID, Start: process.Start - 1, Boot: BootID()}},
		{Job: 4, Number: 1}: {Process: &spool.Process{PID: process.PID, Start: process.Start, Boot: "an earlier boot"}},
	}
	killLost(spool.At(t.TempDir()), lost)
	if !alive(process.PID) {
		t.Error("a stranger was killed")
	}
}
