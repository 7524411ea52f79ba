package shim

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/bind"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/internal/jobenv"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/core/wire"
)

// runHook runs an operator's program to its end and returns what it printed. The error
// says in a sentence what went wrong, with the program's last line. What it leaves running
// ends with the job.
func (j *job) runHook(moment, path string, c command) (output string, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%s %s on %s: %w", hookName(moment), path, j.node, err)
		}
	}()
	c.path, c.argv = path, []string{path}
	c.environment = append(slices.Clip(c.environment), hook.Moment(moment)...)
	limit := j.hooks().GetTimeout().AsDuration()
	start, run := j.calls.Within(limit), j.calls.Within(limit)
	if c.directory != "/" || moment == hook.TaskProlog { // it starts in the job's directory
		start = j.untilStopped().Within(limit)
	}
	if moment == hook.TaskProlog {
		run = start
	}
	output, err = j.capture(c, start, run, hook.MaxOutput)
	if errors.As(err, new(*userfs.HangError)) && !(moment == hook.TaskProlog && chans.Closed(j.stopping)) {
		return "", fmt.Errorf("timed out after %v", limit)
	}
	return output, err
}

func hookName(moment string) string { return strings.Split(moment, "_")[0] }

// capture runs a command before or after the job's own processes, and returns up to most bytes of its output. If its start or
// its run is abandoned, it is killed.
func (j *job) capture(c command, start, run userfs.Scope, most int64) (output string, err error) {
	if c.stdin, err = os.Open(os.DevNull); err != nil {
		return "", err
	}
	defer c.stdin.Close()
	// A file, not a pipe: what the hook leaves running cannot hold it open.
	fd, err := unix.MemfdCreate("hook", unix.MFD_CLOEXEC)
	if err != nil {
		return "", fmt.Errorf("create output file: %w", err)
	}
	c.stdout = os.NewFile(uintptr(fd), "output")
	defer c.stdout.Close()
	c.stderr = c.stdout
	tree := j.members.tree
	started, err := userfs.Get(start, c.pathAtStart(), func() (child, error) { return tree.start(c.toSpawn()) })
	var status unix.WaitStatus
	if err == nil {
		status, err = userfs.Get(run, c.path, func() (unix.WaitStatus, error) { return <-started.ended, nil })
	}
	if errors.As(err, new(*userfs.HangError)) {
		j.members.kill(killTimeout)
	}
	if err != nil {
		return "", bareError(err)
	}
	text, err := io.ReadAll(io.NewSectionReader(c.stdout, 0, most))
	if err != nil {
		return "", fmt.Errorf("read output: %w", err)
	}
	return string(text), hook.Verdict(status, string(text))
}

// nodeHookVariables tell prolog and epilog about the job, but nothing of its own environment, which they must not trust.
func (j *job) nodeHookVariables() []string {
	info, slurm := j.info, j.order.GetSlurm()
	if whole := j.order.GetWholeJob(); whole != nil {
		if record, err := wire.ToJob(whole); err == nil { // the agent has read it
			info = record
		}
	}
	daemon := program.Daemon{Commands: j.spool.CommandsDir(), Socket: localsock.InSpool(j.spool.Dir())}
	d := Description{Job: info, Slurm: &wire.SlurmSettings{ClusterName: slurm.GetClusterName()}, forHook: true}
	common := jobenv.Of(info, slurm.GetClusterName())
	return jobenv.Merge(environ.List(daemon.Env(nil)), common, describeJob(d, j.node, false), bind.HookVariables(j.order.GetShare()))
}

// runNodeHooks runs the programs of the prolog or epilog as the agent's user, until one fails.
func (j *job) runNodeHooks(moment, list string, more []string) error {
	programs, err := hook.Programs(list)
	if err != nil {
		return fmt.Errorf("%s on %s: %w", hookName(moment), j.node, err)
	}
	if j.hooks().GetSerial() {
		lock, err := lockHooks(j.spool.Dir())
		if err != nil {
			return fmt.Errorf("%s on %s: %w", hookName(moment), j.node, err)
		}
		defer lock.Close()
	}
	c := command{directory: "/", environment: append(j.nodeHookVariables(), more...)}
	for _, path := range programs {
		if _, err := j.runHook(moment, path, c); err != nil {
			return err
		}
	}
	return nil
}

