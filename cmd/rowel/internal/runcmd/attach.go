package runcmd

import (
	"errors"
	"fmt"
	"os/signal"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/wire"
)

// Attach returns the command "rowel attach".
func Attach() *cli.Command {
	return &cli.Command{
		Name:      "attach",
		Category:  command.CategoryJobs,
		Usage:     "follow a job as if it had been started here",
		ArgsUsage: "JOB",
		Description: command.Manual(`Shows a job's output from its beginning and as it comes, and exits as the job did, also across a change
of leader. Interrupting (Ctrl-C) leaves the job to itself.`,
			`rowel attach 7`,
			"N the job's own exit code; 128+signal if a signal ended it",
			"1 there is no such job, or it ended otherwise (TIMEOUT, CANCELLED, ...), which is said on standard error",
			command.ExitUsage, command.ExitUnavailable, "130 interrupted: the job was left to itself"),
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
		case streamErr != nil && !neverRan(jobs):
			command.Warn(c.App.ErrWriter, fmt.Sprintf("the output of job %s is lost to us: %v", c.Args().First(), streamErr))
		}
		return exitWithJobs(jobs, c.App.ErrWriter)
	})
}
