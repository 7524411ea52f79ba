package runcmd

import (
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
)

// runInJob runs a step in a running job: the named one, or else the one that this process belongs to.
func runInJob(c *cli.Context, now time.Time, job string, lines []*part, sender batch.Submitter) error {
	a, err := findAllocation(c, job, &sender)
	if err != nil {
		return err
	}
	parts, err := a.stepParts(c, now, lines, sender)
	if err != nil {
		return err
	}
	var notes []string
	for _, p := range parts {
		p.step.Options.Request.Outside = a.foreign
		if !p.request.Quiet {
			notes = append(notes, slices.DeleteFunc(p.step.Notes, func(note string) bool { return slices.Contains(notes, note) })...)
		}
	}
	command.WarnAll(c.App.ErrWriter, notes)
	code, err := a.runStep(c.Context, c, parts)
	if err != nil {
		return err
	}
	return command.ExitWith(code)
}

// runStep runs srun's step and returns its exit code.
func (a *allocation) runStep(ctx context.Context, c *cli.Context, parts []*part) (int, error) {
	calls, address := make([]*step.Call, len(parts)), a.launchAddress(parts[0].step.Environment)
	hookEnvironments := make([][]string, len(parts)) // nil: the part never got its resources
	restore := func() {}
	for i, p := range parts {
		s := p.step
		calls[i] = &step.Call{
			Argv: p.argv, Environment: s.Environment, Directory: s.Directory, Label: p.request.Label, Options: s.Options,
			Stdin: inForeground(c.App.Reader), Reader: s.Input.Reader, Stdout: c.App.Writer, Stderr: c.App.ErrWriter,
		}
		if s.Input.None {
			calls[i].Stdin = nil
		}
		if s.Options.Tasks.GetInteractive() {
			s.Options.Request = &wire.StepRequest{
				Name: "interactive", Interactive: true, Overlap: true, Whole: true, Relative: new(uint32(0)),
				Asked: &wire.StepShape{Tasks: 1}, TimeLimitSeconds: s.Options.Request.GetTimeLimitSeconds(),
			}
		}
		if a.components != nil {
			s.Options.Request.Component = p.component
		}
		s.Options.Variables = append(s.Options.Variables, "SLURM_LAUNCH_NODE_IPADDR="+address, "SLURM_SRUN_COMM_HOST="+address)
		s.Options.Variables = append(s.Options.Variables, pullProgress(calls[i])...)
		s.Options.Granted = func(variables []string) error {
			hookEnvironments[i] = slices.Concat(s.Environment, variables)
			err := runStepHook(c, "--prolog", s.Prolog, p.argv, hookEnvironments[i])
			if err == nil && s.Broadcast.Destination != "" {
				err = a.broadcastProgram(ctx, c, s.Broadcast, calls[i], i, variables)
			}
			if err == nil && i == len(parts)-1 && parts[0].request.Terminal {
				restore = attachTerminal(calls[0])
			}
			return err
		}
	}
	code, err := a.run(ctx, c, calls)
	restore()
	for i, p := range parts {
		if hookEnvironments[i] == nil {
			continue
		}
		if failed := runStepHook(c, "--epilog", p.step.Epilog, p.argv, hookEnvironments[i]); failed != nil {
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

// run connects the parts of a step to the job and runs them, with this process's signals.
func (a *allocation) run(ctx context.Context, c *cli.Context, parts []*step.Call) (int, error) {
	call := parts[0]
	call.Others = parts[1:]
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
	code, err := call.Run(ctx)
	a.cancelled = call.Cancelled()
	if a.cancelled {
		discardInterrupts()
	}
	return code, err
}

// discardInterrupts gives srun the time to release its job and to return the tasks' exit code, although its user keeps
// pressing Ctrl-C.
func discardInterrupts() {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, unix.SIGINT)
	time.AfterFunc(releasePatience, func() { signal.Stop(interrupts) })
}

// stopLater is signal.Stop without the wait, which is two thread switches for each signal and would delay the exit.
func stopLater(signals chan<- os.Signal) { go signal.Stop(signals) }

// runUtilityStep runs one task on each of the nodes, beside the job's other steps. No nodes stand for all of the job's.
func (a *allocation) runUtilityStep(
	ctx context.Context, c *cli.Context, name string, nodes, argv, environment []string, stdin io.Reader,
) error {
	environment = slices.DeleteFunc(slices.Clone(environment), func(variable string) bool {
		return !utf8.ValidString(variable) || containerenv.IsOption(variable)
	})
	shares, err := a.byComponent(nodes)
	if err != nil {
		return err
	}
	var calls []*step.Call
	for _, component := range slices.Sorted(maps.Keys(shares)) {
		nodes := shares[component]
		shape := &wire.StepShape{TasksPerNode: 1, MinNodes: uint32(len(nodes)), MaxNodes: uint32(len(nodes))}
		calls = append(calls, &step.Call{
			Argv: argv, Environment: environment, Directory: "/",
			Stdin: stdin, Stdout: c.App.Writer, Stderr: c.App.ErrWriter,
			Options: &step.Options{
				Request: &wire.StepRequest{Name: name, Overlap: true, Asked: shape, Nodes: nodes, Component: component},
				Tasks:   &wire.TaskOptions{Mpi: "none"},
			},
		})
	}
	code, err := a.run(ctx, c, calls)
	if err != nil {
		return err
	}
	return command.ExitWith(code)
}

// byComponent sorts nodes by the component that has them. No nodes stand for all, and are returned as none.
func (a *allocation) byComponent(nodes []string) (map[uint32][]string, error) {
	if a.components == nil || a.named != nil {
		return map[uint32][]string{a.firstComponent(): nodes}, nil
	}
	shares := map[uint32][]string{}
	for _, node := range nodes {
		i := slices.IndexFunc(a.components, func(own []string) bool { return slices.Contains(own, node) })
		if i < 0 {
			return nil, core.Errorf(core.Invalid, "node %.80s is not in job %d", node, a.job)
		}
		shares[uint32(i)] = append(shares[uint32(i)], node)
	}
	for i := 0; i < len(a.components) && len(nodes) == 0; i++ {
		shares[uint32(i)] = nil
	}
	return shares, nil
}
