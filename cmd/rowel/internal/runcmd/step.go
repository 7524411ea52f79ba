package runcmd

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
)

// runInJob runs a step in a running job: the named one, or else the one that this process belongs to.
func runInJob(c *cli.Context, now time.Time, job string, argv []string, sender batch.Submitter) error {
	a, err := findAllocation(c, job, &sender)
	if err != nil {
		return err
	}
	r := batch.NewStep(now, sender.Environment)
	if err := applyRunOptions(c, r, sender.Environment); err != nil {
		return err
	}
	s, err := r.Step(argv, sender)
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	if !r.Quiet {
		command.WarnAll(c.App.ErrWriter, s.Notes)
	}
	s.Options.Request.Outside = a.foreign
	code, err := a.runStep(c.Context, c, r, s, argv)
	if err != nil {
		return err
	}
	return command.ExitWith(code)
}

// runStep runs srun's step and returns its exit code.
func (a *allocation) runStep(ctx context.Context, c *cli.Context, r *batch.Request, s *batch.Step, argv []string) (int, error) {
	call := &step.Call{
		Argv: argv, Environment: s.Environment, Directory: s.Directory, Label: r.Label, Options: s.Options,
		Stdin: inForeground(c.App.Reader), Reader: s.Input.Reader, Stdout: c.App.Writer, Stderr: c.App.ErrWriter,
	}
	if s.Input.None {
		call.Stdin = nil
	}
	address := a.launchAddress(s.Environment)
	s.Options.Variables = append(s.Options.Variables, "SLURM_LAUNCH_NODE_IPADDR="+address, "SLURM_SRUN_COMM_HOST="+address)
	s.Options.Variables = append(s.Options.Variables, pullProgress(call)...)
	var hookEnvironment []string // nil: the step never got its resources
	restore := func() {}
	s.Options.Granted = func(variables []string) error {
		hookEnvironment = slices.Concat(s.Environment, variables)
		err := runStepHook(c, "--prolog", s.Prolog, argv, hookEnvironment)
		if err == nil && s.Broadcast.Destination != "" {
			err = a.broadcastProgram(ctx, c, s.Broadcast, call, variables)
		}
		if err == nil && r.Terminal {
			restore = attachTerminal(call)
		}
		return err
	}
	code, err := a.run(ctx, c, call)
	restore()
	if hookEnvironment != nil {
		if failed := runStepHook(c, "--epilog", s.Epilog, argv, hookEnvironment); failed != nil {
			command.Warn(c.App.ErrWriter, failed.Error())
		}
	}
	return code, err
}

// runStepHook runs the program of --prolog or --epilog, if there is one. Its exit code is only reported, as in Slurm.
func runStepHook(c *cli.Context, option, program string, argv, environment []string) error {
	if program == "" {
		return nil
	}
	hook := exec.Command(program, argv...)
	hook.Env, hook.Stdout, hook.Stderr = environment, c.App.Writer, c.App.ErrWriter
	err := hook.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		command.Warn(c.App.ErrWriter, option+" "+program+": "+err.Error())
	} else if err != nil {
		return core.Errorf(core.Invalid, "%s: %w", option, err)
	}
	return nil
}

// run connects a call to the job and runs it, with this process's signals.
func (a *allocation) run(ctx context.Context, c *cli.Context, call *step.Call) (int, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if err := a.connect(ctx, cancel, c, call); err != nil {
		return core.ExitFailure, err
	}
	signals, closedPipe := make(chan os.Signal, 8), make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGINT, unix.SIGTERM, unix.SIGHUP, unix.SIGQUIT, unix.SIGUSR1, unix.SIGUSR2, unix.SIGALRM)
	defer stopLater(signals)
	signal.Notify(closedPipe, unix.SIGPIPE) // so that the write fails, and the step ends in order
	defer stopLater(closedPipe)
	call.Signals = signals
	return call.Run(ctx)
}

// stopLater is signal.Stop without the wait, which is two thread switches for each signal and would delay the exit.
func stopLater(signals chan<- os.Signal) { go signal.Stop(signals) }

// runUtilityStep runs one task on each of the nodes, beside the job's other steps. No nodes stand for all of the job's.
func (a *allocation) runUtilityStep(
	ctx context.Context, c *cli.Context, name string, nodes, argv, environment []string, stdin io.Reader,
) error {
	shape := &wire.StepShape{TasksPerNode: 1, MinNodes: uint32(len(nodes)), MaxNodes: uint32(len(nodes))}
	environment = slices.DeleteFunc(slices.Clone(environment), func(variable string) bool {
		return !utf8.ValidString(variable) || containerenv.IsOption(variable)
	})
	code, err := a.run(ctx, c, &step.Call{
		Argv: argv, Environment: environment, Directory: "/",
		Stdin: stdin, Stdout: c.App.Writer, Stderr: c.App.ErrWriter,
		Options: &step.Options{
			Request: &wire.StepRequest{Name: name, Overlap: true, Asked: shape, Nodes: nodes},
			Tasks:   &wire.TaskOptions{Mpi: "none"},
		},
	})
	if err != nil {
		return err
	}
	return command.ExitWith(code)
}
