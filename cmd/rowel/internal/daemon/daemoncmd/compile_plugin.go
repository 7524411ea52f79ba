package daemoncmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core/plugin"
)

const compilePluginName = "compile-plugin"

// CompilePlugin returns the hidden command that a controller starts to compile a plugin.
func CompilePlugin() *cli.Command {
	return &cli.Command{
		Name:      compilePluginName,
		Hidden:    true,
		Usage:     "compile a module from standard input into a code cache (internal, started by controllers)",
		ArgsUsage: "CACHE SHA256",
		Action: func(c *cli.Context) error {
			return command.ExitWith(plugin.RunCompiler(c.Context, c.Args().Slice(), c.App.Reader, c.App.Writer))
		},
	}
}
