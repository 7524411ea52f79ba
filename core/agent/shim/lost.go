package shim

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// ClearLost kills every process of attempts whose shim is dead, and removes their files and cgroups, and those of dead
// shims without a job. Its error names what is left.
func ClearLost(s *spool.Spool, tmpDir string, lost map[spool.Attempt]spool.Record) error {
	stuck := 0
	for attempt := range lost {
		stuck += adopt.Load(s, attempt, BootID()).Kill(killTimeout)
	}
	if stuck = max(stuck, killLost(s, lost)); stuck > 0 { // what they had is in use
		return fmt.Errorf("%d processes survived SIGKILL", stuck)
	}
	var problems []error
	for attempt := range lost {
		problems = append(problems, removeLostTmpDirs(s, tmpDir, attempt), removePrivateDirs(s, attempt), adopt.Drop(s, attempt))
	}
	if host, err := cgroup.Open(s.Dir()); err == nil {
		living, err := s.Shims()
		problems = append(problems, err, host.Sweep(func(shim string) bool { return slices.Contains(living, shim) }))
	}
	return errors.Join(problems...)
}

// killLost kills the sessions whose leader is still the one on record, and whatever
// carries a record's mark in its environment. It returns how many survived SIGKILL.
func killLost(s *spool.Spool, lost map[spool.Attempt]spool.Record) (stuck int) {
	if len(lost) == 0 {
		return 0
	}
	marks := map[string]bool{}
	leaders := map[int]spool.Process{}
	for attempt, r := range lost {
		marks[recordVariable+"="+s.RecordPath(attempt)] = true
		if r.Process != nil && r.Process.Boot == BootID() {
			leaders[r.Process.PID] = *r.Process
		}
	}
	late := time.Now().Add(killTimeout)
	backoff := retry.New(time.Millisecond, 100*time.Millisecond, retry.NoJitter)
	for {
		left := leftOf(leaders, marks)
		if len(left) == 0 || time.Now().After(late) {
			return len(left)
		}
		for _, process := range left {
			procfs.Signal(process, unix.SIGKILL)
		}
		time.Sleep(backoff.Next())
	}
}

// leftOf returns the live processes, except this one, that belong to a session of the leaders or were started with one
// of the marks. A leader that is gone is dropped, because its pid may have been reused.
func leftOf(leaders map[int]spool.Process, marks map[string]bool) (left []procfs.Stat) {
	for pid, leader := range leaders {
		if stat, err := procfs.Read(pid); err != nil || stat.Start != leader.Start || stat.PID != stat.Session {
			delete(leaders, pid)
		}
	}
	for _, stat := range procfs.Living() {
		_, known := leaders[stat.Session]
		if stat.PID != os.Getpid() && (known || procfs.HasVariable(stat.PID, marks)) {
			left = append(left, stat)
		}
	}
	return left
}
