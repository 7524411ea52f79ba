package setupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// File names in the CA directory.
const (
	caFile    = "ca.pem"
	caKeyFile = "ca.key"
)

const oneDay = 24 * time.Hour

// TLS returns the command "rowel tls".
func TLS(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "tls",
		Category: command.CategoryDaemons,
		Usage:    "manage the CA and the certificates of controllers, agents and users",
		Subcommands: []*cli.Command{
			tlsInitCommand(now), tlsIssueCommand(now), tlsRenewCommand(now), tlsInspectCommand(now),
			tlsListCommand(), tlsRevokeCommand(), tlsRevokedCommand(),
		},
	}
}

func caDirFlag() cli.Flag {
	return &cli.StringFlag{Name: "dir", Value: "tls", Usage: "`DIR` directory of the CA's ca.pem and ca.key (default: tls)"}
}

func daysFlag(days int) cli.Flag {
	usage := fmt.Sprintf("`N` days until the certificate expires (default: %d)", days)
	return &cli.IntFlag{Name: "days", Value: days, Usage: usage}
}

func lifetimeFlag() cli.Flag {
	return &cli.DurationFlag{Name: "for", Usage: "`TIME` lifetime of the certificate, such as 12h (default: --days)"}
}

// validity returns the certificate lifetime given by --days or --for.
func validity(c *cli.Context) (time.Duration, error) {
	if c.IsSet("for") {
		if c.IsSet("days") || c.Duration("for") < time.Second {
			return 0, command.UsageErrorf("%s: --for must be at least 1s, and conflicts with --days", command.Name(c))
		}
		return c.Duration("for"), nil
	}
	if days := c.Int("days"); days >= 1 && days <= 36500 {
		return time.Duration(days) * oneDay, nil
	}
	return 0, command.UsageErrorf("%s: invalid --days: use a number from 1 to 36500", command.Name(c))
}

// filesOutput is the JSON output of tls init, tls issue and tls renew.
type filesOutput struct {
	Files []string `json:"files"` // paths of the written files
}

func printFiles(c *cli.Context, files []string) error {
	output := filesOutput{Files: append([]string{}, files...)}
	return command.Printf(c, output, "wrote %s\n", strings.Join(files, ", "))
}

func tlsInitCommand(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "init",
		Usage:     "create a CA for a cluster",
		ArgsUsage: "CLUSTER",
		Description: command.Manual(`Writes ca.pem, which all controllers, agents and clients need, and ca.key, which signs certificates. The key
gives full control of the cluster: copy it to controllers only, for join tokens and automatic renewal.
CLUSTER is the cluster's name in the configuration.`,
			`rowel tls init prod
			rowel tls init prod --dir /root/rowel-ca`,
			command.ExitDone, command.ExitUsage, "73 a file exists or cannot be written"),
		Flags:  []cli.Flag{caDirFlag(), daysFlag(setup.CADays), command.JSONFlag()},
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error {
			lifetime, err := validity(c)
			if err != nil {
				return err
			}
			cert, key, err := pki.NewAuthority(c.Args().First(), now(), lifetime)
			if err != nil {
				return command.UsageErrorf("%s: %w", command.Name(c), err)
			}
			files, err := writeKeyPair(filepath.Join(c.String("dir"), strings.TrimSuffix(caFile, ".pem")), cert, key)
			if err != nil {
				return err
			}
			return printFiles(c, files)
		},
	}
}

func tlsIssueCommand(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "issue",
		Usage:     "issue certificates for controllers, agents or users",
		ArgsUsage: "controller|agent|user NAMES",
		Description: command.Manual(`Writes NAME.pem and NAME.key to the CA's directory for each name. NAMES is a host list of configured
controller or agent names, or comma-separated users. A certificate is valid for one role and name.`,
			`rowel tls issue controller 'ctl-[1-3]'
			rowel tls issue agent 'n[001-128]'
			rowel tls issue user ann --days 30`,
			command.ExitDone, command.ExitUsage, "65 the CA is missing or has expired",
			"73 a file exists or cannot be written"),
		Flags: []cli.Flag{
			caDirFlag(), daysFlag(365), lifetimeFlag(),
			&cli.StringFlag{Name: "host", Usage: "`LIST` comma-separated host names and addresses, which only clients such as curl verify (default: none)"},
			&cli.StringFlag{Name: "cluster", Usage: "`NAME` cluster name in the certificate (default: the CA's cluster)"},
			command.JSONFlag(),
		},
		Before: command.Args(2, 2),
		Action: func(c *cli.Context) error { return tlsIssue(c, now()) },
	}
}

