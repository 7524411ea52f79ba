package shim

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/agent/spool"
)

// run runs the attempt, and writes its result to the spool.
func (j *job) run() core.JobReport {
	j.began = time.Now()
	j.spool.Reserve(spool.SmallOutput) // the job may fit even if the reserve does not
	record, err := j.spool.Begin(j.attempt)
	if errors.Is(err, fs.ErrExist) { // it may have run, so it must not be requeued
		return j.identify(j.launchFailure(err))
	}
	if err != nil {
		return j.identify(NodeFault(j.node, err)) // nothing ran, and there is nowhere to note it
	}
	defer record.Close()
	j.record = record
	report := j.runWithHooks()
	j.steps.close()
	report = j.stamp(report)
	if err := record.Ended(report); err != nil {
		j.backlog.keepResult(report, err)
	}
	return report
}

// runWithHooks runs the job between the node's prolog and epilog.
func (j *job) runWithHooks() core.JobReport {
	acc, err := awaitAccount(j.info.Spec, j.order.GetLaunch().GetAccount())
	acc.submittedAt = j.info.SubmittedAt
	if err != nil {
		return j.launchFailure(err)
	}
	var report core.JobReport
	if err := j.runProlog(); err != nil {
		report = prologFailure(err)
	} else {
		report = j.runInOwnPlaces(acc)
	}
	j.runEpilog(&report)
	if !report.Survivors {
		j.members.kill(killTimeout) // what hooks left running
	}
	return report
}

// runInOwnPlaces creates the job's temporary directory, mounts and cgroup, runs its process, and removes them again.
func (j *job) runInOwnPlaces(acc account) (report core.JobReport) {
	j.clock.setRunning(true) // the launch can hang too
	defer j.clock.setRunning(false)

	tmp, err := userfs.Get(j.untilStopped(), j.order.GetTmpDir(), func() (string, error) { return j.createTmpDir(acc) })
	if err != nil {
		return j.launchFailure(nodeError{err})
	}
	note := tmpDirNote(j.spool, j.attempt)
	_ = os.Symlink(tmp, note) // without it, the directory is left only if this process is killed
	defer j.cleanUp(tmp, func() error { return removeTmpDir(tmp, note) })
	if j.order.GetMounts() != nil {
		defer j.removeMounts()
		if err := j.makeMounts(tmp, acc); err != nil {
			return NodeFault(j.node, err)
		}
	}
	if j.order.GetControlGroups() {
		if err := j.makeGroup(); err != nil {
			return NodeFault(j.node, err)
		}
		defer j.removeGroup(&report)
	}

	report = j.runScript(acc, tmp)
	if !report.Survivors { // a launch that hung, and what the task prolog or epilog has left running
		j.noteSurvivors(&report, j.killRest())
	}
	return report
}

// killRest leaves what the node's prolog has started to its epilog, if the cgroup tells that apart.
func (j *job) killRest() []procfs.Stat {
	if j.members.hasGroup() {
		return nil // removeGroup kills them
	}
	return j.members.kill(j.unkillableTimeout())
}

// runScript starts the job's first process, and returns the result when all its processes are gone.
func (j *job) runScript(acc account, tmp string) core.JobReport {
	defer j.closeSpoolers() // of a job that did not start
	c, err := j.prepare(acc, tmp)
	if err != nil {
		return j.launchFailure(err)
	}
	j.watchOutput(c)
	p, err := j.start(c)
	if p == nil {
		_ = j.closeFiles(c) // nothing was written
		if err == nil {
			return *j.stopped // before it began; nothing changes it any more
		}
		return j.launchFailure(j.blameStart(c, err))
	}

	status, survivors := j.await(p)
	j.clock.setRunning(false)
	j.mu.Lock()
	j.process = nil // from here on, the shim's children are hooks, which no signal for the job may reach
	j.finished = true
	j.mu.Unlock()
	survivors = append(survivors, j.endSessions(p)...)
	j.steps.close() // before the epilog, which a step must not be able to touch

	report := j.result(status, c)
	j.noteSurvivors(&report, survivors)
	// The cleanup and the hooks may take long, or reboot the node. If this write fails, that of the end is retried.
	if j.record.Exited(j.stamp(report)) == nil {
		j.syncer.schedule(j.attempt)
	}
	if path := j.order.GetHooks().GetTaskEpilog(); path != "" && !j.order.GetHost() {
		if _, err := j.runTaskHook(hook.TaskEpilog, path, c); err != nil {
			j.logger.Warn("task epilog failed", "job", j.attempt, "error", err) // the job's result stays
		}
	}
	return report
}

