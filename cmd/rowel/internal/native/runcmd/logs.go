package runcmd

import (
	"math"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// Logs returns the command "rowel logs".
func Logs() *cli.Command {
	return &cli.Command{
		Name:      "logs",
		Category:  command.CategoryJobs,
		Usage:     "print a job's output",
		ArgsUsage: "JOB",
		Description: command.Manual(`Copies a job's standard output and standard error to the same streams here. While its first node
is down, a file on a shared file system is read through another node, or on this machine.
Of a job that was requeued it prints the last attempt, unless --attempt names another.`,
			`rowel logs 7
			rowel logs -f 12_3`, command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.BoolFlag{
				Name: "follow", Aliases: []string{"f"},
				Usage: "keep printing until the job ends, across failovers",
			},
			&cli.UintFlag{Name: "attempt", Usage: "`N` print the output of this attempt, of which the first is 1 (default: the last)"},
			&cli.StringFlag{Name: "stream", Usage: "`stdout|stderr` print only this stream (default: both)"},
		),
		Before: command.Args(1, 1),
		Action: logs,
	}
}

func logs(c *cli.Context) error {
	ref, err := jobflag.ParseRef(c.Args().First())
	if err != nil {
		return err
	}
	stream, ok := map[string]wire.OutputStream{
		"":       wire.OutputStream_OUTPUT_STREAM_UNSPECIFIED,
		"stdout": wire.OutputStream_OUTPUT_STREAM_STDOUT,
		"stderr": wire.OutputStream_OUTPUT_STREAM_STDERR,
	}[c.String("stream")]
	if !ok {
		return command.UsageErrorf("%s: invalid --stream %.80q: use stdout or stderr", command.Name(c), c.String("stream"))
	}
	attempt := c.Uint("attempt")
	if c.IsSet("attempt") && (attempt == 0 || attempt > math.MaxUint32 || c.Bool("follow")) {
		return command.UsageErrorf("%s: --attempt needs a number from 1, and cannot be combined with --follow", command.Name(c))
	}
	return remote.Do(c, func(client *api.Client) error {
		show := &Attachment{Stdout: c.App.Writer, Stderr: c.App.ErrWriter}
		if attempt > 0 {
			return client.AttemptLogs(c.Context, ref, uint32(attempt), stream, show.writeOutput)
		}
		shown := false
		err := client.Logs(c.Context, ref, stream, c.Bool("follow"), func(from wire.OutputStream, data []byte) error {
			shown = true
			return show.writeOutput(from, data)
		})
		if core.CodeOf(err) == "output_node_disconnected" && !shown {
			return readHere(c.Context, client, ref, stream, show, err)
		}
		return err
	})
}
