package main

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// login is what this user's commands show controllers over TCP. It lies in a file of its
// owner's alone.
type login struct {
	Addresses []string `json:"addresses"` // where to go when nothing else is said
	Cluster   string   `json:"cluster"`
	CA        string   `json:"ca,omitempty"`    // PEM; a token of the cluster's knows the authority itself
	Token     string   `json:"token,omitempty"` // or a certificate
	Cert      string   `json:"cert,omitempty"`  // a file: it may be renewed
	Key       string   `json:"key,omitempty"`
}

func loginCommand() *cli.Command {
	return &cli.Command{
		Name:      "login",
		Category:  categoryCluster,
		Usage:     "reach a cluster from another machine",
		ArgsUsage: "ADDRESSES",
		Description: manual(`Remembers who you are to a cluster, in ~/.config/rowel/login.json or where ROWEL_LOGIN says, once a controller has
taken it. From then on commands need no --address, and speak TLS to any controller by host:port. ADDRESSES are controllers
by commas. Reads a token of rowel token create from standard input, unless you have a certificate; with --ca alone it is an ID
token of your site's OpenID provider. On a controller's own machine nobody need log in.`,
			`rowel login ctl-1.example.org:6817
			rowel login ctl-1.example.org:6817 --ca ca.pem < id-token
			rowel login ctl-1.example.org:6817 --ca ca.pem --cert ann.pem --key ann.key`,
			exitDone, "1 the cluster does not take the token or certificate", exitUsage, "65 a file cannot be read", exitUnavailable),
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "ca", Usage: "`FILE` the certificate of the cluster's authority"},
			&cli.StringFlag{Name: "cert", Usage: "`FILE` your certificate"},
			&cli.StringFlag{Name: "key", Usage: "`FILE` its key"},
			patienceFlag(),
		},
		Action: runLogin,
	}
}

func logoutCommand() *cli.Command {
	return &cli.Command{
		Name:        "logout",
		Category:    categoryCluster,
		Usage:       "forget what login remembered",
		Description: manual("Removes the file that login wrote.", "rowel logout", exitDone, exitUsage),
		Action: func(c *cli.Context) error {
			if err := wantArgs(c, 0, 0); err != nil {
				return err
			}
			if err := os.Remove(loginPath()); err != nil && !errors.Is(err, os.ErrNotExist) {
				return &exitError{code: core.ExitCannotOpen, err: err}
			}
			return nil
		},
	}
}

func runLogin(c *cli.Context) error {
	if err := wantArgs(c, 1, 1); err != nil {
		return err
	}
	l := &login{Addresses: splitList(c.Args().First())}
	if err := readCredentials(c, l); err != nil {
		return err
	}
	options, err := l.options()
	if err != nil {
		return err
	}
	client, err := api.NewClient(l.Addresses, c.Duration("patience"), options...)
	if err != nil {
		return usageErrorf("login: %w", err)
	}
	defer client.Close()
	status, err := client.Status(c.Context)
	if err != nil {
		return err
	}
	l.Cluster = status.GetCluster()
	if err := l.save(); err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.App.Writer, "Logged in to cluster %s as %s, whose role is %s\n", l.Cluster, status.GetUser(), status.GetUserRole())
	return err
}

// readCredentials finds out what to show: the certificate that was named, or else a token.
func readCredentials(c *cli.Context, l *login) (err error) {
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
			return usageErrorf("login: a certificate takes --ca, --cert and --key, an ID token --ca alone")
		}
	}
	authority, err := inputfile.ReadSmall(c.String("ca"))
	if err != nil {
		return core.Errorf(core.Invalid, "%w", err)
	}
	l.CA = string(authority)
	if given == 1 {
		l.Token, err = readSecret(c, "ID token")
		return err
	}
	if l.Cert, err = filepath.Abs(c.String("cert")); err == nil {
		l.Key, err = filepath.Abs(c.String("key"))
	}
	return err
}

// loginPath returns where the login is, or will be.
func loginPath() string {
	if path := os.Getenv("ROWEL_LOGIN"); path != "" {
		return path
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "" // without a home nobody is logged in
	}
	return filepath.Join(dir, "rowel", "login.json")
}

func (l *login) save() error {
	path := loginPath()
	if path == "" {
		return usageErrorf("login: there is no home directory: set ROWEL_LOGIN to a file")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return &exitError{code: core.ExitCannotOpen, err: err}
	}
	contents, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return err
	}
	return replaceFile(path, append(contents, '\n'), 0o600)
}

// savedLogin returns what login remembered, nil if nobody is logged in.
func savedLogin() (*login, error) {
	path := loginPath()
	contents, err := inputfile.ReadJSON(path)
	if path == "" || errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	l := &login{}
	if err == nil {
		err = json.Unmarshal(contents, l)
	}
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read the login %s: %w. rowel login makes it anew", path, err)
	}
	return l, nil
}

// options returns how a client shows who this is.
func (l *login) options() ([]api.Option, error) {
	if l.Token != "" && l.CA == "" {
		pin, err := api.TokenPin(l.Token)
		trust := &pki.Trust{Cluster: l.Cluster, Pin: pin}
		return []api.Option{api.WithTLS(trust.Client(nil)), api.WithToken(l.Token)}, err
	}
	trust, err := pki.ReadTrust(l.Cluster, []byte(l.CA))
	if err != nil {
		return nil, err
	}
	if l.Token != "" {
		return []api.Option{api.WithTLS(trust.Client(nil)), api.WithToken(l.Token)}, nil
	}
	own, err := inputfile.ReadKeyPair(l.Cert, l.Key)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read certificate %s and key %s: %s", l.Cert, l.Key, strings.TrimPrefix(err.Error(), "tls: "))
	}
	return []api.Option{api.WithTLS(trust.Client(func() *tls.Certificate { return &own }))}, nil
}
