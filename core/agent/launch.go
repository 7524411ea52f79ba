package agent

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// job is one attempt that runs on this node.
//
// launch starts its goroutine, which takes a shim from the pool, alone reads from it, reports the job's end and returns
// the shim. Other goroutines, such as the session's, only write to the shim, under mu. A request that arrives before
// there is a shim is stored in the job, and handTo sends it after the launch.
type job struct {
	attempt spool.Attempt
	done    chan struct{} // closed when it has finished and its report is in the outbox
	hooked  bool          // its prolog and epilog run even if it is told to end before it has a shim
	hosted  *core.Job     // whose tasks it runs for a script on another node; nil: none, or an earlier agent has started it

	acknowledged atomic.Bool // the leader has its report, which may be before its goroutine returns

	keepsChanges sync.Mutex // orders the writes of limit and paused to the spool; taken before mu

	mu       sync.Mutex         // guards all below
	shim     *shim.Client       // nil: it has none yet
	stopped  *core.JobReport    // what to report of a job that was told to end
	exit     *wire.JobExit      // set with stopped; nil: unknown
	detached bool               // this agent is stopping, and the next one will adopt the job
	paused   *wire.SuspendJob   // the last request to suspend or resume it; nil: none came
	moved    *wire.Share        // its share after a change of CPUs; nil: unchanged
	limit    *wire.SetTimeLimit // the last change of its time limit; nil: none came
	steps    jobSteps
}

func newJob(attempt spool.Attempt) *job { return &job{attempt: attempt, done: make(chan struct{})} }

// checkLaunch validates a launch, and returns the job's resources on this node. It returns the attempt also with an
// error.
func checkLaunch(launch *wire.Launch, node string) (attempt spool.Attempt, here demand, err error) {
	attempt = spool.Attempt{Job: core.JobID(launch.GetJob().GetId()), Number: launch.GetJob().GetAttempt()}
	info, err := wire.ToJob(launch.GetJob())
	if err != nil {
		return attempt, here, err
	}
	if info.Spec.Nodes == 0 || info.ArrayMaster() {
		return attempt, here, core.Errorf(core.Invalid, "invalid launch: job %s is not runnable", attempt)
	}
	return attempt, demandOf(info, node), wire.ToPayload(launch.GetPayload()).Validate()
}

// launch starts a job's goroutine, unless the attempt was launched before. It does not block.
func (a *Agent) launch(launch *wire.Launch) {
	attempt, here, invalid := checkLaunch(launch, a.cfg.NodeName)
	if attempt.Job == 0 {
		a.logger.Error("launch without a job ID ignored", "error", invalid)
		return
	}
	j := newJob(attempt)
	older, admitted := a.registry.admit(j)
	if !admitted {
		a.refuseLaunch(attempt)
		return
	}
	for _, other := range older {
		other.stop(core.JobReport{
			State:   core.JobCancelled,
			Message: fmt.Sprintf("superseded by attempt %d", attempt.Number),
		})
	}
	host := runsOnlyStepHost(launch)
	if host {
		launch.Payload.Argv = a.cfg.Host
	}
	go func() {
		defer a.registry.remove(j)
		if invalid != nil {
			a.finish(attempt, core.JobReport{State: core.JobFailed, Reason: core.ReasonJobLaunchFailure, Message: invalid.Error()})
			return
		}
		err := a.obstacles.useSpool(func() error { return a.keepLaunch(launch) })
		a.logSpoolFailure(attempt, err)
		order := a.shimRequest(launch, attempt, here)
		order.Host = host
		if report, mustReport := a.runInShim(j, order); mustReport {
			a.finish(attempt, report)
		}
	}()
}

