package jobcmd

import (
	"errors"
	"io/fs"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

func jobScriptCommand() *cli.Command {
	return &cli.Command{
		Name:      "script",
		Usage:     "print a job's batch script",
		ArgsUsage: "JOB [FILE]",
		Description: command.Manual(`Prints the script of an unfinished job as it was submitted, or writes it to a new
file.`,
			"rowel job script 7",
			command.ExitDone, command.ExitRefused, command.ExitUsage, "65 the file exists or cannot be written",
			command.ExitUnavailable),
		Flags:  remote.Flags(),
		Before: command.Args(1, 2),
		Action: jobScript,
	}
}

func jobScript(c *cli.Context) error {
	ref, err := jobflag.ParseRef(c.Args().First())
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		_, payload, err := client.Job(c.Context, ref, false)
		switch {
		case err != nil:
			return err
		case payload == nil:
			return core.Errorf(core.NotFound, "job %s: script not available: the job has finished or belongs to another user", ref)
		case len(payload.Script) == 0:
			return core.Errorf(core.NotFound, "job %s has no script: it runs a command", ref)
		}
		name := c.Args().Get(1)
		if name == "" || name == "-" {
			_, err = c.App.Writer.Write(payload.Script)
			return err
		}
		file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if errors.Is(err, fs.ErrExist) {
			return core.Errorf(core.Invalid, "%s exists: remove it or name another file", name)
		}
		if err != nil {
			return command.AsInvalid(err)
		}
		_, err = file.Write(payload.Script)
		return errors.Join(err, file.Close())
	})
}
