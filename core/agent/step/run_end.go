package step

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// ending is what a run knows of how its tasks end.
type ending struct {
	left      uint32      // tasks that run
	failures  []failure   // not printed yet
	sampled   bool        // there is usage that the manager has not seen
	exited    []uint32    // ranks
	firstExit *time.Timer // of --wait
	afterTerm *time.Timer // of the SIGKILL that follows a forwarded SIGTERM
	failedAt  time.Time   // of the first task that has failed by itself; zero: none has

	interruptedNode string // as in wire.StepResult

	wasTerminated bool  // by its manager or a node, so the step is no success even if its tasks exit with 0
	loss          error // why tasks were first given up; nil: none were

	cancelled bool
	killAt    time.Time     // when the cancelled tasks get SIGKILL; zero: never
	state     wire.JobState // if it does not follow from the exit code
	message   string
	exitCode  *int // instead of the highest of the tasks'
}

// failure is tasks of one node that ended in the same way.
type failure struct {
	node, how string
	ranks     []uint32
}

// taskEnded notes the end of a task, and ends the others if that is called for.
func (r *run) taskEnded(from *member, end *wire.TaskEnd) {
	if end.GetProblem() != "" {
		r.launchFailed(end)
		return
	}
	if end.GetNodeFailed() {
		r.stopForShutdown(from)
	}
	r.mu.Lock()
	if from.left == 0 {
		r.mu.Unlock()
		return
	}
	from.left, r.left = from.left-1, r.left-1
	r.exited = append(r.exited, end.GetRank())
	from.usage = cmp.Or(end.GetUsage(), from.usage)
	if end.GetTerminated() {
		r.wasTerminated = r.wasTerminated || !r.cancelled // the manager's order may still be on its way
		r.noteInterruption(from)
	}
	if r.loss == nil { // otherwise that is the step's result, and the cause of this end
		from.worst = worse(from.worst, end)
		r.noteFailure(from, end)
	}
	r.noteFirstFailure(from, end)
	stepOver, nodeOver, options := r.left == 0, from.left == 0, from.output.call.options()
	if options.Wait > 0 && r.firstExit == nil {
		r.firstExit = time.AfterFunc(options.Wait, func() {
			r.stop(syscall.SIGKILL, fmt.Sprintf("the first task exited %v ago (--wait)", options.Wait), nil)
		})
	}
	r.mu.Unlock()
	switch {
	case options.KillOnOOM && end.GetOutOfMemory() && !stepOver:
		r.stop(syscall.SIGKILL, fmt.Sprintf("task %d ran out of memory (--oom-kill-step)", end.GetRank()), nil)
	case end.GetTerminated() && !stepOver && r.members[0].job != r.members[len(r.members)-1].job:
		leader := r.grant.GetContext().GetJob()
		r.stop(0, fmt.Sprintf("job %d+%d is ending", leader, from.job-leader), nil)
	case end.GetInMpi():
		r.stop(0, fmt.Sprintf("task %d exited without finalizing MPI", end.GetRank()), new(max(core.ExitFailure, int(end.GetExitCode()))))
	case options.KillOnBadExit && end.GetExitCode() != 0 && !stepOver:
		r.stop(0, fmt.Sprintf("task %d failed (--kill-on-bad-exit)", end.GetRank()), nil)
	}
	if nodeOver {
		r.endNode(from, stepOver)
	}
}

// loseTasks fails a step that still has tasks on a node which it has given up. Its other tasks are terminated, and may save a
// checkpoint before it ends.
func (r *run) loseTasks(on *member, why string) {
	r.mu.Lock()
	if on.left == 0 {
		r.mu.Unlock()
		return
	}
	r.noteInterruption(on)
	if r.loss == nil {
		r.loss = core.Errorf(core.Unavailable, "%s", why)
	}
	r.left -= on.left
	on.left = 0
	stepOver := r.left == 0
	r.mu.Unlock()
	if !stepOver {
		r.stop(0, "it cannot go on without node "+on.node, nil) // its error says why
	}
	r.endNode(on, stepOver)
}

