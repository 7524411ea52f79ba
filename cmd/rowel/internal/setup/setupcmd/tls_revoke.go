package setupcmd

import (
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
)

// revocationsOutput is the JSON output of tls revoke and tls revoked.
type revocationsOutput struct {
	Revocations []revocationOutput `json:"revocations"` // entries of the revocation list
}

type revocationOutput struct {
	Role      *string   `json:"role"`       // role of the holder; null if only the serial number is known
	Name      *string   `json:"name"`       // name of the holder; null if unknown
	Serial    *string   `json:"serial"`     // serial number in hex; null if unknown
	All       bool      `json:"all"`        // covers every certificate issued to the name until revoked_at
	Reason    string    `json:"reason"`     // text of --reason
	By        string    `json:"by"`         // user who revoked it
	RevokedAt time.Time `json:"revoked_at"` // time of the revocation
	ExpiresAt time.Time `json:"expires_at"` // time at which this entry expires
}

func tlsRevokeCommand() *cli.Command {
	return &cli.Command{
		Name:      "revoke",
		Usage:     "revoke certificates by file, serial number or name",
		ArgsUsage: "[FILE... | controller|agent|user NAMES]",
		Description: command.Manual(`Revokes certificates on all controllers and ends their open streams within seconds. A file or serial number
also covers the earlier and later certificates with the same key. NAMES, a host list or comma-separated users,
covers every certificate issued to them so far. This cannot be undone: issue a new certificate instead.
Requires the admin role.`,
			`rowel tls revoke tls/n007.pem --reason "disk sent for repair"
			rowel tls revoke agent 'n[008-009]' --reason stolen
			rowel tls revoke --serial 52:9f:04:c1`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, "65 a file holds no certificate of this cluster",
			command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringFlag{Name: "serial", Usage: "`LIST` comma-separated serial numbers in hex (default: none)"},
			&cli.StringFlag{Name: "reason", Usage: "`TEXT` stored with the revocation (default: none)"},
			command.JSONFlag(),
		),
		Action: tlsRevoke,
	}
}

func tlsRevoke(c *cli.Context) error {
	request, err := revokeRequest(c)
	if err != nil {
		return err
	}
	return remote.Do(c, func(cluster *client.Client) error {
		added, notes, err := cluster.RevokeCertificates(c.Context, request)
		if err != nil {
			return err
		}
		defer command.WarnAll(c.App.ErrWriter, notes)
		return writeRevocations(c, added)
	})
}

func revokeRequest(c *cli.Context) (r client.RevokeRequest, err error) {
	r.Serials, r.Reason = command.SplitList(c.String("serial")), c.String("reason")
	for _, serial := range r.Serials {
		if _, err := pki.ParseSerial(serial); err != nil {
			return r, command.UsageErrorf("%s: %w", command.Name(c), err)
		}
	}
	if role := pki.Role(c.Args().First()); slices.Contains(pki.Roles(), role) {
		if err := command.WantArgs(c, 2, 2); err != nil {
			return r, err
		}
		r.Role = string(role)
		r.Names, err = holderNames(c, role, c.Args().Get(1))
		return r, err
	}
	if c.NArg() == 0 && len(r.Serials) == 0 {
		return r, command.UsageErrorf("%s: missing certificate: give files, a role and names, or --serial", command.Name(c))
	}
	for _, file := range c.Args().Slice() {
		certs, err := readCertificates(file)
		if err != nil {
			return r, err
		}
		if certs[0].IsCA {
			return r, core.Errorf(core.Invalid, "%s: a CA cannot be revoked: remove it from tls.ca instead", file)
		}
		r.Certificates = append(r.Certificates, certs[0].Raw)
	}
	return r, nil
}

func tlsRevokedCommand() *cli.Command {
	return &cli.Command{
		Name:  "revoked",
		Usage: "list revoked certificates",
		Description: command.Manual("Prints the cluster's revocation list. Requires the operator role.",
			"rowel tls revoked", command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(func(c *cli.Context, cluster *client.Client) error {
			list, err := cluster.Revocations(c.Context)
			if err != nil {
				return err
			}
			return writeRevocations(c, list)
		}),
	}
}

func writeRevocations(c *cli.Context, list []core.Revocation) error {
	output := revocationsOutput{Revocations: []revocationOutput{}}
	t := view.NewTable(view.Left("ROLE"), view.Left("NAME"), view.Left("SERIAL"), view.Left("REVOKED"), view.Left("BY"),
		view.Left("REASON"))
	for _, r := range list {
		out := revocationOutput{
			Role: view.OrNull(r.Role), Name: view.OrNull(r.Name), Serial: view.OrNull(r.Serial), All: r.All,
			Reason: r.Reason, By: r.By, RevokedAt: r.RevokedAt, ExpiresAt: r.ExpiresAt,
		}
		output.Revocations = append(output.Revocations, out)
		if r.All {
			r.Serial = "all"
		}
		t.Add(view.OrDash(out.Role), view.OrDash(out.Name), r.Serial, notation.Time(r.RevokedAt), r.By, r.Reason)
	}
	return command.PrintTable(c, output, t)
}
