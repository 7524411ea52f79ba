package authcmd

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/oidc"
)

// Login returns the command "rowel login".
func Login() *cli.Command {
	return &cli.Command{
		Name:      "login",
		Category:  command.CategoryCluster,
		Usage:     "save credentials for a remote cluster",
		ArgsUsage: "ADDRESSES",
		Description: command.Manual(`Verifies your credentials with a controller, and saves them in ROWEL_LOGIN or ~/.config/rowel/login.json. Later
commands need no --address, and use TLS for every host:port. ADDRESSES is a comma-separated list of controllers.
Without --cert, reads an API token from "rowel token create" on standard input, or with --ca an ID token from your
site's OpenID Connect (OIDC) provider. If the ID token lacks a claim, add a space and the access token on the same
line. No login is needed on a controller's own machine.`,
			`rowel login ctl-1.example.org:6817
			rowel login ctl-1.example.org:6817 --ca ca.pem < id-token
			rowel login ctl-1.example.org:6817 --ca ca.pem --cert ann.pem --key ann.key`,
			command.ExitDone, "1 authentication failed: the cluster rejected the token or certificate", command.ExitUsage,
			"65 a file cannot be read", command.ExitUnavailable),
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name:  "ca",
				Usage: "`FILE` CA certificate of the cluster; required with --cert or an ID token (default: none)",
			},
			&cli.StringFlag{Name: "cert", Usage: "`FILE` your client certificate, for mutual TLS (default: use a token)"},
			&cli.StringFlag{Name: "key", Usage: "`FILE` private key of the client certificate (default: none)"},
			remote.RetryTimeoutFlag(),
		},
		Before: command.Args(1, 1),
		Action: runLogin,
	}
}

func runLogin(c *cli.Context) error {
	l := &remote.Login{Addresses: command.SplitList(c.Args().First())}
	if err := readCredentials(c, l); err != nil {
		return err
	}
	if err := useRenewal(c.Context, l); err != nil {
		return err
	}
	options, err := l.Options()
	if err != nil {
		return err
	}
	client, err := api.New(l.Addresses, append(slices.Clip(options), api.WithRetryTimeout(c.Duration("retry-timeout")))...)
	if err != nil {
		return command.UsageErrorf("login: %w", err)
	}
	defer client.Close()
	status, err := client.Status(c.Context)
	if err != nil {
		return err
	}
	l.Cluster = status.GetCluster()
	if err := l.Save(); err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.App.Writer, "Logged in to cluster %s as %s with the role %s\n", l.Cluster,
		status.GetUser(), status.GetUserRole())
	return err
}

// readCredentials fills in the login from the certificate flags, or else from a token on standard input.
func readCredentials(c *cli.Context, l *remote.Login) (err error) {
	given := 0
	for _, name := range []string{"ca", "cert", "key"} {
		if c.String(name) != "" {
			given++
		}
	}
	switch given {
	case 0:
		l.Token, err = ReadSecret(c, "Token")
		return err
	case 1, 2:
		if given == 2 || c.String("ca") == "" {
			return command.UsageErrorf("login: invalid combination of options: use --ca, --cert and --key for a " +
				"certificate, or only --ca for an ID token")
		}
	}
	ca, err := inputfile.ReadSmallText(c.String("ca"))
	if err != nil {
		return core.Errorf(core.Invalid, "%w", err)
	}
	l.CA = string(ca)
	if given == 1 {
		line, err := ReadSecret(c, "ID token")
		l.Token = strings.Join(strings.Fields(line), oidc.TokenSeparator)
		return err
	}
	if l.Cert, err = filepath.Abs(c.String("cert")); err == nil {
		l.Key, err = filepath.Abs(c.String("key"))
	}
	return err
}
