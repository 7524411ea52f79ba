package shim

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/mountns"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// spoolCheck is how often a running job checks that its record in the spool still exists.
const spoolCheck = 5 * time.Second

// job is one attempt, from the creation of its record in the spool until its result is written there.
type job struct {
	attempt   spool.Attempt
	info      *core.Job
	payload   *core.Payload
	node      string
	killWait  time.Duration
	order     *wire.RunJob
	spool     *spool.Spool
	record    *spool.Writing
	syncer    *recordSyncer
	began     time.Time
	backlog   *backlog
	spoolers  []*spooler // only run's goroutine uses it
	processes *processTree
	group     func(cgroup.Limits) (*cgroup.Group, error)
	logger    hclog.Logger
	clock     *limitClock
	steps     *steps // nil: the job has no step manager here
	agent     newsTransport
	mounts    *mountns.Namespace // set before the first process starts; nil: the node's
	outputs   *net.UnixListener  // see serveOutput

	exited  func(core.JobReport, *wire.JobExit) // reports the result before the epilog; may be nil
	exit    atomic.Pointer[wire.JobExit]        // for a host: how the job ended on its first node; nil: unknown
	derived atomic.Uint32                       // the highest wait status of its steps

	confinement confinement
	failure     failureNotes

	mu        sync.Mutex // guards all below
	stopped   *core.JobReport
	process   *process       // nil: not started yet, or gone
	finished  bool           // its own processes are gone
	sessions  adopt.Sessions // constant once it is finished
	suspended bool
	host      host
	cause     wire.KillCause // set with stopped
	notices   *os.File       // for kill notices while the job has processes; nil: none are written
}

func newJob(order *wire.RunJob) (*job, error) {
	info, err := wire.ToJob(order.GetLaunch().GetJob())
	if err != nil {
		return nil, err
	}
	j := &job{
		attempt:  spool.Attempt{Job: info.ID, Number: info.Attempt},
		info:     info,
		payload:  wire.ToPayload(order.GetLaunch().GetPayload()),
		node:     order.GetNode(),
		killWait: order.GetKillWait().AsDuration(),
		order:    order,
	}
	j.clock = j.newLimitClock()
	return j, nil
}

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

func (j *job) identify(report core.JobReport) core.JobReport {
	report.Job, report.Attempt = j.attempt.Job, j.attempt.Number
	return report
}

// stamp completes the report of an attempt that ends now.
func (j *job) stamp(report core.JobReport) core.JobReport {
	report.EndedAt, report.Ran = time.Now(), time.Since(j.began)
	return j.identify(report)
}

// runWithHooks runs the job between the node's prolog and epilog.
func (j *job) runWithHooks() core.JobReport {
	acc, err := awaitAccount(j.info.Spec)
	acc.submittedAt = j.info.SubmittedAt
	if err != nil {
		return j.launchFailure(err)
	}
	defer j.processes.kill(killTimeout) // what hooks left running
	var report core.JobReport
	if err := j.runProlog(); err != nil {
		report = prologFailure(err)
	} else {
		report = j.runScript(acc)
	}
	j.runEpilog(&report)
	return report
}

