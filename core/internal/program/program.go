// Package program runs the commands that a controller's or an agent's configuration names, for health checks and
// automations: as a given user, with a minimal environment, a time-out and bounded output.
package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// Command is a program of the configuration.
type Command struct {
	Name      string
	Argv      []string          // the first is an absolute path
	User      string            // name or uid; empty: the daemon's
	Env       map[string]string // added to a minimal environment
	Timeout   time.Duration     // 0: a minute, like Slurm's HealthCheckProgram
	MaxOutput int               // bytes of each stream; 0: 2 MiB
	IsLog     bool              // more standard output is no error: the last messages are kept
}

const (
	systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	pipeWait   = 2 * time.Second // for the end of the output, which a detached child can hold open

	// KillWait is how long a killed command is given to exit.
	KillWait = 5 * time.Second
)

// Limit returns the command's time-out.
func (c *Command) Limit() time.Duration { return cmp.Or(c.Timeout, time.Minute) }

// Path returns the command's PATH.
func (c *Command) Path() string { return cmp.Or(c.Env["PATH"], systemPath) }

// Call is one run of a command.
type Call struct {
	Args  []string // after those of Argv
	Stdin string
	Env   []string // NAME=value; the command's own variables override them

	// Detach leaves the processes that the command has started in the background running when it exits.
	Detach bool
	// Prepare, if set, adjusts the process before it starts. Finally is called once it has exited or failed to start.
	Prepare func(*exec.Cmd) error
	Finally func()
}

// Result is how a run ended.
type Result struct {
	ExitCode       int    // -1: see Error
	Error          string // why it did not exit by itself
	Stdout, Stderr string // valid UTF-8
	InvalidUTF8    bool   // some bytes of those were replaced

	// Delayed means that the program was not started because something hangs. Another attempt is safe, and may succeed.
	Delayed bool
}

// Failed returns the result of a command that did not exit by itself.
func Failed(reason string) Result { return Result{ExitCode: -1, Error: reason} }

// delayed returns the result of a command that something has kept from starting.
func delayed(reason string) Result {
	return Result{ExitCode: -1, Error: "cannot start: " + reason, Delayed: true}
}

// Failure describes a run that did not exit with 0, and is empty for one that did.
func (r *Result) Failure() string {
	if r.ExitCode <= 0 {
		return r.Error
	}
	said := strings.TrimSpace(r.Stderr)
	said = said[strings.LastIndexByte(said, '\n')+1:]
	return strings.TrimSuffix(fmt.Sprintf("exit status %d: %.200s", r.ExitCode, said), ": ")
}

// Run runs the command. It returns even if the user database, the file system or the process hangs.
func (c *Command) Run(ctx context.Context, call Call) Result {
	ctx, cancel := context.WithTimeoutCause(ctx, c.Limit(), fmt.Errorf("timed out after %v", c.Limit()))
	defer cancel()
	abandoned := abandonedRunsOf(c.Argv[0])
	if abandoned.Load() >= maxAbandonedRuns {
		return delayed("too many earlier runs of " + c.Argv[0] + " hang; check its file system")
	}
	var prepared atomic.Bool
	done := make(chan Result, 1)
	go func() {
		result := c.prepareAndExecute(ctx, &call, &prepared)
		if call.Finally != nil {
			call.Finally()
		}
		done <- result
	}()
	select {
	case result := <-done:
		return result
	case <-ctx.Done():
	}
	select {
	case result := <-done:
		return result
	case <-time.After(KillWait):
	}
	abandoned.Add(1)
	go func() {
		<-done
		abandoned.Add(-1)
	}()
	if !prepared.Load() { // it cannot start any more, because ctx is done
		return delayed(context.Cause(ctx).Error() + "; check the file system of " + c.Argv[0])
	}
	return Failed(context.Cause(ctx).Error() + " and cannot be killed")
}

// prepareAndExecute sets prepared before it starts the process.
func (c *Command) prepareAndExecute(ctx context.Context, call *Call, prepared *atomic.Bool) Result {
	cmd, err := c.prepare(call)
	for errors.Is(err, nameservice.ErrNoAnswer) {
		if !retry.Sleep(ctx, time.Second) {
			return delayed("user " + c.User + ": " + err.Error())
		}
		cmd, err = c.prepare(call)
	}
	if err != nil {
		return Failed("cannot start: " + err.Error())
	}
	prepared.Store(true)
	if ctx.Err() != nil {
		return delayed(context.Cause(ctx).Error())
	}
	result, err := c.execute(ctx, cmd, call)
	if err != nil {
		return Failed("cannot start: " + err.Error())
	}
	return result
}

// execute runs the command until it exits or ctx is done. An error means that it did not start.
func (c *Command) execute(ctx context.Context, cmd *exec.Cmd, call *Call) (result Result, _ error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := cmp.Or(c.MaxOutput, 2<<20)
	overflow := func() { cancel(fmt.Errorf("output limit of %d bytes exceeded: raise max_output", limit)) }
	stdout, stderr := &limitedBuffer{limit: limit, overflow: overflow}, &limitedBuffer{limit: limit, overflow: overflow}
	cmd.Stdout, cmd.Stderr = stdout, stderr
	log := &logBuffer{limit: limit}
	if c.IsLog {
		cmd.Stdout = log
	}
	killed, err := runGroup(ctx, cmd, call.Detach)
	if err != nil {
		return result, err
	}
	if c.IsLog {
		stdout.data = log.messages()
	}
	switch status := cmd.ProcessState.Sys().(syscall.WaitStatus); {
	case killed || stdout.full || stderr.full:
		result = Failed(context.Cause(ctx).Error())
	case status.Signaled():
		result = Failed("killed by " + unix.SignalName(status.Signal()))
	default:
		result = Result{ExitCode: status.ExitStatus()}
	}
	result.Stdout, result.Stderr = validText(stdout.data), validText(stderr.data)
	result.InvalidUTF8 = !utf8.Valid(stdout.data) || !utf8.Valid(stderr.data)
	return result, nil
}

func (c *Command) prepare(call *Call) (*exec.Cmd, error) {
	if _, err := exec.LookPath(c.Argv[0]); err != nil {
		return nil, err
	}
	account, credential, err := lookupUser(c.User)
	if err != nil {
		return nil, err
	}
	// The shell only calls execve. If the daemon's own vfork child hung there, on a dead file server, the next garbage
	// collection would stop the daemon and its heartbeats.
	cmd := exec.Command("/bin/sh", append(append([]string{"-c", `exec "$0" "$@"`}, c.Argv...), call.Args...)...)
	cmd.Dir, cmd.WaitDelay = "/", pipeWait
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: credential, Pdeathsig: syscall.SIGKILL}
	if call.Stdin != "" {
		cmd.Stdin = strings.NewReader(call.Stdin)
	}
	cmd.Env = append([]string{"HOME=" + account.Home, "USER=" + account.Name, "PATH=" + c.Path()}, call.Env...)
	cmd.Env = append(cmd.Env, environ.List(c.Env)...)
	if call.Prepare != nil {
		err = call.Prepare(cmd)
	}
	return cmd, err
}

func validText(data []byte) string { return strings.ToValidUTF8(string(data), "\uFFFD") }
