package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// Alloc returns the command "rowel alloc".
func Alloc(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "alloc",
		Aliases:   []string{"salloc"},
		Category:  command.CategoryJobs,
		Usage:     "allocate nodes and start a shell",
		ArgsUsage: "[: options ...] [[--] COMMAND [arguments]]",
		Description: command.Manual(`Submits a job that only holds its nodes, then starts a shell or COMMAND on this machine. There,
"rowel run" starts tasks on the nodes. The job ends when the shell exits, or a minute after this machine becomes
unreachable. With --no-shell, it lasts until it is cancelled or reaches its time limit. A ":" between options
begins the next component of a heterogeneous job. With slurm.use_interactive_step in the specification, the shell
opens on the job's first node.`,
			`rowel alloc -N2 -n8 --time=1:00:00
			rowel alloc -N4 -- rowel run hostname`,
			"N the exit code of the shell or command",
			"1 the job ended before it got its nodes; standard error has the reason", command.ExitUsage,
			"65 the cluster rejected the request", command.ExitUnavailable),
		Flags:  remote.Flags(command.OptionFlags(batch.OnAlloc)...),
		Action: func(c *cli.Context) error { return withExitVariables(alloc(c, now())) },
	}
}

func alloc(c *cli.Context, now time.Time) error {
	lines, err := command.Components(c)
	if err != nil {
		return err
	}
	var requests batch.Components
	for i, line := range lines {
		r := withHostFunctions(c, batch.New(now))
		flags := command.OptionSettings(line, batch.OnAlloc)
		if err := cmp.Or(requests.Add(r), r.ApplyAllocVariables(os.Environ()), r.Apply(flags)); err != nil {
			return command.UsageErrorf("%s: %w", command.Name(c), batch.Blame(err, i, len(lines)))
		}
		if err := checkDisplay(line); err != nil {
			return err
		}
		requests[0].Line.Add("salloc", flags, nil)
	}
	r, argv := requests.Last(), lines[len(lines)-1].Args().Slice()
	requests[0].Line.Parts[len(lines)-1].Operands = argv
	switch {
	case r.Alloc.NoShell && len(argv) > 0:
		return command.UsageErrorf("%s: --no-shell runs no command: remove it, or %.80q", command.Name(c), argv[0])
	case r.Alloc.NoShell && c.IsSet("x11"):
		return command.UsageErrorf("%s: --no-shell leaves no process to forward X11: give --x11 to srun --jobid", command.Name(c))
	case r.Alloc.NoShell:
		return allocDetached(c, requests)
	case len(argv) == 0:
		if argv, err = shellCommand(c); err != nil {
			return err
		}
	}
	directory, err := commandDirectory(lines)
	if err != nil {
		return err
	}
	return withAllocation(c, requests, "interactive", func(ctx context.Context, submission *core.Submission, job *core.Job, variables []string) (int, bool, error) {
		announce(c, r, job)
		for _, variable := range submission.Payload.Environment {
			if rest, found := strings.CutPrefix(variable, "SLURM_SUBMIT_"); found {
				variables = append(variables, variable, "ROWEL_SUBMIT_"+rest)
			}
		}
		code, err := runLocal(ctx, c, directory, argv, slices.Concat(batch.WithoutOuterJob(os.Environ()), requests.JobVariables(), variables),
			cmp.Or(r.Alloc.KillSignal, unix.SIGHUP))
		return code, false, err
	})
}

// commandDirectory returns the last --chdir, which must be a directory of this machine, or "".
func commandDirectory(lines []*cli.Context) (directory string, _ error) {
	for _, line := range lines {
		directory = cmp.Or(line.String("chdir"), directory)
	}
	if directory == "" {
		return "", nil
	}
	if err := unix.Access(directory+"/", unix.X_OK); err != nil {
		return "", core.Errorf(core.Invalid, "invalid --chdir %.200q: %w; give a directory of this machine, where the command runs", directory, err)
	}
	return directory, nil
}

// shellCommand returns what salloc runs without a command: the user's shell, or an srun that opens it on a node.
func shellCommand(c *cli.Context) (argv []string, err error) {
	var settings core.SlurmSettings
	err = remote.Do(c, func(client *api.Client) (err error) {
		settings, err = client.SlurmSettings(c.Context)
		return err
	})
	if core.KindOf(err) == core.Unavailable {
		return nil, slurmcli.SubmissionError{Err: err}
	}
	shell := cmp.Or(os.Getenv("SHELL"), "/bin/sh")
	if !settings.UseInteractiveStep {
		return []string{shell}, nil
	}
	self, err := os.Executable()
	argv = []string{"/bin/sh", "-c", `SHELL=$0; exec "$@" ` + settings.InteractiveStep(), shell, self, "srun"}
	if c.IsSet("address") {
		argv = append(argv, "--address", c.String("address"))
	}
	return argv, err
}

// allocDetached submits a job that only holds nodes, and returns once it runs. No process holds it, so it lasts until it
// is cancelled or reaches its time limit.
func allocDetached(c *cli.Context, requests batch.Components) error {
	r := requests.Last()
	components, err := holdSubmission(c, requests, "no-shell")
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		ctx, stop := signal.NotifyContext(c.Context, unix.SIGINT, unix.SIGTERM, unix.SIGHUP)
		defer stop()
		ref, err := submitHold(c, client, r, components)
		if err != nil {
			return err
		}
		job, _, err := awaitRunning(ctx, progress{c, r.Quiet}, client, ref, r.Immediate())
		if err == nil {
			announce(c, r, job)
		}
		return err
	})
}

// announce prints the lines from which tools read the ID and the nodes of an allocation.
func announce(c *cli.Context, r *batch.Request, job *core.Job) {
	if r.Alloc.Bell && view.IsTerminal(c.App.Writer) {
		fmt.Fprint(c.App.Writer, "\a")
	}
	if !r.Quiet {
		fmt.Fprintf(c.App.ErrWriter, "salloc: Granted job allocation %d\n", job.ID)
		fmt.Fprintf(c.App.ErrWriter, "salloc: Nodes %s are ready for job\n", core.FoldHosts(job.NodeNames()))
	}
}

// runLocal runs a command on this machine and returns its exit code. The command gets the signal when ctx is done.
func runLocal(ctx context.Context, c *cli.Context, directory string, argv, environment []string, kill unix.Signal) (int, error) {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Cancel = func() error { return cmd.Process.Signal(kill) }
	cmd.Dir, cmd.Env = directory, environment
	cmd.Stdin, cmd.Stdout, cmd.Stderr = c.App.Reader, c.App.Writer, c.App.ErrWriter
	ignored := make(chan os.Signal, 1) // caught, because the shell would inherit SIG_IGN
	signal.Notify(ignored, unix.SIGINT, unix.SIGQUIT)
	defer signal.Stop(ignored)
	err := cmd.Start()
	if err == nil {
		if !underNohup {
			go passHangup(cmd.Process)
		}
		err = cmd.Wait()
	}
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return core.ExitFailure, core.Errorf(core.Invalid, "%w", err)
	}
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return signalBase + int(status.Signal()), nil
	}
	return cmd.ProcessState.ExitCode(), nil
}

// underNohup is read before any command has caught the signal.
var underNohup = signal.Ignored(unix.SIGHUP)

// passHangup gives the first SIGHUP to a command, and ignores later ones, so that this process lives to release its job.
func passHangup(to *os.Process) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, unix.SIGHUP)
	_ = to.Signal(<-hangups) // it may have exited
}
