package plugincmd

import (
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginnames"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/shipped"
	api "github.com/rowelhq/rowel/core/api/client"
)

// pluginSetupOutput is the JSON output of plugin setup.
type pluginSetupOutput struct {
	Activated []string `json:"activated"` // the plugins that were not active, or have gained grants
}

func pluginSetupCommand() *cli.Command {
	return &cli.Command{
		Name:  "setup",
		Usage: "activate the standard health checks, and reruns after a node's fault",
		Description: command.Manual(`Does what "rowel init" does for a new cluster. It activates the check kernel on all nodes, gpu and
infiniband on the nodes with that hardware, and heal without the grant to reboot. Each check only warns about a node until
it has passed there once. A plugin that is already active keeps its settings; heal gains the grants for reruns.
See docs/failures.md.`,
			`rowel plugin setup`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(pluginSetup),
	}
}

func pluginSetup(c *cli.Context, client *api.Client) error {
	changed, err := shipped.SetUpChecks(c, client)
	if err != nil {
		return err
	}
	output := pluginSetupOutput{Activated: append([]string{}, changed...)}
	if len(changed) == 0 {
		return command.Printf(c, output, "Already set up\n")
	}
	pluginnames.WarnOfEffects(c, client, changed...)
	return command.Printf(c, output, "Activated %s\n", strings.Join(changed, ", "))
}
