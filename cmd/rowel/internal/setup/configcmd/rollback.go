package configcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func rollbackCommand() *cli.Command {
	return &cli.Command{
		Name:  "rollback",
		Usage: "take the last change of the shared settings back",
		Description: command.Manual(`Publishes the previous text as a new version, as "rowel config apply" would. Each repetition goes one
change further back, up to ten. Requires root on a controller.`,
			`rowel config rollback`,
			command.ExitDone, exitNotApplied, command.ExitUsage, command.ExitUnavailable),
		Flags:  publishFlags(),
		Before: command.Args(0, 0),
		Action: remote.Action(rollback),
	}
}

func rollback(c *cli.Context, cluster *client.Client) error {
	present, _, err := cluster.SharedSettings(c.Context, false)
	if err != nil {
		return err
	}
	if len(present.Earlier) == 0 {
		return core.Refuse(core.Conflict, "settings_no_earlier")
	}
	err = publish(c, cluster, present, present.Earlier[0], func() error { return cluster.RollBackSettings(c.Context, present.Version) })
	warnOfDrains(c, cluster, present)
	return err
}
