// Package configcmd has the subcommands of "rowel config" that concern the shared settings.
package configcmd

import (
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
)

// packagedConfig is the file that the systemd units name.
const packagedConfig = "/etc/rowel/config.hcl"

// Commands returns the subcommands.
func Commands() []*cli.Command {
	return []*cli.Command{exportCommand(), applyCommand(), rollbackCommand(), showCommand(), adoptCommand()}
}

// printableLines is view.Printable for a text whose lines and tabs matter.
func printableLines(text string) string {
	lines := strings.Split(strings.NewReplacer("\t", "    ", "\r\n", "\n").Replace(text), "\n")
	return strings.Join(view.List(lines, view.Printable), "\n")
}

func configFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "config", Aliases: []string{"f"}, Value: packagedConfig,
		Usage: "`FILE` the machine's configuration file (default: " + packagedConfig + ")",
	}
}
