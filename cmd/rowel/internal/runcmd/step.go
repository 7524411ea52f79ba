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

// runStep starts tasks on the nodes of the job that this process belongs to, and exits with the highest of their
// codes.
func runStep(c *cli.Context, r *batch.Request, input batch.Input, argv []string, by batch.Submitter) error {
	job, notes, err := r.Submission(core.Payload{Argv: argv}, argv[0], by)
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	command.WarnAll(c.App.ErrWriter, notes)
	spec := &job.Spec
	if spec.Output != "" || spec.Error != "" {
		return command.UsageErrorf("%s: inside a job output goes where it does: use > instead of --output and --error", command.Name(c))
	}
	a, err := allocationHere()
	if err != nil {
		return err
	}
	shares, err := a.sharesFor(c, spec)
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
		defer lendTerminal(call)()
	}
	defer passSignals(call)()
	return a.run(c, call)
}

// sharesFor spreads the tasks of a step over as many nodes as it asks for, or else over all.
func (a *allocation) sharesFor(c *cli.Context, spec *core.JobSpec) ([]step.Share, error) {
	nodes := spec.Nodes
	if !c.IsSet("nodes") {
		nodes = min(uint32(len(a.nodes)), spec.Tasks)
	}
	return a.spread(spec, nodes)
}

// passSignals gives a step the signals that this process gets, until it is called off.
func passSignals(call *step.Call) (callOff func()) {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, unix.SIGINT, unix.SIGTERM, unix.SIGHUP, unix.SIGUSR1, unix.SIGUSR2)
	call.Signals = signals
	return func() { signal.Stop(signals) }
}
