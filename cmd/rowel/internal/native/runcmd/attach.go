package runcmd

import (
	"errors"
	"os/signal"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// Attach returns the command "rowel attach".
func Attach() *cli.Command {
	return &cli.Command{
		Name:      "attach",
		Category:  command.CategoryJobs,
		Usage:     "follow a job's output and return its exit code",
		ArgsUsage: "JOB",
		Description: command.Manual(`Prints a job's output from the beginning, follows it across failovers, and returns
the job's exit code. Ctrl-C detaches, and the job continues.`,
			`rowel attach 7`,
			"N the job's exit code; 128+signal if a signal killed it",
			"1 job not found, output lost, or it ended as TIMEOUT, CANCELLED or similar; standard error has the reason",
			command.ExitUsage, command.ExitUnavailable, "130 detached by Ctrl-C; the job continues"),
		Flags:  remote.Flags(),
		Before: command.Args(1, 1),
		Action: attachJob,
	}
}

func attachJob(c *cli.Context) error {
	ref, err := jobflag.ParseRef(c.Args().First())
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		ctx, stop := signal.NotifyContext(c.Context, unix.SIGINT, unix.SIGTERM)
		defer stop()
		show := &Attachment{Stdout: c.App.Writer, Stderr: &lockedWriter{to: c.App.ErrWriter}}
		streamErr := client.Logs(ctx, ref, wire.OutputStream_OUTPUT_STREAM_UNSPECIFIED, true, show.writeOutput)
		if core.KindOf(streamErr) == core.Denied {
			return streamErr
		}
		jobs, err := client.Wait(ctx, ref)
		switch {
		case ctx.Err() != nil:
			return command.ExitWith(exitInterrupted)
		case err != nil:
			return errors.Join(err, streamErr)
		}
		return exitWithOutput(jobs, streamErr, c.App.ErrWriter)
	})
}
