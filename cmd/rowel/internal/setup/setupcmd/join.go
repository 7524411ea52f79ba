package setupcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/enrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/authcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
)

// joinOutput is the JSON output of join.
type joinOutput struct {
	Role    string `json:"role"`    // controller or agent
	Name    string `json:"name"`    // name in the certificate
	Cluster string `json:"cluster"` // cluster name
	CA      string `json:"ca"`      // path of the CA certificates
	Cert    string `json:"cert"`    // path of the certificate
	Key     string `json:"key"`     // path of the private key
	Changed bool   `json:"changed"` // a file was written
}

// Join returns the command "rowel join".
func Join() *cli.Command {
	return &cli.Command{
		Name:      "join",
		Category:  command.CategoryDaemons,
		Usage:     "set up this machine as a controller, node or login node",
		ArgsUsage: "ADDRESSES",
		Description: command.Manual(`Asks for a join token, or reads it from standard input. It creates a private key, and has a controller at ADDRESSES sign a
certificate for it. The key never leaves this machine. "rowel init" prints the command and the token.

With --as, it then checks ports, the clock and UIDs, completes /etc/rowel/config.hcl, and starts the units. That
requires root, systemd and the package. It can be repeated without a token.
Without --as, it only prints the lines for the configuration. Diskless nodes enrol by themselves: see "rowel join-token --image".`,
			`rowel join ctl-1.example.org:6817 --dir /etc/rowel/tls
			ssh ctl-1 rowel join-token agent n129 | rowel join ctl-1.example.org:6817`,
			command.ExitDone, "1 the token is invalid or does not cover the name, the name is in use, or the clock is wrong", command.ExitUsage,
			command.ExitUnavailable, "73 a file cannot be written", "78 invalid configuration"),
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name: "dir", Value: "/etc/rowel/tls",
				Usage: "`DIR` directory for the certificate, the key and ca.pem (default: /etc/rowel/tls)",
			},
			&cli.StringFlag{Name: "name", Usage: "`NAME` to enrol as (default: the host name, or without --as the token's only name)"},
			&cli.StringFlag{Name: "as", Usage: "`ROLES` comma-separated: controller, node, login (default: only get the certificate)"},
			advertiseFlag(), remote.RetryTimeoutFlag(), command.JSONFlag(),
		},
		Before: command.Args(1, 1),
		Action: runJoin,
	}
}

func runJoin(c *cli.Context) error {
	cluster := setup.Cluster{Addresses: command.SplitList(c.Args().First()), RetryTimeout: c.Duration("retry-timeout")}
	if _, err := client.New(cluster.Addresses); err != nil {
		return command.UsageErrorf("join: %w", err)
	}
	switch roles := command.SplitList(c.String("as")); {
	case c.IsSet("advertise") && !slices.Contains(roles, setup.Controller):
		return command.UsageErrorf("join: --advertise requires --as controller")
	case c.IsSet("as") && c.IsSet("dir"):
		return command.UsageErrorf("join: --dir conflicts with --as, which uses the paths of the configuration")
	case c.IsSet("as"):
		return joinAs(c, cluster, roles)
	}
	token, err := authcmd.ReadSecret(c, "Token")
	if err != nil {
		return err
	}
	if _, err := client.TokenPin(token); err != nil {
		return err
	}
	dir, err := filepath.Abs(c.String("dir"))
	if err == nil {
		err = os.MkdirAll(dir, 0o700) // fail before the single-use token is spent
	}
	if err != nil {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	host, _ := os.Hostname() // without one, the controller asks for --name
	_, key, err := pki.NewKey()
	if err != nil {
		return err
	}
	request := enrol.Request{
		Controllers: cluster.Addresses, RetryTimeout: cluster.RetryTimeout, Token: token, Key: key, Names: enrol.Names(host), PrefersToken: true,
	}
	if name := c.String("name"); name != "" {
		request.Names, request.PrefersToken = []string{name}, false
	}
	enrolled, err := request.Do(c.Context)
	if err != nil {
		return err
	}
	out := joinOutput{
		Role: enrolled.GetRole(), Name: enrolled.GetName(), Cluster: enrolled.GetCluster(),
		CA: filepath.Join(dir, caFile), Cert: filepath.Join(dir, enrolled.GetName()+".pem"),
		Key: filepath.Join(dir, enrolled.GetName()+".key"), Changed: true,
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

func joinAs(c *cli.Context, cluster setup.Cluster, roles []string) error {
	unknown := func(role string) bool { return role != setup.Controller && role != setup.Node && role != setup.Login }
	if len(roles) == 0 || slices.ContainsFunc(roles, unknown) {
		return command.UsageErrorf("join: invalid --as %.80q: give controller, node or login, or several with commas", c.String("as"))
	}
	m := machineOf(c)
	m.Roles = roles
	controllers, err := m.Join(c.Context, cluster, func() (string, error) { return authcmd.ReadSecret(c, "Token") })
	if err != nil {
		return err
	}
	availability := "high availability needs 3"
	switch {
	case controllers.Reachable < controllers.All:
		availability = fmt.Sprintf(`only %d can be reached: see "rowel member list"`, controllers.Reachable)
	case controllers.All >= 3:
		availability = "it is highly available"
	}
	out := joinOutput{string(m.Holder.Role), m.Holder.Name, m.Holder.Cluster, m.Files.CA, m.Files.Cert, m.Files.Key, m.Changed}
	return command.Printf(c, out, "%s has joined cluster %s as %s. Controllers: %d; %s.\nNext, as a user on a login node: rowel run -- hostname\n",
		out.Name, out.Cluster, strings.Join(roles, ","), controllers.All, availability)
}
