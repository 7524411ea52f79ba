package runcmd

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
)

// Sattach returns the command "rowel sattach".
func Sattach() *cli.Command {
	filter := func(name, usage string) cli.Flag {
		return &cli.UintFlag{Name: name, Usage: "`TASK` " + usage + " only (default: all tasks)"}
	}
	return &cli.Command{
		Name:      "sattach",
		Category:  command.CategorySlurm,
		Usage:     "connect to the input and output of a running job step",
		ArgsUsage: "JOB.STEP",
		Description: command.Manual(`Prints the recent and all further output of one of your steps, and passes standard input to the
tasks that read srun's. Output that tasks write to per-task files is not shown. An interrupt detaches; the step
goes on. The step never waits for sattach: output that is read too slowly is skipped with a warning.`,
			`rowel sattach --label 7.0`,
			"N the step's exit code", "1 usage error, or the step is not running, or it succeeded and output was skipped", command.ExitUnavailable),
		Flags: remote.Flags(
			filter("input-filter", "send standard input to this task"),
			filter("output-filter", "print standard output of this task"),
			filter("error-filter", "print standard error of this task"),
			&cli.BoolFlag{Name: "label", Aliases: []string{"l"}, Usage: "begin each line with the rank of its task"},
			&cli.BoolFlag{Name: "layout", Usage: "print the tasks of each node and exit"},
			&cli.BoolFlag{Name: "pty", Usage: "put the terminal in raw mode, for a step of srun --pty"},
			&cli.BoolFlag{Name: "quiet", Aliases: []string{"Q"}, Usage: "undo --verbose"},
			&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "first print the layout on standard error"},
		),
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error { return withExitVariables(sattach(c)) },
	}
}

func sattach(c *cli.Context) error {
	job, number, _ := strings.Cut(c.Args().First(), ".")
	id, err := strconv.ParseUint(number, 10, 32)
	if number == core.InteractiveStep.String() {
		id, err = uint64(core.InteractiveStep), nil
	}
	if err != nil || job == "" {
		return command.UsageErrorf("sattach: invalid step %.80q: give JOB.STEP as squeue -s lists it, such as 7.0", c.Args().First())
	}
	a, err := findAllocation(c, job, &batch.Submitter{Environment: os.Environ()})
	if core.KindOf(err) == core.NotFound {
		return slurmcli.Failf(c, "sattach: error: Could not get job step info: Invalid job id specified")
	} else if err != nil {
		return err
	}
	linked, cancel := context.WithCancelCause(c.Context)
	defer cancel(nil)
	call := &step.Call{
		Label: c.Bool("label"), Stdin: inForeground(c.App.Reader), Stdout: c.App.Writer, Stderr: c.App.ErrWriter,
		Options: &step.Options{},
	}
	if err := a.connect(linked, cancel, c, call); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(linked, unix.SIGINT, unix.SIGTERM, unix.SIGHUP)
	defer stop()
	restore := func() {}
	code, err := call.Attach(ctx, step.View{
		Step: uint32(id), InputRank: taskFilter(c, "input-filter"),
		OutputRank: taskFilter(c, "output-filter"), ErrorRank: taskFilter(c, "error-filter"),
		Attached: func(nodes []*wire.StepNode) bool {
			switch {
			case c.Bool("layout"):
				fmt.Fprint(c.App.Writer, describeLayout(nodes))
				return false
			case c.Bool("verbose") && !c.Bool("quiet"):
				fmt.Fprint(c.App.ErrWriter, describeLayout(nodes))
			}
			if c.Bool("pty") {
				restore = attachTerminal(call)
			}
			return true
		},
	})
	restore()
	switch {
	case ctx.Err() != nil && linked.Err() == nil:
		return command.ExitWith(exitInterrupted)
	case err != nil:
		return err
	}
	return command.ExitWith(code)
}

func taskFilter(c *cli.Context, flag string) *uint32 {
	if !c.IsSet(flag) {
		return nil
	}
	return new(uint32(min(c.Uint(flag), core.MaxTasksPerJob)))
}

// describeLayout returns the text of sattach --layout.
func describeLayout(nodes []*wire.StepNode) string {
	var lines strings.Builder
	var names []string
	tasks := 0
	for i, node := range nodes {
		names, tasks = append(names, node.GetName()), tasks+len(node.GetRanks())
		fmt.Fprintf(&lines, "\tNode %d (%s), %d task(s): ", i, node.GetName(), len(node.GetRanks()))
		for _, rank := range node.GetRanks() {
			fmt.Fprintf(&lines, "%d ", rank)
		}
		lines.WriteByte('\n')
	}
	return fmt.Sprintf("Job step layout:\n\t%d tasks, %d nodes (%s)\n\n%s", tasks, len(nodes), core.FoldHosts(names), &lines)
}
