package agent

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/agent/spool"
)

// recover takes over from an earlier agent process. It adopts the jobs whose shims still run, and reports the
// unacknowledged results again. A job with neither a shim nor a result is lost: its remaining processes are killed,
// because its result can no longer be known, and it is reported as a node failure.
func (a *Agent) recover() error {
	// The shims first: one that ends its job meanwhile has written so by the time the
	// records are read, and one that still has an order to read reads that before it answers.
	if err := a.callShims(); err != nil {
		return err
	}
	attempts, strangers, err := a.spool.Attempts()
	if err != nil {
		return err
	}
	for _, name := range strangers {
		a.logger.Warn("unknown file in the spool ignored", "file", name)
	}
	lost := map[spool.Attempt]spool.Record{}
	for _, attempt := range attempts {
		if a.registry.find(attempt) != nil {
			continue
		}
		a.registry.markSeen(attempt)
		r, err := a.spool.Read(attempt)
		switch {
		case err != nil:
			a.logger.Error("job record cannot be read and is kept", "job", attempt.Job, "attempt", attempt.Number, "error", err)
			a.unreadable[attempt] = true
			lost[attempt] = r
		case r.End != nil:
			if file, err := os.Stat(a.spool.RecordPath(attempt)); err == nil && r.End.EndedAt.IsZero() {
				r.End.EndedAt = file.ModTime() // older shims record no time, but the end is their last write
			}
			r.End.GPU, r.End.Counters.Joules = a.finalGPUUsage(attempt)
			a.deliver(a.blameShutdown(r, *r.End))
		default:
			lost[attempt] = r
		}
	}
	survived := a.clearLost(lost)
	for attempt, r := range lost {
		a.finishLost(attempt, withSurvivors(a.lostWith(r), survived))
	}
	return nil
}

// callShims takes over the jobs of living shims, and ends those that have none.
func (a *Agent) callShims() error {
	names, err := a.spool.Shims()
	if err != nil {
		return err
	}
	for _, name := range names {
		c, err := shim.Call(a.spool, name)
		if err != nil {
			a.logger.Debug("shim has exited", "shim", name, "error", err)
			if err := a.spool.DropShim(name); err != nil {
				return fmt.Errorf("socket of a dead shim: %w", err)
			}
			continue
		}
		attempt, share, busy := c.Running()
		if !busy {
			c.Abandon()
			continue
		}
		j := newJob(attempt)
		j.shim = c
		j.steps.uid, j.steps.managed = c.ManagesSteps()
		a.registry.adopt(j)
		a.shares.keep(attempt, a.shares.devices.Adopt(share))
		a.logger.Info("job recovered", "job", attempt.Job, "attempt", attempt.Number)
		go func() {
			defer a.registry.remove(j)
			a.adopt(j)
		}()
	}
	return nil
}

// clearLost ends what is left of jobs whose shim is dead, and reports whether any of their processes has survived.
func (a *Agent) clearLost(lost map[spool.Attempt]spool.Record) (survived bool) {
	defer a.survivors.suspect() // also for the cgroup of a shim that has left no record
	if len(lost) == 0 {
		return false
	}
	err := shim.ClearLostInHelper(a.cfg.shimCommand(), a.spool, a.tmpDir, slices.Collect(maps.Keys(lost)))
	if err != nil {
		a.logger.Error("cleanup of lost jobs failed", "jobs", len(lost), "error", err)
	}
	return errors.Is(err, shim.ErrSurvivors)
}

// withSurvivors makes the report of a lost job drain the node, if processes have survived.
func withSurvivors(report core.JobReport, survived bool) core.JobReport {
	if survived && report.Drain == "" {
		report.Survivors = true
		report.Drain = "processes of a job whose shim was lost survived SIGKILL"
	}
	return report
}

// lostWith returns the end of a job whose shim has not recorded one.
func (a *Agent) lostWith(r spool.Record) core.JobReport {
	if r.Exit != nil { // only its cleanup or epilog was cut short
		return a.blameShutdown(r, *r.Exit)
	}
	why := fmt.Sprintf("the job's shim process on %s was killed", a.cfg.NodeName)
	if r.Process != nil && r.Process.Boot != a.boot {
		why = fmt.Sprintf("%s rebooted while the job ran", a.cfg.NodeName)
	}
	return core.JobReport{State: core.JobNodeFail, Reason: core.ReasonNodeDown, Message: why}
}

// blameShutdown makes a node failure of a job that a signal killed before a reboot. The leader does the same for older
// agents, but only in the session that registers the reboot.
func (a *Agent) blameShutdown(r spool.Record, end core.JobReport) core.JobReport {
	rebooted := r.Process != nil && r.Process.Boot != a.boot
	if rebooted && end.Survivors { // none has survived that
		end.Survivors = false
		end.Drain = ""
	}
	if end.KilledAsByShutdown() && rebooted {
		end.State, end.Reason, end.Message = core.JobNodeFail, core.ReasonNodeDown, a.cfg.NodeName+" rebooted while the job ran"
	}
	return end
}

// finishLost makes an end known that no shim wrote down.
func (a *Agent) finishLost(attempt spool.Attempt, report core.JobReport) {
	if report.Ran > 0 {
		a.logger.Warn("job's cleanup or epilog was interrupted", "job", attempt.Job, "attempt", attempt.Number)
	} else {
		a.logger.Warn("job lost", "job", attempt.Job, "attempt", attempt.Number, "reason", report.Message)
	}
	report.Job, report.Attempt = attempt.Job, attempt.Number
	if !a.unreadable[attempt] {
		if err := a.spool.Ended(report); err != nil {
			a.logger.Warn("cannot write the job's result to the spool", "job", attempt.Job, "attempt", attempt.Number, "error", err)
		}
	}
	a.finish(attempt, report)
}