// endNode follows the end of a node's last task.
func (r *run) endNode(m *member, stepOver bool) {
	close(m.over)
	r.hub.end(m.index)
	if stepOver {
		r.mu.Lock()
		defer r.mu.Unlock()
		chans.Offer(r.done, r.loss)
	}
}

// stopForShutdown terminates all tasks of a step when a node that still has some shuts down, so that they can save a checkpoint
// together. With --no-kill, nothing else would end those on other nodes.
func (r *run) stopForShutdown(on *member) {
	r.mu.Lock()
	if on.nodeFailed || on.left == 0 {
		r.mu.Unlock()
		return
	}
	on.nodeFailed = true
	r.manager.progress(&wire.StepProgress{FailedNode: on.node})
	r.noteInterruption(on)
	if !r.cancelled {
		r.state = wire.JobState_JOB_STATE_NODE_FAIL
	}
	r.mu.Unlock()
	r.stop(0, on.node+" is shutting down", new(core.ExitUnavailable))
}

// noteInterruption notes a node whose tasks have ended without an order of this srun; the caller holds mu.
func (r *run) noteInterruption(on *member) {
	if !r.cancelled && r.interruptedNode == "" {
		r.interruptedNode = on.node
	}
}

// worse returns the end with the higher exit code. Either may be nil.
func worse(a, b *wire.TaskEnd) *wire.TaskEnd {
	if a == nil || b.GetExitCode() > a.GetExitCode() {
		return b
	}
	return a
}

