package runcmd

import (
	"os"
	"os/signal"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
)

// runStep runs a step in the job that this process belongs to and returns the highest task exit code as an error.
func runStep(c *cli.Context, r *batch.Request, input batch.Input, argv []string, sender batch.Submitter) error {
	job, notes, err := r.Submission(core.Payload{Argv: argv}, argv[0], sender)
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	command.WarnAll(c.App.ErrWriter, notes)
	spec := &job.Spec
	if spec.Output != "" || spec.Error != "" {
		return command.UsageErrorf("%s: inside a job output goes where it does: use > instead of --output and --error",
			command.Name(c))
	}
	a, err := allocationFromEnv()
	if err != nil {
		return err
	}
	shares, err := a.distributeStep(c, spec)
	if err != nil {
		return err
	}
	stdin, err := openInput(c, input, spec)
	if err != nil {
		return err
	}
	defer stdin.Close()
	call := &step.Call{
		Nodes: shares, Argv: argv, Environment: job.Payload.Environment, Directory: spec.WorkDir, Label: r.Label,
		Stdin: stdin, Reader: input.Reader, Stdout: c.App.Writer, Stderr: c.App.ErrWriter,
	}
	if r.Terminal {
		defer attachTerminal(call)()
	}
	defer forwardSignals(call)()
	return a.run(c, call)
}

// distributeStep spreads a step's tasks over --nodes nodes, by default over all.
func (a *allocation) distributeStep(c *cli.Context, spec *core.JobSpec) ([]step.Share, error) {
	nodes := spec.Nodes
	if !c.IsSet("nodes") {
		nodes = min(uint32(len(a.nodes)), spec.Tasks)
	}
	return a.distribute(spec, nodes)
}

// forwardSignals relays this process's signals to a step until stop is called.
func forwardSignals(call *step.Call) (stop func()) {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, unix.SIGINT, unix.SIGTERM, unix.SIGHUP, unix.SIGUSR1, unix.SIGUSR2)
	call.Signals = signals
	return func() { signal.Stop(signals) }
}
