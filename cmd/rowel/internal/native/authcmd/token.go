package authcmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// tokenCreateOutput is the JSON output of token create and join-token.
type tokenCreateOutput struct {
	Token  tokenOutput `json:"token"`  // the new token
	Secret string      `json:"secret"` // the token's secret, which is shown only once; empty with --image
}

// tokensOutput is the JSON output of token list.
type tokensOutput struct {
	Tokens []tokenOutput `json:"tokens"` // your tokens, or all tokens for an admin
}

type tokenOutput struct {
	ID        string     `json:"id"`         // token ID, for token revoke
	Role      string     `json:"role"`       // user for an API token; controller or agent for a join token
	Name      string     `json:"name"`       // user or machine that the token is for
	Most      *string    `json:"most"`       // highest role granted; null: the user's own role
	Comment   string     `json:"comment"`    // text of --comment
	CreatedBy string     `json:"created_by"` // user who created it
	CreatedAt *time.Time `json:"created_at"` // time of creation
	ExpiresAt *time.Time `json:"expires_at"` // time of expiry
	Hosts     *string    `json:"hosts"`      // host list of a join token; null if it is for one name and one use
	Reusable  bool       `json:"reusable"`   // each host can enrol repeatedly
	ActsFor   *string    `json:"acts_for"`   // self, users or root: for whom an API token can act; null for a join token

	InEffect string `json:"role_in_effect,omitempty"` // only in token list: the role that an API token gives now
}

func toTokenOutput(t core.Token) tokenOutput {
	return tokenOutput{
		ID: t.ID, Role: t.Role, Name: t.Name, Most: view.OrNull(t.Most), Comment: t.Comment, CreatedBy: t.CreatedBy,
		CreatedAt: view.TimeOrNull(t.CreatedAt), ExpiresAt: view.TimeOrNull(t.ExpiresAt),
		Hosts: view.OrNull(t.Hosts), Reusable: t.Reusable, ActsFor: view.OrNull(t.ActsFor),
	}
}

// OutputWithoutSecret returns the JSON output for a new token whose secret was written to a file.
func OutputWithoutSecret(t core.Token) any { return tokenCreateOutput{Token: toTokenOutput(t)} }

// Token returns the command "rowel token".
func Token() *cli.Command {
	return &cli.Command{
		Name:        "token",
		Category:    command.CategoryCluster,
		Usage:       "create API tokens; list and revoke API and join tokens",
		Subcommands: []*cli.Command{tokenCreateCommand(), tokenListCommand(), tokenRevokeCommand()},
	}
}

func tokenCreateCommand() *cli.Command {
	return &cli.Command{
		Name:      "create",
		Usage:     "create an API token",
		ArgsUsage: "[USER]",
		Description: command.Manual(`Creates an expiring API token for USER (default: you) and prints it once. "rowel login" stores it. Tokens for
other users require the admin role. So does --acts-for, with which a portal's token acts for the user that a REST
request names: see docs/rest-api.md.`,
			`rowel token create
			rowel token create grafana --role viewer --for 8760h --comment "dashboard"`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringFlag{Name: "role", Usage: "`ROLE` highest role granted: viewer, user, operator or admin (default: the user's role)"},
			&cli.StringFlag{Name: "acts-for", Usage: "`self|users|root` for whom the token can act; users excludes root, and makes user the default role (default: self)"},
			&cli.DurationFlag{Name: "for", Usage: "`TIME` until the token expires, at most 8784h (default: 720h)"},
			&cli.StringFlag{Name: "comment", Usage: "`TEXT` shown by token list (default: none)"},
			command.JSONFlag(),
		),
		Before: command.Args(0, 1),
		Action: func(c *cli.Context) error {
			if strings.Contains(c.Args().First(), ",") {
				return command.UsageErrorf("%s: a token is for one user: create one for each", command.Name(c))
			}
			return CreateToken(c, api.TokenRequest{
				Name: c.Args().First(), Most: c.String("role"), Comment: c.String("comment"), Life: c.Duration("for"), ActsFor: c.String("acts-for"),
			})
		},
	}
}

// CheckLife returns a usage error if --for is below a second.
func CheckLife(c *cli.Context) error {
	if life := c.Duration("for"); c.IsSet("for") && life < time.Second {
		return command.UsageErrorf("%s: invalid --for %s: give at least 1s", command.Name(c), life)
	}
	return nil
}

// CreateToken creates a token, and prints it with its secret.
func CreateToken(c *cli.Context, wanted api.TokenRequest) error {
	if err := CheckLife(c); err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		token, secret, err := client.CreateToken(c.Context, wanted)
		if err != nil {
			return err
		}
		remote.WarnOfToken(c.Context, c.App.ErrWriter, client, token)
		if c.Bool("json") {
			return view.WriteJSON(c.App.Writer, tokenCreateOutput{toTokenOutput(token), secret})
		}
		command.Warn(c.App.ErrWriter,
			fmt.Sprintf("token %s for %s %s, valid until %s. The secret is shown only once:", token.ID, token.Role, token.Name, notation.Time(token.ExpiresAt)))
		_, err = fmt.Fprintln(c.App.Writer, secret)
		return err
	})
}

func tokenListCommand() *cli.Command {
	return &cli.Command{
		Name:  "list",
		Usage: "list your tokens, or all tokens as an admin",
		Description: command.Manual("Lists API and join tokens, without their secrets. SUBJECT says if a token acts for users or for root.", "rowel token list",
			command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			tokens, err := client.Tokens(c.Context)
			if err != nil {
				return err
			}
			roles, err := client.TokenRoles(c.Context)
			if err != nil {
				return err
			}
			output := tokensOutput{Tokens: []tokenOutput{}}
			t := view.NewTable(
				view.Left("TOKEN"), view.Left("SUBJECT"), view.Left("ROLE"), view.Left("EXPIRES"), view.Left("CREATED-BY"),
				view.Left("COMMENT"),
			)
			for _, token := range tokens {
				out := toTokenOutput(token)
				out.InEffect = roles[token.ID]
				output.Tokens = append(output.Tokens, out)
				role := view.OrDash(out.Most)
				if out.Most != nil { // the user's own role may be lower
					role = cmp.Or(out.InEffect, role)
				}
				holder := token.Role + " " + token.Name
				if token.Reusable {
					holder += " (reusable)"
				}
				if token.ActsFor != "" && token.ActsFor != core.ActsForSelf {
					holder += " (acts for " + token.ActsFor + ")"
				}
				t.Add(token.ID, holder, role, notation.Time(token.ExpiresAt),
					token.CreatedBy, token.Comment)
			}
			return command.PrintTable(c, output, t)
		}),
	}
}

func tokenRevokeCommand() *cli.Command {
	return &cli.Command{
		Name:      "revoke",
		Usage:     "revoke an API or join token",
		ArgsUsage: "TOKEN",
		Description: command.Manual(`Revokes the token with the ID TOKEN, as "rowel token list" shows it. Certificates that a join token was
exchanged for stay valid: see "rowel tls revoke".`,
			"rowel token revoke k3v9qz7a2m",
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(),
		Before: command.Args(1, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			return client.RevokeToken(c.Context, c.Args().First())
		}),
	}
}
