package agent

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/agent/spool"
)

// Reset detaches a stopped agent's spool from its cluster, so that the node can join another, and
// returns the directory that keeps the old job records and output. Running jobs are a Conflict
// error, unless killJobs is set: then Reset ends them and waits. tmpDir is Config.TmpDir.
func Reset(spoolDir, tmpDir string, killJobs bool) (archive string, err error) {
	dir := spool.At(spoolDir)
	lock, err := dir.Lock()
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if _, err := spool.Open(spoolDir); err != nil { // an interrupted reset has moved directories away
		return "", err
	}
	if err := endShims(dir, killJobs); err != nil {
		return "", err
	}
	attempts, _, err := dir.Attempts()
	if err != nil {
		return "", err
	}
	lost := map[spool.Attempt]spool.Record{}
	for _, attempt := range attempts {
		if r, _ := dir.Read(attempt); r.End == nil { // an unreadable record counts as lost
			lost[attempt] = r
		}
	}
	if len(lost) > 0 {
		if err := shim.ClearLost(dir, cmp.Or(tmpDir, dir.TmpDir()), lost); err != nil {
			return "", fmt.Errorf("clean up after lost jobs: %w", err)
		}
	}
	return dir.Archive()
}

// endShims returns nil once no shim of the spool has a job.
func endShims(dir *spool.Spool, killJobs bool) error {
	names, err := dir.Shims()
	if err != nil {
		return err
	}
	var running []string
	var ending sync.WaitGroup
	defer ending.Wait()
	for _, name := range names {
		c, err := shim.Call(dir, name)
		if errors.Is(err, os.ErrDeadlineExceeded) { // alive, so it may have a job
			return err
		}
		if err != nil {
			continue
		}
		switch attempt, _, busy := c.Running(); {
		case !busy:
			c.Dismiss()
		case !killJobs:
			running = append(running, attempt.Job.String())
			c.Leave()
		default:
			ending.Go(func() { // if the shim dies instead, its job is cleaned up as lost
				defer c.Dismiss()
				_ = c.End(core.JobReport{Job: attempt.Job, Attempt: attempt.Number, State: core.JobNodeFail, Message: "its node was reset"})
				_, _ = c.Await()
			})
		}
	}
	if len(running) > 0 {
		slices.Sort(running)
		return core.Errorf(core.Conflict, "jobs are still running on this node (%s): wait for them, or add --kill-jobs", strings.Join(running, ", "))
	}
	return nil
}