// refuseLaunch answers the launch of an attempt that was not admitted, unless its own report is still to come. If the
// leader waits for that attempt, its number was used before a restore. Otherwise the leader ignores the answer.
func (a *Agent) refuseLaunch(attempt spool.Attempt) {
	j := a.registry.find(attempt)
	runs := j != nil && !j.acknowledged.Load()
	if runs || a.outbox.holds(attempt) || !a.registry.hasSeen(attempt) {
		a.logger.Debug("launch ignored", "job", attempt.Job, "attempt", attempt.Number)
		return
	}
	a.logger.Warn("launch refused: the attempt number was used before", "job", attempt.Job, "attempt", attempt.Number)
	a.outbox.add(core.JobReport{
		Job: attempt.Job, Attempt: attempt.Number, State: core.JobBootFail, Reason: core.ReasonJobLaunchFailure,
		Message:   fmt.Sprintf("%s has already run attempt %d or a later one", a.cfg.NodeName, attempt.Number),
		Unstarted: true, FaultyNode: a.cfg.NodeName,
	})
}

// shimRequest builds the shim's RunJob message, and assigns the attempt its CPUs and devices.
func (a *Agent) shimRequest(launch *wire.Launch, attempt spool.Attempt, here demand) *wire.RunJob {
	return &wire.RunJob{
		Launch: launch, Node: a.cfg.NodeName, KillWait: durationpb.New(a.killWait), Share: a.takeShare(attempt, here),
		TmpDir: a.tmpDir, Mounts: a.mounts, ControlGroups: a.groups, MaxProcesses: a.cfg.MaxProcs, Hooks: a.cfg.Hooks.message(),
		HostCommand: a.cfg.Host, Slurm: cmp.Or(launch.GetSlurm(), a.slurm.Load()),
		MaxOutput: a.cfg.MaxOutput, Container: a.cfg.Container, UnkillableTimeout: durationpb.New(a.cfg.UnkillableTimeout),
	}
}

// runInShim runs a job in a shim, and tries another if that one had already died. It returns false if there is nothing
// to report: the job was detached, or recoverResult has reported it.
func (a *Agent) runInShim(j *job, order *wire.RunJob) (report core.JobReport, mustReport bool) {
	uid := order.GetLaunch().GetJob().GetSpec().GetUid()
	if a.shims.hangingFor(uid) >= maxHangingShims {
		return core.JobReport{
			State: core.JobBootFail, Reason: core.ReasonJobLaunchFailure, Unstarted: true,
			Message: fmt.Sprintf("%d earlier jobs of this user still wait for a file system on %s", maxHangingShims, a.cfg.NodeName),
		}, true
	}
	for range spareShims + 2 { // every spare one may be dead
		c, err := a.shims.take()
		if err != nil {
			return shim.NodeFault(a.cfg.NodeName, err), true
		}
		if !j.handTo(c, order) {
			a.shims.put(c)
			if j.stopped != nil { // nothing changes it any more
				return *j.stopped, true
			}
			return report, false
		}
		a.logger.Debug("job handed to a shim", "job", j.attempt.Job, "attempt", j.attempt.Number)
		report, err := c.Follow(a.stepUpdates(j))
		if report.UnknownUser {
			spec := order.GetLaunch().GetJob().GetSpec()
			a.obstacles.noteMissing(spec.GetUid(), spec.GetUser(), report.Message)
		}
		switch {
		case err == nil && !c.Reusable():
			a.shims.retire(c, uid)
			return report, true
		case err == nil:
			a.shims.put(c)
			return report, true
		case j.isDetached():
			return report, false
		}
		c.Abandon()
		if _, err := a.spool.Read(j.attempt); !errors.Is(err, fs.ErrNotExist) {
			a.recoverResult(j)
			return report, false
		}
		a.clearLost(nil)
	}
	return shim.NodeFault(a.cfg.NodeName, fmt.Errorf("shims exit before they start a job: see %s/log", a.spool.ShimDir())), true
}