func tlsIssue(c *cli.Context, now time.Time) error {
	lifetime, err := validity(c)
	if err != nil {
		return err
	}
	ca, err := readCA(c.String("dir"))
	if err != nil {
		return err
	}
	role, cluster := pki.Role(c.Args().First()), cmp.Or(c.String("cluster"), ca.Cluster())
	names, err := holderNames(c, role, c.Args().Get(1))
	if err != nil {
		return err
	}
	for _, name := range names { // write all or none
		if err := (pki.Holder{Cluster: cluster, Role: role, Name: name}).Validate(); err != nil {
			return err
		}
		if err := checkAbsent(filepath.Join(c.String("dir"), name)); err != nil {
			return err
		}
	}
	var written []string
	for _, name := range names {
		signer, key, err := pki.NewKey()
		if err != nil {
			return err
		}
		terms := pki.Terms{
			Holder: pki.Holder{Cluster: cluster, Role: role, Name: name},
			Hosts:  command.SplitList(c.String("host")), Life: lifetime,
		}
		cert, err := ca.Issue(terms, signer.Public(), now)
		if err != nil {
			return err
		}
		files, err := writeKeyPair(filepath.Join(c.String("dir"), name), cert, key)
		if err != nil {
			return err
		}
		written = append(written, files...)
	}
	return printFiles(c, written)
}

// holderNames expands a host list. User names may contain characters that host names cannot.
func holderNames(c *cli.Context, role pki.Role, list string) ([]string, error) {
	if users := command.SplitList(list); role == pki.User && len(users) > 0 && !strings.Contains(list, "[") {
		return slices.Compact(slices.Sorted(slices.Values(users))), nil
	}
	names, err := core.ExpandHosts(list)
	if err != nil {
		return nil, command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	return names, nil
}

func tlsRenewCommand(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "renew",
		Usage:     "renew certificate files with the CA key",
		ArgsUsage: "FILE...",
		Description: command.Manual(`Replaces each certificate with a new one for the same name and key. The private key is not needed. Daemons
reload changed files without dropping connections. Controllers with tls.ca_key renew their own and the agents'
certificates automatically.`,
			`rowel tls renew tls/ctl-1.pem tls/n*.pem`,
			command.ExitDone, command.ExitUsage, "65 a file holds no certificate, or the CA is missing",
			"73 a file cannot be written"),
		Flags:  []cli.Flag{caDirFlag(), daysFlag(365), lifetimeFlag(), command.JSONFlag()},
		Before: command.Args(1, -1),
		Action: func(c *cli.Context) error {
			lifetime, err := validity(c)
			if err != nil {
				return err
			}
			ca, err := readCA(c.String("dir"))
			if err != nil {
				return err
			}
			for _, file := range c.Args().Slice() {
				certs, err := readCertificates(file)
				if err != nil {
					return err
				}
				renewed, err := ca.Renew(certs[0], lifetime, now())
				if err != nil {
					return core.Errorf(core.Invalid, "%s: %w", file, err)
				}
				if err := command.ReplaceFile(file, renewed, 0o644); err != nil {
					return err
				}
			}
			return printFiles(c, c.Args().Slice())
		},
	}
}

func readCA(dir string) (*pki.Authority, error) {
	cert, err := inputfile.ReadSmallText(filepath.Join(dir, caFile))
	if err == nil {
		var key []byte
		if key, err = inputfile.ReadSmallText(filepath.Join(dir, caKeyFile)); err == nil {
			return pki.ReadAuthority(cert, key)
		}
	}
	return nil, core.Errorf(core.Invalid, `read the CA: %w; create one with "rowel tls init", or give its directory with --dir`, err)
}

// checkAbsent fails if path.pem or path.key exists.
func checkAbsent(path string) error {
	for _, file := range []string{path + ".pem", path + ".key"} {
		if _, err := os.Lstat(file); !errors.Is(err, os.ErrNotExist) {
			return &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("%s already exists: remove it, or use another --dir", file)}
		}
	}
	return nil
}

// writeKeyPair writes a certificate and its key. It fails if either file exists.
func writeKeyPair(path string, cert, key []byte) ([]string, error) {
	if err := checkAbsent(path); err != nil {
		return nil, err
	}
	files := []string{path + ".pem", path + ".key"}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	if err := command.ReplaceFile(files[1], key, 0o600); err != nil {
		return nil, err
	}
	return files, command.ReplaceFile(files[0], cert, 0o644)
}
