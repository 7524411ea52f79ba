package authcmd

import (
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

// joinOutput is the JSON output of join.
type joinOutput struct {
	Role    string `json:"role"`    // controller or agent
	Name    string `json:"name"`    // name in the certificate
	Cluster string `json:"cluster"` // cluster name
	CA      string `json:"ca"`      // path of the CA certificates
	Cert    string `json:"cert"`    // path of the certificate
	Key     string `json:"key"`     // path of the private key
}

// Join returns the command "rowel join".
func Join() *cli.Command {
	return &cli.Command{
		Name:      "join",
		Category:  command.CategoryDaemons,
		Usage:     "get this machine's certificate with a join token",
		ArgsUsage: "ADDRESSES",
		Description: command.Manual(`Reads a join token from standard input, creates a private key, and has a controller at ADDRESSES sign a
certificate for it. The key never leaves this machine. Prints the lines for the configuration. An agent with
tls.join_token_file does this by itself.`,
			`rowel join ctl-1.example.org:6817 --dir /etc/rowel/tls
			ssh ctl-1 rowel join-token agent n129 | rowel join ctl-1.example.org:6817`,
			command.ExitDone, "1 the token is invalid or does not cover the name, or the name is in use", command.ExitUsage,
			command.ExitUnavailable, "73 a file cannot be written"),
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name: "dir", Value: "/etc/rowel/tls",
				Usage: "`DIR` directory for the certificate, the key and ca.pem (default: /etc/rowel/tls)",
			},
			&cli.StringFlag{Name: "name", Usage: "`NAME` to enrol as (default: the token's name, or the host name for a host list)"},
			remote.PatienceFlag(), command.JSONFlag(),
		},
		Before: command.Args(1, 1),
		Action: runJoin,
	}
}

func runJoin(c *cli.Context) error {
	token, err := readSecret(c, "Token")
	if err != nil {
		return err
	}
	pin, err := api.TokenPin(token)
	if err != nil {
		return err
	}
	dir, err := filepath.Abs(c.String("dir"))
	if err == nil {
		err = os.MkdirAll(dir, 0o700) // fail before the single-use token is spent
	}
	if err != nil {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	key, request, err := pki.NewRequest()
	if err != nil {
		return err
	}
	client, err := api.NewClient(command.SplitList(c.Args().First()), c.Duration("patience"),
		api.WithTLS((&pki.Trust{Pin: pin}).Client(nil)))
	if err != nil {
		return command.UsageErrorf("join: %w", err)
	}
	defer client.Close()
	host, _ := os.Hostname() // without one, the controller asks for --name
	enrolled, err := client.EnrolAs(c.Context,
		&wire.EnrolRequest{Secret: token, Request: request, Name: c.String("name"), DefaultName: host})
	if err != nil {
		return err
	}
	out := joinOutput{
		Role: enrolled.GetRole(), Name: enrolled.GetName(), Cluster: enrolled.GetCluster(),
		CA: filepath.Join(dir, caFile), Cert: filepath.Join(dir, enrolled.GetName()+".pem"),
		Key: filepath.Join(dir, enrolled.GetName()+".key"),
	}
	for _, file := range []struct {
		path     string
		contents []byte
		mode     os.FileMode
	}{{out.Key, key, 0o600}, {out.CA, enrolled.GetAuthorities(), 0o644}, {out.Cert, enrolled.GetCertificate(), 0o644}} {
		if err := command.ReplaceFile(file.path, file.contents, file.mode); err != nil {
			return err
		}
	}
	return command.Printf(c, out,
		"# %s %s of cluster %s\nname    = %q\ncluster = %q\ntls {\n  ca   = %q\n  cert = %q\n  key  = %q\n}\n",
		out.Role, out.Name, out.Cluster, out.Name, out.Cluster, out.CA, out.Cert, out.Key)
}