// adopt waits for the end of a job that an earlier agent process started.
func (a *Agent) adopt(j *job) {
	report, err := j.shim.Follow(a.stepUpdates(j))
	switch {
	case err == nil:
		j.shim.Abandon() // it may be of another version
		a.finish(j.attempt, report)
	case !j.isDetached():
		j.shim.Abandon()
		a.recoverResult(j)
	}
}

// recoverResult reports a job whose shim has died, from its record in the spool.
func (a *Agent) recoverResult(j *job) {
	r, err := a.spool.Read(j.attempt)
	if err == nil && r.End != nil {
		a.finish(j.attempt, *r.End)
		return
	}
	survived := a.clearLost(map[spool.Attempt]spool.Record{j.attempt: r})
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.stopped != nil && r.Exit == nil {
		a.finishLost(j.attempt, withSurvivors(*j.stopped, survived))
		return
	}
	a.finishLost(j.attempt, withSurvivors(a.lostWith(r), survived))
}

// handTo gives the job to a shim, unless it was terminated or detached meanwhile.
func (j *job) handTo(c *shim.Client, order *wire.RunJob) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if (j.stopped != nil && !j.hooked) || j.detached {
		return false
	}
	j.shim = c
	_ = c.Run(order) // Follow detects a dead shim
	if j.stopped != nil {
		_ = c.EndAfter(*j.stopped, wire.KillCause_KILL_CAUSE_UNSPECIFIED, j.exit)
	}
	if j.moved != nil {
		_ = c.Move(j.attempt, j.moved)
	}
	if j.paused != nil {
		_ = c.Suspend(j.paused)
	}
	if j.limit != nil {
		_ = c.SetTimeLimit(j.limit)
	}
	j.openSteps(order)
	return true
}

// suspend suspends or resumes the job, also if it has not started yet.
func (j *job) suspend(order *wire.SuspendJob) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.paused = order
	if j.shim != nil {
		_ = j.shim.Suspend(order)
	}
}

// signal sends a signal to the job's processes.
func (j *job) signal(order *wire.SignalJob) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.shim != nil {
		_ = j.shim.Signal(order)
	}
}

// detach lets the job run on without this agent.
func (j *job) detach() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.detached = true
	if j.shim != nil {
		j.shim.Leave()
	}
}

func (j *job) isDetached() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.detached
}

// stop terminates the job, and does not wait. Its report will be the given one with the exit status added. Only the
// first call counts.
func (j *job) stop(report core.JobReport) {
	j.stopFor(report, wire.KillCause_KILL_CAUSE_UNSPECIFIED, nil)
}

// stopFor is stop with the cause for the notice in the job's output, and its exit for the epilog.
func (j *job) stopFor(report core.JobReport, cause wire.KillCause, exit *wire.JobExit) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.stopped != nil {
		return
	}
	report.Job, report.Attempt = j.attempt.Job, j.attempt.Number
	j.stopped, j.exit = &report, exit
	if j.shim != nil {
		_ = j.shim.EndAfter(report, cause, exit)
	}
}

// finish reports an attempt's end to the leader. If the job has a record in the spool, the end is already there.
func (a *Agent) finish(attempt spool.Attempt, report core.JobReport) {
	report.Job, report.Attempt = attempt.Job, attempt.Number
	if report.EndedAt.IsZero() {
		report.EndedAt = time.Now()
	}
	if report.Drain != "" && !report.UnknownUser {
		a.logger.Error("node fault, the node will be drained", "job", attempt.Job, "error", report.Drain)
	}
	if report.Drain != "" { // before the report, so that no heartbeat after it denies them
		a.survivors.suspect()
	}
	a.shares.release(attempt) // before the leader can give it to another, or a launch stops waiting for the epilog
	a.epilogs.end(attempt)
	a.failing.end(attempt)
	report.GPU, report.Counters.Joules = a.finalGPUUsage(attempt)
	a.deliver(report)
	a.logger.Debug("job ended", "job", attempt.Job, "attempt", attempt.Number, "state", report.State.String())
}
