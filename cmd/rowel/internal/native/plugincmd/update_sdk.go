package plugincmd

import (
	"cmp"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core/scaffold"
)

// updateSDKOutput is the JSON output of plugin update-sdk.
type updateSDKOutput struct {
	Directory string  `json:"directory"` // directory of the plugin
	Next      *string `json:"next"`      // command to run next; null: none
}

func pluginUpdateSDKCommand() *cli.Command {
	return &cli.Command{
		Name:      "update-sdk",
		Usage:     "update a plugin's copy of the SDK",
		ArgsUsage: "[DIR]",
		Description: command.Manual(`Replaces the SDK in DIR (default: the current directory) with the one in this binary. The plugin's own code
and dependencies are kept; edits to the SDK's files are not.`,
			`rowel plugin update-sdk patience`,
			command.ExitDone, command.ExitUsage, "65 DIR has no copy of the SDK, or is not writable"),
		Flags:  []cli.Flag{command.JSONFlag()},
		Before: command.Args(0, 1),
		Action: pluginUpdateSDK,
	}
}

func pluginUpdateSDK(c *cli.Context) error {
	dir := cmp.Or(c.Args().First(), ".")
	next, err := scaffold.UpdateSDK(dir)
	if err != nil {
		return err
	}
	return command.Printf(c, updateSDKOutput{dir, view.OrNull(next)},
		"Updated the SDK in %s: run %s there\n", dir, cmp.Or(next, "rowel plugin build"))
}
