package shim

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/bind"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/wire"
)

// runHook runs an operator's program to its end and returns what it printed. The error
// says in a sentence what went wrong, with the program's last line. What it leaves running
// ends with the job.
func (j *job) runHook(moment, path string, c command) (output string, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%s %s on %s: %w", strings.Split(moment, "_")[0], path, j.node, err)
		}
	}()
	c.path, c.argv = path, []string{path}
	c.environment = append(slices.Clip(c.environment), hook.Moment(moment)...)
	return j.capture(c, j.order.GetHooks().GetTimeout().AsDuration(), hook.MaxOutput)
}

// capture runs a command before or after the job's own processes, and returns up to most bytes of its output.
func (j *job) capture(c command, limit time.Duration, most int64) (output string, err error) {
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
	_, ended, err := j.family.start(c)
	if err != nil {
		return "", bareError(err)
	}
	var status unix.WaitStatus
	select {
	case status = <-ended:
	case <-time.After(limit):
		j.family.kill(killPatience)
		return "", fmt.Errorf("timed out after %v", limit)
	}
	text, err := io.ReadAll(io.NewSectionReader(c.stdout, 0, most))
	if err != nil {
		return "", fmt.Errorf("read output: %w", err)
	}
	return string(text), hook.Verdict(status, string(text))
}

// nodeHook returns how prolog and epilog run: as the agent's user, and told about the job
// but with nothing of its own environment, which they must not trust.
func (j *job) nodeHook(more ...string) command {
	d := Description{Job: j.info, Slurm: &wire.SlurmSettings{ClusterName: j.order.GetLaunch().GetSlurm().GetClusterName()}}
	environment := append(describeJob(d, j.node, false), bind.HookVariables(j.order.GetShare())...)
	environment = append(environment, "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		"SLURM_JOB_WORK_DIR="+j.info.Spec.WorkDir)
	if leader := j.info.HetLeader(); leader != 0 {
		offset := number(uint64(j.info.Spec.On().HetOffset))
		environment = append(environment, "SLURM_HET_JOB_ID="+leader.String(), "SLURM_HET_JOB_OFFSET="+offset,
			"SLURM_PACK_JOB_ID="+leader.String(), "SLURM_PACK_JOB_OFFSET="+offset)
	}
	return command{directory: "/", environment: append(environment, more...)}
}

// unfitNode is the end of an attempt that never began: its node is no good, until
// somebody has looked, and the job can run elsewhere.
func unfitNode(err error) core.JobReport {
	return core.JobReport{
		State: core.JobBootFail, Reason: core.ReasonJobLaunchFailure, Message: err.Error(),
		Unstarted: true, Drain: err.Error(),
	}
}

// runProlog prepares the node for the job.
func (j *job) runProlog() error {
	path := j.order.GetHooks().GetProlog()
	if path == "" {
		return nil
	}
	_, err := j.runHook(hook.Prolog, path, j.nodeHook())
	return err
}

// runEpilog cleans up after the job, and drains the node if that fails.
func (j *job) runEpilog(report *core.JobReport) {
	path := j.order.GetHooks().GetEpilog()
	if path == "" {
		return
	}
	if j.exited != nil {
		j.exited(j.stamp(*report))
	}
	var end []string
	if nodeIndex(j.info, j.node) == 0 { // elsewhere nobody knows how the job ends
		wait := report.ExitCode<<8 | report.Signal // as wait(2) gives it
		end = []string{"SLURM_JOB_EXIT_CODE=" + number(uint64(uint32(wait))), fmt.Sprintf("SLURM_JOB_EXIT_CODE2=%d:%d", report.ExitCode, report.Signal)}
	}
	_, err := j.runHook(hook.Epilog, path, j.nodeHook(end...))
	if err != nil && report.Drain == "" {
		report.Drain = err.Error()
	}
}

// taskHooks returns what the processes of a job are to run around each task that they start.
func taskHooks(hooks *wire.Hooks) hook.Tasks {
	return hook.Tasks{Prolog: hooks.GetTaskProlog(), Epilog: hooks.GetTaskEpilog(), Timeout: hooks.GetTimeout().AsDuration()}
}

// runTaskProlog lets the operator's program change what the job's first process sees.
func (j *job) runTaskProlog(c *command) error {
	path := j.order.GetHooks().GetTaskProlog()
	if path == "" || j.order.GetHost() {
		return nil
	}
	said, err := j.runHook(hook.TaskProlog, path, *c)
	if err != nil {
		return err
	}
	var printed string
	c.environment, printed = hook.Amend(c.environment, said)
	if _, err := c.stdout.WriteString(printed); err != nil {
		return fmt.Errorf("task prolog output: %w", err)
	}
	return nil
}
