package setupcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core/api/client"
)

// agentCertificatesOutput is the JSON output of tls list.
type agentCertificatesOutput struct {
	Certificates []*view.Certificate `json:"certificates"` // the latest certificate of each agent
}

func tlsListCommand() *cli.Command {
	return &cli.Command{
		Name:  "list",
		Usage: "list the certificates of all agents",
		Description: command.Manual(`Prints the certificate that each agent last presented or was issued, including the agents of login nodes.
STATE is valid, expiring (in the last sixth of its lifetime), expired or revoked.`,
			"rowel tls list", command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(remote.StaleFlag(), command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(tlsList),
	}
}

func tlsList(c *cli.Context, cluster *client.Client) error {
	_, certs, err := cluster.NodesAndCertificates(c.Context, c.Bool("stale"))
	if err != nil {
		return err
	}
	output := agentCertificatesOutput{Certificates: []*view.Certificate{}}
	t := view.NewTable(view.Left("NAME"), view.Left("ROLE"), view.Left("STATE"), view.Left("EXPIRES"), view.Left("SERIAL"))
	for _, cert := range certs {
		output.Certificates = append(output.Certificates, view.ToCertificate(cert))
		t.Add(cert.Name, cert.Role, string(cert.State), notation.Time(cert.ExpiresAt), cert.Serial)
	}
	return command.PrintTable(c, output, t)
}