// launchFailed ends the step because a node could not start its tasks. The errno of a failed exec is the
// exit code, as in Slurm.
func (r *run) launchFailed(end *wire.TaskEnd) {
	if end.GetErrno() == 0 {
		chans.Offer(r.done, error(core.Errorf(core.Invalid, "%s", end.GetProblem())))
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.exitCode == nil {
		r.exitCode, r.message = new(int(end.GetErrno())), end.GetProblem()
		r.print("srun: error: %s", end.GetProblem())
	}
	chans.Offer(r.done, errReported)
}

// errReported ends a step early whose exit code is set and whose cause is printed.
var errReported = errors.New("the step has failed")

// noteFailure queues the message about a task that failed; the caller holds mu.
func (r *run) noteFailure(from *member, end *wire.TaskEnd) {
	var how string
	switch {
	case end.GetExitCode() == 0 || r.call.Options == nil:
		return
	case end.GetOutOfMemory():
		how, r.state = "Out Of Memory", wire.JobState_JOB_STATE_OUT_OF_MEMORY
	case end.GetSignal() != 0:
		name := syscall.Signal(end.GetSignal()).String()
		how = strings.ToUpper(name[:1]) + name[1:]
	default:
		how = fmt.Sprint("Exited with exit code ", end.GetExitCode())
	}
	i := slices.IndexFunc(r.failures, func(f failure) bool { return f.node == from.node && f.how == how })
	if i < 0 {
		i, r.failures = len(r.failures), append(r.failures, failure{node: from.node, how: how})
	}
	r.failures[i].ranks = append(r.failures[i].ranks, end.GetRank())
	chans.Notify(r.news)
}

// reportFailures prints the queued messages; the caller holds mu.
func (r *run) reportFailures() {
	for _, f := range r.failures {
		slices.Sort(f.ranks)
		r.print("srun: error: %s: %s: %s", f.node, taskList(f.ranks), f.how)
	}
	r.failures = nil
}

// stop ends the step on srun's own decision, unless it is ending already. exitCode, if set, becomes srun's.
func (r *run) stop(signal syscall.Signal, why string, exitCode *int) {
	r.mu.Lock()
	first := !r.cancelled
	if first {
		r.reportFailures()
		r.print("srun: error: terminating step %s: %s", r.name(), why)
		r.message, r.exitCode = why, exitCode
	}
	r.mu.Unlock()
	if first {
		r.cancel(signal, "")
	}
}

// terminate ends the step on the manager's order.
func (r *run) terminate(order *wire.StepOrder) {
	r.mu.Lock()
	r.wasTerminated = true
	r.mu.Unlock()
	r.cancel(syscall.Signal(order.GetSignal()), order.GetCause())
}

// killWait returns the time from the tasks' SIGTERM to their SIGKILL.
func (r *run) killWait() time.Duration {
	return cmp.Or(time.Duration(r.grant.GetContext().GetKillWaitMilliseconds())*time.Millisecond, defaultKillWait)
}

// cancel terminates the tasks, or kills them at once if signal is SIGKILL. The first task's standard error says why.
func (r *run) cancel(signal syscall.Signal, cause string) {
	r.mu.Lock()
	first := !r.cancelled
	r.cancelled = true
	killAt := time.Now()
	wait := r.killWait()
	if signal != syscall.SIGKILL {
		killAt = killAt.Add(wait)
	}
	if first && r.message == "" && !r.call.options().Quiet {
		r.print("srun: Job step aborted: Waiting up to %.0f seconds for job step to finish.", (wait + killTimeout).Seconds())
	}
	if r.killAt.IsZero() || killAt.Before(r.killAt) {
		r.killAt = killAt
		chans.Notify(r.news)
	}
	i := slices.IndexFunc(r.members, func(m *member) bool { return m.left > 0 })
	r.mu.Unlock()
	for _, m := range r.members {
		in := &wire.TaskInput{Signal: int32(signal), Terminate: true}
		if r.manager == nil && m.link != nil { // an older host knows only signals
			m.sendInput(&wire.TaskInput{Signal: int32(cmp.Or(signal, syscall.SIGTERM))})
			time.AfterFunc(defaultKillWait, func() { m.sendInput(&wire.TaskInput{Signal: int32(syscall.SIGKILL)}) })
			continue
		}
		if first && int(m.index) == i && r.call.Options != nil {
			when := strings.TrimSpace(time.Now().Format("2006-01-02T15:04:05 ") + cause)
			in.Notice = fmt.Sprintf("srun: error: *** STEP %s ON %s CANCELLED AT %s ***", r.name(), m.node, when)
		}
		m.sendInput(in)
	}
}

// abort ends the step after MPI_Abort.
func (r *run) abort(code int, message string) {
	if code != 0 && code&0xff == 0 {
		code = core.ExitFailure
	}
	r.stop(syscall.SIGKILL, message, new(code&0xff))
}

// outputFailed handles an error in writing task output. A closed pipe ends the step, as it would end a local program.
func (r *run) outputFailed(err error) {
	if !errors.Is(err, syscall.EPIPE) {
		r.print("srun: error: task output is lost: %v", err)
		return
	}
	r.mu.Lock()
	if !r.cancelled {
		r.cancelled, r.exitCode, r.message = true, new(128+int(syscall.SIGPIPE)), "its output was closed"
	}
	r.mu.Unlock()
	r.cancel(0, "")
}

func (r *run) progress(from *member, p *wire.StepProgress) {
	if p.GetFailedNode() != "" {
		r.stopForShutdown(from)
		return
	}
	r.mu.Lock()
	if from.left > 0 {
		from.usage, r.sampled = p.GetUsage(), true
		chans.Notify(r.news)
	}
	if p.GetOutOfMemory() != "" {
		r.state = wire.JobState_JOB_STATE_OUT_OF_MEMORY
	}
	if p.GetOutOfProcesses() != "" {
		r.state = wire.JobState_JOB_STATE_FAILED
	}
	r.mu.Unlock()
	if p.GetOutOfMemory() != "" {
		r.stop(syscall.SIGKILL, "Out Of Memory: "+p.GetOutOfMemory(), nil)
	}
	if p.GetOutOfProcesses() != "" {
		r.stop(syscall.SIGKILL, "Too Many Processes: "+p.GetOutOfProcesses(), nil)
	}
}
