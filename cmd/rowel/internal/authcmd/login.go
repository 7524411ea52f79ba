package authcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/inputfile"
)

// Login returns the command "rowel login".
func Login() *cli.Command {
	return &cli.Command{
		Name:      "login",
		Category:  command.CategoryCluster,
		Usage:     "reach a cluster from another machine",
		ArgsUsage: "ADDRESSES",
		Description: command.Manual(`Remembers who you are to a cluster, in ~/.config/rowel/login.json or where ROWEL_LOGIN says, once a controller has
taken it. From then on commands need no --address, and speak TLS to any controller by host:port. ADDRESSES are controllers
by commas. Reads a token of rowel token create from standard input, unless you have a certificate; with --ca alone it is an ID
token of your site's OpenID provider. On a controller's own machine nobody need log in.`,
			`rowel login ctl-1.example.org:6817
			rowel login ctl-1.example.org:6817 --ca ca.pem < id-token
			rowel login ctl-1.example.org:6817 --ca ca.pem --cert ann.pem --key ann.key`,
			command.ExitDone, "1 the cluster does not take the token or certificate", command.ExitUsage,
			"65 a file cannot be read", command.ExitUnavailable),
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "ca", Usage: "`FILE` the certificate of the cluster's authority"},
			&cli.StringFlag{Name: "cert", Usage: "`FILE` your certificate"},
			&cli.StringFlag{Name: "key", Usage: "`FILE` its key"},
			remote.PatienceFlag(),
		},
		Before: command.Args(1, 1),
		Action: runLogin,
	}
}

// Logout returns the command "rowel logout".
func Logout() *cli.Command {
	return &cli.Command{
		Name:        "logout",
		Category:    command.CategoryCluster,
		Usage:       "forget what login remembered",
		Description: command.Manual("Removes the file that login wrote.", "rowel logout", command.ExitDone, command.ExitUsage),
		Before:      command.Args(0, 0),
		Action: func(c *cli.Context) error {
			if err := os.Remove(remote.LoginPath()); err != nil && !errors.Is(err, os.ErrNotExist) {
				return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
			}
			return nil
		},
	}
}

func runLogin(c *cli.Context) error {
	l := &remote.Login{Addresses: command.SplitList(c.Args().First())}
	if err := readCredentials(c, l); err != nil {
		return err
	}
	options, err := l.Options()
	if err != nil {
		return err
	}
	client, err := api.NewClient(l.Addresses, c.Duration("patience"), options...)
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
	_, err = fmt.Fprintf(c.App.Writer, "Logged in to cluster %s as %s, whose role is %s\n", l.Cluster,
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
		l.Token, err = readSecret(c, "Token")
		return err
	case 1, 2:
		if given == 2 || c.String("ca") == "" {
			return command.UsageErrorf("login: a certificate takes --ca, --cert and --key, an ID token --ca alone")
		}
	}
	ca, err := inputfile.ReadSmall(c.String("ca"))
	if err != nil {
		return core.Errorf(core.Invalid, "%w", err)
	}
	l.CA = string(ca)
	if given == 1 {
		l.Token, err = readSecret(c, "ID token")
		return err
	}
	if l.Cert, err = filepath.Abs(c.String("cert")); err == nil {
		l.Key, err = filepath.Abs(c.String("key"))
	}
	return err
}
