package shim

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// ErrSurvivors is in the chain of ClearLost's error if it has left processes.
var ErrSurvivors = errors.New("processes survived SIGKILL")

// ClearLost kills every process of attempts whose shim is dead, and removes their files and cgroups, and those of dead
// shims without a job. Its error names what is left. It can hang on a user's file system: see ClearLostInHelper.
func ClearLost(s *spool.Spool, tmpDir string, lost map[spool.Attempt]spool.Record) error {
	for attempt := range lost {
		adopt.Load(s, attempt, BootID()).Kill(killTimeout) // their cgroup or their mark finds those that are left
	}
	if err := sweepCgroups(s); err != nil { // what they had is in use
		return fmt.Errorf("%w: %w", ErrSurvivors, err)
	}
	if survivors := killLost(s, lost); len(survivors) > 0 { // those of hooks, and of jobs without a cgroup
		first := slices.Collect(maps.Keys(lost))[0]
		return errors.Join(ErrSurvivors, writeSurvivors(s, first, survivors))
	}
	var problems []error
	for attempt := range lost {
		problems = append(problems, removeLostTmpDirs(s, tmpDir, attempt), removePrivateDirs(s, attempt), adopt.Drop(s, attempt))
	}
	return errors.Join(problems...)
}

// killLost kills the sessions whose leader is still the one on record, and whatever
// carries a record's mark in its environment. It returns those that survived SIGKILL.
func killLost(s *spool.Spool, lost map[spool.Attempt]spool.Record) (survivors []procfs.Stat) {
	if len(lost) == 0 {
		return nil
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
			return left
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
