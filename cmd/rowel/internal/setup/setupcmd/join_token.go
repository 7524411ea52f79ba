package setupcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/authcmd"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// JoinToken returns the command "rowel join-token".
func JoinToken() *cli.Command {
	return &cli.Command{
		Name:      "join-token",
		Category:  command.CategoryCluster,
		Usage:     "create a token with which machines get their certificates",
		ArgsUsage: "controller|agent NAMES",
		Description: command.Manual(`Creates a join token and prints it once. Machines pass it to "rowel join", or agents read it from
tls.join_token_file. NAMES is one controller or a host list of agents. Each name can enrol once, or with
--reusable at every boot. "rowel token list" and "rowel token revoke" manage join tokens too.
--image writes a reusable token for compute nodes into their image, with config.hcl and an enabled agent, and does
not print it. Repeat it to renew the token. Requires the admin role, and tls.ca_key on the controllers.`,
			`rowel join-token agent n129
			rowel join-token agent 'n[001-500]' --image /srv/images/compute
			rowel join-token controller ctl-4 --for 24h`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringFlag{Name: "image", Usage: "`DIR` root directory of diskless nodes to write the files to (default: print the token)"},
			&cli.BoolFlag{Name: "reusable", Usage: "let each agent enrol repeatedly, for diskless nodes (default: once)"},
			&cli.DurationFlag{
				Name:  "for",
				Usage: "`TIME` until the token expires, at most 168h (default: 1h); with --reusable at most 8784h (default: 8760h)",
			},
			&cli.StringFlag{Name: "comment", Usage: "`TEXT` shown by token list (default: none)"},
			command.JSONFlag(),
		),
		Before: command.Args(2, 2),
		Action: func(c *cli.Context) error {
			role := c.Args().First()
			if role == core.TokenUser {
				return command.UsageErrorf(`join-token: users need an API token: run "rowel token create %s"`, c.Args().Get(1))
			}
			wanted := api.TokenRequest{
				Role: role, Name: c.Args().Get(1), Life: c.Duration("for"), Reusable: c.Bool("reusable"), Comment: c.String("comment"),
			}
			if c.IsSet("image") {
				return writeImage(c, wanted)
			}
			return authcmd.CreateToken(c, wanted)
		},
	}
}
