package configcmd

import (
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/wire"
)

func applyCommand() *cli.Command {
	return &cli.Command{
		Name:      "apply",
		Usage:     "validate the shared settings in a file, show the difference and publish them",
		ArgsUsage: "FILE",
		Description: command.Manual(`Requires root on a controller, because these settings name programs that run as root. A daemon whose
keys change restarts itself, the controllers one at a time. Jobs keep running. A daemon that cannot apply the version keeps
its last good one, and "rowel status" names it. A file without an imported block keeps the present one. "-" reads standard input.`,
			`rowel config apply --dry-run shared.hcl
			rowel config apply shared.hcl`,
			command.ExitDone, exitNotApplied, command.ExitUsage, "65 the file is invalid or unreadable", command.ExitUnavailable),
		Flags:  publishFlags(),
		Before: command.Args(1, 1),
		Action: apply,
	}
}

func apply(c *cli.Context) error {
	text, err := readDocument(c, c.Args().First())
	if err != nil {
		return &command.ExitError{Code: core.ExitBadInput, Err: err}
	}
	return remote.Do(c, func(cluster *client.Client) error {
		present, findings, err := cluster.SharedSettings(c.Context, false)
		if err != nil {
			return err
		}
		if err := checkLostCopies(text, findings); err != nil {
			return err
		}
		whole, err := sharedconf.KeepImport(text, present.Text)
		if err == nil {
			err = sharedconf.Check(c.Args().First(), whole)
		}
		if err != nil {
			return &command.ExitError{Code: core.ExitBadInput, Err: err}
		}
		if sharedconf.ChangesImport(present.Text, whole) {
			command.Warn(c.App.ErrWriter, "warning: this changes the block imported, which has the settings of slurm.conf: if your "+
				"file is older than the last reconfiguration, delete that block from it")
		}
		warnOfUnknownNodes(c, cluster, whole)
		return publish(c, cluster, present, whole, func() error { return cluster.PublishSettings(c.Context, present.Version, whole) })
	})
}

// checkLostCopies refuses a text that would replace the only copies of the settings, unless it is one of them.
func checkLostCopies(text string, findings []*wire.SettingsFinding) (refusal error) {
	for _, finding := range findings {
		if finding.GetKind() != core.SettingsLost {
			continue
		}
		if finding.GetDigest() == sharedconf.Digest(text) {
			return nil
		}
		refusal = core.Errorf(core.Conflict, "%s", finding.GetText())
	}
	return refusal
}

// readDocument refuses an empty file, which a failed generator leaves.
func readDocument(c *cli.Context, path string) (string, error) {
	var contents []byte
	var err error
	if path == "-" {
		contents, err = io.ReadAll(io.LimitReader(inputfile.Text(c.App.Reader), core.MaxSharedSettingsBytes+1))
	} else {
		contents, err = inputfile.ReadText(path, core.MaxSharedSettingsBytes)
	}
	if err != nil {
		return "", err
	}
	text := string(contents)
	if err := sharedconf.CheckSyntax(path, text); err != nil {
		return "", err
	}
	switch {
	case sharedconf.IsBlank(text):
		return "", fmt.Errorf("%s is empty, and nothing was changed: to remove all settings, give a file with an empty block controllers {}", path)
	case !utf8.ValidString(text):
		return "", fmt.Errorf("%s is not UTF-8: save it in that encoding", path)
	}
	return text, nil
}
