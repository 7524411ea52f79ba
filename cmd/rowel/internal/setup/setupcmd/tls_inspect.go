package setupcmd

import (
	"crypto/x509"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// certificatesOutput is the JSON output of tls inspect.
type certificatesOutput struct {
	Certificates []certificateOutput `json:"certificates"` // all certificates in the files
}

type certificateOutput struct {
	File        string    `json:"file"`       // path of the file
	Role        string    `json:"role"`       // authority (a CA), controller, agent or user
	Name        *string   `json:"name"`       // name of the holder; null for a CA
	Cluster     *string   `json:"cluster"`    // cluster name; null for a CA that is not bound to a cluster
	Hosts       []string  `json:"hosts"`      // host names and addresses
	NotBefore   time.Time `json:"not_before"` // start of validity
	NotAfter    time.Time `json:"not_after"`  // end of validity
	Expired     bool      `json:"expired"`    // not_after has passed
	Fingerprint string    `json:"sha256"`     // fingerprint
	Serial      string    `json:"serial"`     // serial number in hex
}

func tlsInspectCommand(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "inspect",
		Usage:     "show the holder, expiry and serial number of certificate files",
		ArgsUsage: "FILE...",
		Description: command.Manual("Prints a line for each certificate in the files.",
			`rowel tls inspect /etc/rowel/tls/*.pem`,
			"0 all are valid", "1 one has expired, or is not valid yet", command.ExitUsage, "65 a file has no certificate"),
		Flags:  []cli.Flag{command.JSONFlag()},
		Before: command.Args(1, -1),
		Action: func(c *cli.Context) error {
			output, invalid := certificatesOutput{Certificates: []certificateOutput{}}, false
			for _, file := range c.Args().Slice() {
				certs, err := readCertificates(file)
				if err != nil {
					return err
				}
				for _, cert := range certs {
					out, err := toCertificateOutput(file, cert, now())
					if err != nil {
						return core.Errorf(core.Invalid, "%s: %w", file, err)
					}
					invalid = invalid || out.Expired || now().Before(out.NotBefore)
					output.Certificates = append(output.Certificates, out)
				}
			}
			if err := writeCertificates(c, output); err != nil || !invalid {
				return err
			}
			return command.ExitWith(core.ExitFailure)
		},
	}
}

func readCertificates(file string) ([]*x509.Certificate, error) {
	text, err := inputfile.ReadSmallText(file)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	certs, err := pki.ReadCertificates(text)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%s: %w", file, err)
	}
	return certs, nil
}

func toCertificateOutput(file string, cert *x509.Certificate, now time.Time) (certificateOutput, error) {
	out := certificateOutput{
		File: file, Role: "authority", Hosts: append([]string{}, cert.DNSNames...), Fingerprint: pki.Fingerprint(cert),
		NotBefore: cert.NotBefore.UTC(), NotAfter: cert.NotAfter.UTC(), Expired: now.After(cert.NotAfter),
		Serial: pki.Serial(cert),
	}
	for _, ip := range cert.IPAddresses {
		out.Hosts = append(out.Hosts, ip.String())
	}
	if cert.IsCA {
		if len(cert.URIs) == 1 {
			out.Cluster = view.OrNull(cert.URIs[0].Host)
		}
		return out, nil
	}
	holder, err := pki.HolderOf(cert)
	out.Role, out.Name, out.Cluster = string(holder.Role), &holder.Name, &holder.Cluster
	return out, err
}

func writeCertificates(c *cli.Context, output certificatesOutput) error {
	t := view.NewTable(
		view.Left("ROLE"), view.Left("NAME"), view.Left("CLUSTER"), view.Left("EXPIRES"), view.Left("HOSTS"),
		view.Left("FILE"), view.Left("SERIAL"),
	)
	for _, cert := range output.Certificates {
		expires := cert.NotAfter.Format(time.DateOnly)
		if cert.Expired {
			expires += " (expired)"
		}
		t.Add(cert.Role, view.OrDash(cert.Name), view.OrDash(cert.Cluster), expires, strings.Join(cert.Hosts, ","), cert.File,
			cert.Serial)
	}
	return command.PrintTable(c, output, t)
}