// runScript creates the job's temporary directory, mounts and cgroup, runs its process, and removes them again.
func (j *job) runScript(acc account) core.JobReport {
	var tmp string
	create := func() (err error) {
		tmp, err = makeTmpDir(j.order.GetTmpDir(), j.tmpDirName(), acc.credential)
		return err
	}
	err := create()
	if spool.IsFull(err) && j.spool.Holds(j.order.GetTmpDir()) {
		err = j.spool.WithRoom(create)
	}
	if err != nil {
		return NodeFault(j.node, err)
	}
	note := tmpDirNote(j.spool, j.attempt)
	_ = os.Symlink(tmp, note) // without it, the directory is left only if this process is killed
	defer j.cleanUp("temporary directory", func() error { return removeTmpDir(tmp, note) })
	if j.order.GetMounts() != nil {
		defer j.cleanUp("private directories", j.removeMounts)
		if err := j.makeMounts(tmp, acc); err != nil {
			return NodeFault(j.node, err)
		}
	}
	var group *cgroup.Group
	if j.order.GetControlGroups() {
		if group, err = j.makeGroup(); err != nil {
			return NodeFault(j.node, err)
		}
		defer j.cleanUp("cgroup", j.removeGroup)
	}
	defer j.closeSpoolers() // of a job that did not start
	c, err := j.prepare(acc, tmp, group)
	if err != nil {
		return j.launchFailure(err)
	}
	defer c.closeFiles()
	j.watchOutput(c)
	p, err := j.start(c)
	if err != nil {
		return j.launchFailure(j.blameStart(c, err))
	}
	if p == nil {
		return *j.stopped // before it began; nothing changes it any more
	}
	held := make(chan uint64, 1)
	over := make(chan struct{})
	go func() { held <- peakMemory(group, j.order.GetHost() && j.node != j.info.BatchHost(), over) }()
	status, stuck := j.await(p)
	j.mu.Lock()
	j.process = nil // from here on, the shim's children are hooks, which no signal for the job may reach
	j.finished = true
	j.mu.Unlock()
	stuck += j.endSessions(p)
	close(over)
	j.steps.close() // before the epilog, which a step must not be able to touch
	outOfMemory := group != nil && group.OutOfMemory()
	j.noteEnd(outOfMemory)
	lostOutput := j.closeSpoolers() // first: it may find that the job has exceeded max_output
	report := j.reportOf(status, outOfMemory)
	if lostOutput != nil && report.Message == "" {
		report.Message = fmt.Sprintf("output is incomplete on %s: %v", j.node, lostOutput)
	}
	if lostOutput != nil && report.State == core.JobCompleted { // the pipe hid the write error from the job
		report.State, report.Reason, report.ExitCode = core.JobFailed, core.ReasonNonZeroExitCode, 1
	}
	report.Failure = j.failure.final(report.State)
	used := j.processes.takeUsage()
	report.Usage = core.Usage{CPUTime: (used.User + used.System).Round(time.Millisecond), MaxRSS: max(used.RSS, <-held)}
	report.SystemTime = used.System.Round(time.Millisecond)
	report.Counters = core.Counters{ReadBytes: used.Read, WrittenBytes: used.Written}
	if report.State == core.JobFailed && report.Message == "" {
		report.Message = fullDisk(c.stdout, c.stderr)
	}
	if stuck > 0 {
		report.Drain = fmt.Sprintf("%d processes of job %s survived SIGKILL", stuck, j.info.DisplayID())
	}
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

// memoryCheck is how often a job's memory is sampled.
const memoryCheck = time.Second

// peakMemory returns the highest sample of a job's memory until over is closed. Without a cgroup that is its largest
// process. Those samples get rarer, because the kernel reports the peak of any process that is larger than the shim.
func peakMemory(group *cgroup.Group, otherNode bool, over <-chan struct{}) (most uint64) {
	interval := 10 * time.Millisecond // short jobs get a sample too
	if otherNode && group == nil {
		interval = memoryCheck // the first node's suffices, and reading /proc would slow down a wide launch
	}
	for ; ; interval *= 3 {
		select {
		case <-over:
			return most
		case <-time.After(interval):
		}
		if group != nil {
			most = max(most, group.Memory())
			interval = min(interval, memoryCheck/3)
			continue
		}
		for _, pid := range procfs.Trees([]int{os.Getpid()})[0][1:] {
			most = max(most, procfs.Measure([]int{pid}).RSS)
		}
	}
}

// cleanUp removes one of the job's resources. A failure is logged, and does not change the job's result.
func (j *job) cleanUp(what string, remove func() error) {
	if err := remove(); err != nil {
		j.logger.Error(what+" not removed", "job", j.attempt, "error", err)
	}
}

// await blocks until the job's processes are gone. stuck counts those that survived.
func (j *job) await(p *process) (status unix.WaitStatus, stuck int) {
	mark := spool.Process{PID: p.pid, Start: p.start, Boot: BootID()}
	if err := j.record.Started(mark); err != nil {
		j.backlog.fail(err)
	}
	j.clock.setRunning(true)
	defer j.clock.setRunning(false)
	over := make(chan struct{})
	defer close(over)
	go j.watchSpool(over, spoolCheck)
	return p.await(j.unkillableTimeout())
}

func (j *job) unkillableTimeout() time.Duration {
	return cmp.Or(j.order.GetUnkillableTimeout().AsDuration(), defaultUnkillableTimeout)
}

// watchSpool terminates a job whose record is gone: the spool was removed, so no agent can find the job any more.
func (j *job) watchSpool(over <-chan struct{}, every time.Duration) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	// A check allocates next to nothing, so that a long job causes no garbage collection.
	record := j.spool.RecordPath(j.attempt)
	var info unix.Stat_t
	for {
		select {
		case <-over:
			return
		case <-ticker.C:
		}
		if unix.Stat(record, &info) == unix.ENOENT {
			j.stop(core.JobReport{State: core.JobNodeFail, Reason: core.ReasonNodeDown, Message: "its node's spool was removed"})
		}
	}
}

// stop terminates the job, and does not wait. Its report will be the given one with the exit status added. Only the
// first call counts.
func (j *job) stop(report core.JobReport) { j.stopFor(report, wire.KillCause_KILL_CAUSE_UNSPECIFIED) }

// stopFor is stop with a cause that does not follow from the report.
func (j *job) stopFor(report core.JobReport, cause wire.KillCause) {
	j.mu.Lock()
	defer j.mu.Unlock()
	exited := j.finished || (j.process != nil && j.process.hasExited())
	if j.stopped != nil || (exited && report.State == core.JobCancelled) { // a cancellation that comes too late keeps the result
		return
	}
	j.stopped, j.cause = &report, cmp.Or(cause, causeOf(report))
	j.noteKill()
	if j.process != nil {
		j.terminate(report)
	}
}

// reportOf returns the result of an attempt whose process has exited.
func (j *job) reportOf(status unix.WaitStatus, outOfMemory bool) core.JobReport {
	j.mu.Lock()
	defer j.mu.Unlock()
	var report core.JobReport
	switch {
	case outOfMemory:
		report = core.JobReport{
			State: core.JobOutOfMemory, Reason: core.ReasonOutOfMemory, Message: j.outOfMemory(),
		}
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

func (j *job) outOfMemory() string {
	if limit := j.memoryLimitMiB(); limit > 0 {
		return fmt.Sprintf("out of memory: the job exceeded its %d MiB on %s, and the kernel killed one of its processes", limit, j.node)
	}
	return fmt.Sprintf("out of memory: %s ran out, and the kernel killed one of the job's processes", j.node)
}

func exitOf(status unix.WaitStatus) (code, signal int32) {
	if status.Signaled() {
		return 0, int32(status.Signal())
	}
	return int32(status.ExitStatus()), 0
}
