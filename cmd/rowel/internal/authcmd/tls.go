package authcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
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
		Usage:    "make and look at the certificates by which controllers, agents and people are known",
		Subcommands: []*cli.Command{
			tlsInitCommand(now), tlsIssueCommand(now), tlsRenewCommand(now), tlsInspectCommand(now),
		},
	}
}

func caDirFlag() cli.Flag {
	return &cli.StringFlag{Name: "dir", Value: "tls", Usage: "`DIR` where the authority is, ca.pem and ca.key"}
}

func daysFlag(days int) cli.Flag {
	return &cli.IntFlag{Name: "days", Value: days, Usage: "`N` how long the certificate is valid"}
}

// validity returns the certificate lifetime given by --days.
func validity(c *cli.Context) (time.Duration, error) {
	if days := c.Int("days"); days >= 1 && days <= 36500 {
		return time.Duration(days) * oneDay, nil
	}
	return 0, command.UsageErrorf("%s: --days is a number from 1 to 36500", command.Name(c))
}

// filesOutput is the JSON output of tls init, issue and renew.
type filesOutput struct {
	Files []string `json:"files"` // paths written
}

func printFiles(c *cli.Context, files []string) error {
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, filesOutput{Files: append([]string{}, files...)})
	}
	_, err := fmt.Fprintln(c.App.Writer, "wrote "+strings.Join(files, ", "))
	return err
}

func tlsInitCommand(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "init",
		Usage:     "make an authority for a cluster",
		ArgsUsage: "CLUSTER",
		Description: command.Manual(`Writes ca.pem, which every controller, agent and client needs, and ca.key, which signs certificates: whoever has it
can be anybody in the cluster, so keep it off the cluster's machines. CLUSTER is the name in the configuration.`,
			`rowel tls init prod
			rowel tls init prod --dir /root/rowel-ca`,
			command.ExitDone, command.ExitUsage, "73 a file is there already, or cannot be written"),
		Flags:  []cli.Flag{caDirFlag(), daysFlag(3650), command.JSONFlag()},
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
		Usage:     "make a certificate for a controller, agent or user",
		ArgsUsage: "controller|agent|user NAMES",
		Description: command.Manual(`Writes NAME.pem and NAME.key beside the authority's. NAMES are those in the configuration of the controllers or agents,
as a host list, or a user's name. Certificates hold for this role and name alone; host names do not matter to Rowel.`,
			`rowel tls issue controller 'ctl-[1-3]'
			rowel tls issue agent 'n[001-128]'
			rowel tls issue user ann --days 30`,
			command.ExitDone, command.ExitUsage, "65 there is no such authority, or it has expired",
			"73 a file is there already, or cannot be written"),
		Flags: []cli.Flag{
			caDirFlag(), daysFlag(365),
			&cli.StringFlag{Name: "host", Usage: "`LIST` names and addresses by commas, for programs such as curl that compare them"},
			&cli.StringFlag{Name: "cluster", Usage: "`NAME` of the cluster; default: the one that the authority was made for"},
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
	role, cluster := pki.Role(c.Args().First()), c.String("cluster")
	if cluster == "" {
		cluster = ca.Cluster()
	}
	names := []string{c.Args().Get(1)}
	if role != pki.User {
		if names, err = core.ExpandHosts(names[0]); err != nil {
			return command.UsageErrorf("%s: %w", command.Name(c), err)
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

func tlsRenewCommand(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "renew",
		Usage:     "make certificates valid for longer",
		ArgsUsage: "FILE...",
		Description: command.Manual(`Replaces each certificate by one that says the same, for the same key, which is not needed for it. Daemons read
certificates again when they change, and at SIGHUP; no connection is dropped.`,
			`rowel tls renew tls/ctl-1.pem tls/n*.pem`,
			command.ExitDone, command.ExitUsage, "65 a file is no certificate, or there is no such authority",
			"73 a file cannot be written"),
		Flags:  []cli.Flag{caDirFlag(), daysFlag(365), command.JSONFlag()},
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
	cert, err := inputfile.ReadSmall(filepath.Join(dir, caFile))
	if err == nil {
		var key []byte
		if key, err = inputfile.ReadSmall(filepath.Join(dir, caKeyFile)); err == nil {
			return pki.ReadAuthority(cert, key)
		}
	}
	return nil, core.Errorf(core.Invalid, "read the authority: %w. rowel tls init makes one, --dir says where it is", err)
}

// writeKeyPair writes a certificate and its key. It fails if either file exists.
func writeKeyPair(path string, cert, key []byte) ([]string, error) {
	files := []string{path + ".pem", path + ".key"}
	for _, file := range files {
		if _, err := os.Lstat(file); !errors.Is(err, os.ErrNotExist) {
			return nil,
				&command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("%s is there already, and was left as it is: remove it, or give another --dir", file)}
		}
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	if err := command.ReplaceFile(files[1], key, 0o600); err != nil {
		return nil, err
	}
	return files, command.ReplaceFile(files[0], cert, 0o644)
}
