package authcmd

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
)

// tokenCreateOutput is the JSON output of token create and join-token.
type tokenCreateOutput struct {
	Token  tokenOutput `json:"token"`
	Secret string      `json:"secret"` // shown only once
}

type tokensOutput struct {
	Tokens []tokenOutput `json:"tokens"`
}

type tokenOutput struct {
	ID        string     `json:"id"`
	Role      string     `json:"role"` // user, controller, agent
	Name      string     `json:"name"`
	Most      *string    `json:"most"` // highest role granted; null: the user's own role
	Comment   string     `json:"comment"`
	CreatedBy string     `json:"created_by"`
	CreatedAt *time.Time `json:"created_at"`
	ExpiresAt *time.Time `json:"expires_at"`
}

func toTokenOutput(t core.Token) tokenOutput {
	return tokenOutput{
		ID: t.ID, Role: t.Role, Name: t.Name, Most: view.OrNull(t.Most), Comment: t.Comment, CreatedBy: t.CreatedBy,
		CreatedAt: view.TimeOrNull(t.CreatedAt), ExpiresAt: view.TimeOrNull(t.ExpiresAt),
	}
}

// Token returns the command "rowel token".
func Token() *cli.Command {
	return &cli.Command{
		Name:        "token",
		Category:    command.CategoryCluster,
		Usage:       "make, list and revoke tokens, by which people log in from other machines",
		Subcommands: []*cli.Command{tokenCreateCommand(), tokenListCommand(), tokenRevokeCommand()},
	}
}

func tokenCreateCommand() *cli.Command {
	return &cli.Command{
		Name:      "create",
		Usage:     "make a token",
		ArgsUsage: "[USER]",
		Description: command.Manual(`Prints a secret that is USER, or you, to the cluster until it expires: rowel login takes it. Nobody can see it again.
Only admins make tokens of others.`,
			`rowel token create
			rowel token create grafana --role viewer --for 8760h --comment "dashboard"`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringFlag{Name: "role", Usage: "`ROLE` the most that it is good for: viewer, user, operator, admin; default: all that the user may"},
			&cli.DurationFlag{Name: "for", Usage: "`TIME` how long; default: 720h, at most 8784h"},
			&cli.StringFlag{Name: "comment", Usage: "`TEXT` what it is for"},
			command.JSONFlag(),
		),
		Before: command.Args(0, 1),
		Action: func(c *cli.Context) error {
			return createToken(c,
				api.NewToken{Name: c.Args().First(), Most: c.String("role"), Comment: c.String("comment"), Life: c.Duration("for")})
		},
	}
}

// JoinToken returns the command "rowel join-token".
func JoinToken() *cli.Command {
	return &cli.Command{
		Name:      "join-token",
		Category:  command.CategoryCluster,
		Usage:     "make a token with which a machine joins",
		ArgsUsage: "controller|agent NAME",
		Description: command.Manual(`Prints a secret with which rowel join gets the certificate of this one controller or agent, once and in time. It takes an
admin, and controllers with tls.ca_key.`,
			`rowel join-token agent n129
			rowel join-token controller ctl-4 --for 24h`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(&cli.DurationFlag{Name: "for", Usage: "`TIME` how long it can be used; default: 1h, at most 168h"},
			command.JSONFlag()),
		Before: command.Args(2, 2),
		Action: func(c *cli.Context) error {
			role := c.Args().First()
			if role == core.TokenUser {
				return command.UsageErrorf("join-token: people do not join but log in: rowel token create %s", c.Args().Get(1))
			}
			return createToken(c, api.NewToken{Role: role, Name: c.Args().Get(1), Life: c.Duration("for")})
		},
	}
}

func createToken(c *cli.Context, wanted api.NewToken) error {
	if c.IsSet("for") && wanted.Life < time.Second {
		return command.UsageErrorf("%s: --for %s is no time for which a token could be good: give at least 1s",
			command.Name(c), wanted.Life)
	}
	return remote.Do(c, func(client *api.Client) error {
		token, secret, err := client.CreateToken(c.Context, wanted)
		if err != nil {
			return err
		}
		if c.Bool("json") {
			return view.WriteJSON(c.App.Writer, tokenCreateOutput{toTokenOutput(token), secret})
		}
		command.Warn(c.App.ErrWriter,
			fmt.Sprintf("token %s for %s %s, until %s. This is the only time that you see it:", token.ID, token.Role, token.Name, notation.Time(token.ExpiresAt)))
		_, err = fmt.Fprintln(c.App.Writer, secret)
		return err
	})
}

func tokenListCommand() *cli.Command {
	return &cli.Command{
		Name:  "list",
		Usage: "list your tokens, or everybody's as an admin",
		Description: command.Manual("Lists tokens, never their secrets.", "rowel token list",
			command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			tokens, err := client.Tokens(c.Context)
			if err != nil {
				return err
			}
			output := tokensOutput{Tokens: []tokenOutput{}}
			t := view.NewTable(
				view.Left("TOKEN"), view.Left("FOR"), view.Left("ROLE"), view.Left("EXPIRES"), view.Left("MADE-BY"),
				view.Left("COMMENT"),
			)
			for _, token := range tokens {
				out := toTokenOutput(token)
				output.Tokens = append(output.Tokens, out)
				t.Add(token.ID, token.Role+" "+token.Name, view.OrDash(out.Most), notation.Time(token.ExpiresAt),
					token.CreatedBy, token.Comment)
			}
			if c.Bool("json") {
				return view.WriteJSON(c.App.Writer, output)
			}
			return t.Write(c.App.Writer, true)
		}),
	}
}

func tokenRevokeCommand() *cli.Command {
	return &cli.Command{
		Name:      "revoke",
		Usage:     "make a token worth nothing",
		ArgsUsage: "TOKEN",
		Description: command.Manual("TOKEN is what rowel token list shows. It takes effect at once on every controller that is caught up.",
			"rowel token revoke k3v9qz7a2m",
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(),
		Before: command.Args(1, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			return client.RevokeToken(c.Context, c.Args().First())
		}),
	}
}