// lockHooks waits until no other shim runs a prolog or epilog. Closing the file releases the lock.
func lockHooks(spool string) (*os.File, error) {
	file, err := os.OpenFile(filepath.Join(spool, "hooks.lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	for err = unix.EINTR; err == unix.EINTR; {
		err = unix.Flock(int(file.Fd()), unix.LOCK_EX)
	}
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("lock %s: %w", file.Name(), err)
	}
	return file, nil
}

// prologFailure is the report of an attempt whose prolog has failed. The node is drained, and the job can run
// elsewhere.
func prologFailure(err error) core.JobReport {
	return core.JobReport{
		State: core.JobBootFail, Reason: core.ReasonJobLaunchFailure, Message: err.Error(),
		Unstarted: true, Drain: err.Error(),
	}
}

// runProlog prepares the node for the job.
func (j *job) runProlog() error {
	list := j.order.GetHooks().GetProlog()
	if list == "" {
		return nil
	}
	return j.runNodeHooks(hook.Prolog, list, nil)
}

// hooks returns those of the job's start until its epilog begins.
func (j *job) hooks() *wire.Hooks { return cmp.Or(j.hooksAtEnd, j.order.GetHooks()) }

// runEpilog cleans up after the job, and drains the node if that fails. It runs the node's present epilog, so that a
// change or a rollback also reaches running jobs.
func (j *job) runEpilog(report *core.JobReport) {
	j.hooksAtEnd = j.spool.Hooks()
	list := j.hooks().GetEpilog()
	if list == "" {
		return
	}
	exit := j.exit.Load()
	if nodeIndex(j.info, j.node) == 0 {
		exit = &wire.JobExit{Job: j.attempt.Message(), Status: jobenv.Status(report.ExitCode, report.Signal), DerivedStatus: j.derived.Load()}
	}
	if j.exited != nil {
		j.exited(j.stamp(*report), exit)
	}
	// As in Slurm, the status is 0 for a job that is ended before its script has exited.
	err := j.runNodeHooks(hook.Epilog, list, jobenv.Exit(exit.GetStatus(), exit.GetDerivedStatus()))
	if err != nil && (report.Drain == "" || report.Survivors) { // this drain does not end by itself
		report.Drain = err.Error()
		report.Survivors = false
	}
}

// recordStep takes a finished step from the step manager, which calls it for one at a time.
func (j *job) recordStep(record *wire.StepRecord) {
	if core.StepID(record.GetStep()) != core.BatchStep {
		j.derived.Store(max(j.derived.Load(), jobenv.Status(record.GetExitCode(), record.GetSignal())))
	}
	j.backlog.addStep(record)
}

// taskHooks returns what the processes of a job are to run around each task that they start.
func (j *job) taskHooks() hook.Tasks {
	hooks := j.order.GetHooks()
	return hook.Tasks{
		Prolog: hooks.GetTaskProlog(), Epilog: hooks.GetTaskEpilog(), Timeout: hooks.GetTimeout().AsDuration(),
		Commands: j.spool.CommandsDir(),
	}
}

// runTaskHook runs the task prolog or epilog of the job's first process.
func (j *job) runTaskHook(moment, path string, c command) (output string, err error) {
	hooks := j.taskHooks()
	c.environment = hooks.Environment(c.environment)
	output, err = j.runHook(moment, path, c)
	return hooks.WithoutCommands(output), err
}

// runTaskProlog lets the operator's program change what the job's first process sees.
func (j *job) runTaskProlog(c *command) error {
	path := j.order.GetHooks().GetTaskProlog()
	if path == "" || j.order.GetHost() {
		return nil
	}
	said, err := j.runTaskHook(hook.TaskProlog, path, *c)
	if err != nil {
		return err
	}
	var printed string
	c.environment, printed = hook.Amend(c.environment, said)
	if err := writeText(j.untilStopped(), c.stdout, printed); err != nil {
		return fmt.Errorf("task prolog output: %w", err)
	}
	return nil
}