// await blocks until the job's processes are gone, and returns those that survived.
func (j *job) await(p *process) (status unix.WaitStatus, survivors []procfs.Stat) {
	mark := spool.Process{PID: p.pid, Start: p.start, Boot: BootID()}
	if err := j.record.Started(mark); err != nil {
		j.backlog.fail(err)
	}
	over := make(chan struct{})
	defer close(over)
	go j.memory.watch(p.members, j.order.GetHost() && j.node != j.info.BatchHost(), over)
	go j.watchMemoryShare(p.members, over)
	go j.watchSpool(over, spoolCheck)
	return p.await(j.unkillableTimeout())
}

// result returns the report of a job whose processes are gone, and closes its files.
func (j *job) result(status unix.WaitStatus, c command) core.JobReport {
	outOfMemory := j.lackOfMemory()
	j.noteEnd(outOfMemory)
	lostOutput := j.closeSpoolers() // first: it may find that the job has exceeded max_output
	report := j.reportOf(status, outOfMemory)
	j.failure.blameNode(&report)
	if lostOutput != nil && report.State == core.JobCompleted { // the pipe hid the write error from the job
		report.State, report.Reason, report.ExitCode = core.JobFailed, core.ReasonNonZeroExitCode, 1
	}
	report.Failure = j.failure.final(report)
	hasLostStep := j.steps != nil && j.steps.Interrupted()
	report.Interrupted = hasLostStep || j.inGrace.Load()
	if report.State == core.JobFailed && report.Message == "" && lostOutput == nil {
		report.Message = j.fullDisk(c)
	}
	lostOutput = errors.Join(lostOutput, j.closeFiles(c))
	if lostOutput != nil && report.Message == "" {
		report.Message = fmt.Sprintf("output is incomplete on %s: %v", j.node, lostOutput)
	}

	used := j.members.tree.takeUsage()
	report.Usage = core.Usage{CPUTime: (used.User + used.System).Round(time.Millisecond), MaxRSS: j.memory.final(used.RSS)}
	report.SystemTime = used.System.Round(time.Millisecond)
	report.Counters = core.Counters{ReadBytes: used.Read, WrittenBytes: used.Written}
	return report
}

// reportOf returns the result of an attempt whose process has exited. outOfMemory is that of lackOfMemory.
func (j *job) reportOf(status unix.WaitStatus, outOfMemory string) core.JobReport {
	j.mu.Lock()
	defer j.mu.Unlock()
	var report core.JobReport
	switch {
	case outOfMemory != "":
		report = core.JobReport{State: core.JobOutOfMemory, Reason: core.ReasonOutOfMemory, Message: outOfMemory}
	case status.Signaled():
		report = core.JobReport{
			State: core.JobFailed, Reason: core.ReasonRaisedSignal,
			Message: "killed by " + unix.SignalName(status.Signal()),
		}
	case status.ExitStatus() != 0:
		report = core.JobReport{State: core.JobFailed, Reason: core.ReasonNonZeroExitCode}
	default:
		report = core.JobReport{State: core.JobCompleted}
	}
	report.ExitCode, report.Signal = exitOf(status)
	if j.stopped != nil {
		report.State, report.Reason, report.Message = j.stopped.State, j.stopped.Reason, j.stopped.Message
	}
	return report
}

func exitOf(status unix.WaitStatus) (code, signal int32) {
	if status.Signaled() {
		return 0, int32(status.Signal())
	}
	return int32(status.ExitStatus()), 0
}

// cleanUp removes a directory of the job. A failure is logged, and does not change the job's result. If it takes too long,
// the result is reported first, and the shim exits after it.
func (j *job) cleanUp(path string, remove func() error) {
	j.cleaning.Add(1)
	err := j.calls.Within(j.unkillableTimeout()).Do(path, func() error {
		defer j.cleaning.Done()
		return remove()
	})
	if err != nil {
		j.logger.Error("directory not removed", "job", j.attempt, "path", path, "error", err)
	}
}
