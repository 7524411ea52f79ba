package configcmd

import (
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/wire"
)

// exportOutput is the JSON output of config export.
type exportOutput struct {
	Version     uint64       `json:"version"`               // counts from 1; 0: none was published
	By          string       `json:"by"`                    // the user who published it
	PublishedAt time.Time    `json:"published_at,omitzero"` // when that was
	Text        string       `json:"text"`                  // the document
	Differences []difference `json:"differences"`           // the machines that differ from it
}

// publishOutput is the JSON output of config apply and config rollback.
type publishOutput struct {
	Version     uint64       `json:"version"`     // the newest one, after the command
	Changed     bool         `json:"changed"`     // the text differs from the previous version, also with --dry-run
	Diff        string       `json:"diff"`        // in unified format
	Differences []difference `json:"differences"` // the machines that differ from it when the command ends
}

type difference struct {
	Kind  string `json:"kind"`  // pending, blocked, failed, silent, unfollowed, override, own or missing
	Hosts string `json:"hosts"` // host list
	Text  string `json:"text"`  // the warning of rowel status
}

func differencesOf(findings []*wire.SettingsFinding) []difference {
	list := []difference{}
	for _, f := range findings {
		list = append(list, difference{Kind: f.GetKind(), Hosts: f.GetHosts(), Text: f.GetText()})
	}
	return list
}

func exportCommand() *cli.Command {
	return &cli.Command{
		Name:  "export",
		Usage: "print the shared settings",
		Description: command.Manual(`Prints the document that the cluster's controllers and agents follow, for "rowel config apply".
Requires the admin role. See docs/configuration.md.`,
			`rowel config export >shared.hcl`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(export),
	}
}

func export(c *cli.Context, cluster *client.Client) error {
	settings, findings, err := cluster.SharedSettings(c.Context, false)
	if err != nil {
		return err
	}
	if settings.Version == 0 && !c.Bool("json") {
		command.Warn(c.App.ErrWriter, `this cluster has no shared settings: run "rowel config adopt" on a controller`)
	}
	out := exportOutput{
		Version: settings.Version, By: settings.By, PublishedAt: settings.At, Text: settings.Text, Differences: differencesOf(findings),
	}
	return command.Printf(c, out, "%s", settings.Text)
}

func publishFlags() []cli.Flag {
	return remote.Flags(
		&cli.BoolFlag{Name: "dry-run", Usage: "validate and show the difference, and publish nothing"},
		&cli.DurationFlag{
			Name: "wait", Value: 5 * time.Minute,
			Usage: "`TIME` to wait until the running daemons have applied the version; 0s does not wait (default: 5m)",
		},
		command.JSONFlag(),
	)
}

const exitNotApplied = "1 refused, or published although a running daemon has not applied it"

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
		present, _, err := cluster.SharedSettings(c.Context, false)
		if err != nil {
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

// readDocument refuses an empty file, which a failed generator leaves.
func readDocument(c *cli.Context, path string) (string, error) {
	var contents []byte
	var err error
	if path == "-" {
		contents, err = io.ReadAll(io.LimitReader(c.App.Reader, core.MaxSharedSettingsBytes+1))
	} else {
		contents, err = inputfile.Read(path, core.MaxSharedSettingsBytes)
	}
	if err != nil {
		return "", err
	}
	text := string(inputfile.TrimBOM(contents))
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

func rollbackCommand() *cli.Command {
	return &cli.Command{
		Name:  "rollback",
		Usage: "take the last change of the shared settings back",
		Description: command.Manual(`Publishes the previous text as a new version, as "rowel config apply" would. Each repetition goes one
change further back, up to ten. Requires root on a controller.`,
			`rowel config rollback`,
			command.ExitDone, exitNotApplied, command.ExitUsage, command.ExitUnavailable),
		Flags:  publishFlags(),
		Before: command.Args(0, 0),
		Action: remote.Action(rollback),
	}
}

func rollback(c *cli.Context, cluster *client.Client) error {
	present, _, err := cluster.SharedSettings(c.Context, false)
	if err != nil {
		return err
	}
	if len(present.Earlier) == 0 {
		return core.Refuse(core.Conflict, "settings_no_earlier")
	}
	err = publish(c, cluster, present, present.Earlier[0], func() error { return cluster.RollBackSettings(c.Context, present.Version) })
	warnOfDrains(c, cluster, present)
	return err
}

// publish shows the difference, stores the next text, and waits for the daemons. It also waits if the text is the present one.
func publish(c *cli.Context, cluster *client.Client, present core.SharedSettings, next string, store func() error) error {
	out := publishOutput{Version: present.Version, Diff: sharedconf.Diff(present.Version, present.Text, next), Differences: []difference{}}
	out.Changed = next != present.Text
	// A reconfiguration changes such a command together with the automation that runs it.
	if changed := sharedconf.ChangedImportedCommands(present.Text, next); len(changed) > 0 && present.Version > 0 {
		return core.Errorf(core.Conflict, "this would add or remove the command %s of slurm.conf without its automation: "+
			`change slurm.conf, and run "scontrol reconfigure"`, strings.Join(changed, ", "))
	}
	if !c.Bool("json") {
		if _, err := io.WriteString(c.App.Writer, printableLines(out.Diff)); err != nil {
			return err
		}
	}
	if c.Bool("dry-run") {
		return command.Printf(c, out, "The settings are valid. Nothing was published.\n")
	}
	summary := fmt.Sprintf("Version %d is unchanged.", out.Version)
	if out.Changed {
		if err := store(); err != nil {
			return err
		}
		out.Version++
		summary = fmt.Sprintf("Version %d is published.", out.Version)
	}
	if c.Duration("wait") <= 0 {
		return command.Printf(c, out, "%s\n", summary)
	}

	restarted := restartedHosts{}
	findings, err := awaitDaemons(c.Context, cluster, c.Duration("wait"), restarted)
	if err != nil {
		return fmt.Errorf(`%s Check its effect with "rowel status": %w`, summary, err)
	}
	out.Differences = differencesOf(findings)
	for _, finding := range findings {
		command.Warn(c.App.ErrWriter, "warning: "+view.Printable(finding.GetText()))
	}
	isUnapplied := hasKind(findings, core.SettingsPending, core.SettingsBlocked, core.SettingsFailed) ||
		restarted.hasSilent(findings)
	if !isUnapplied {
		summary += " Every running daemon that follows the shared settings has it."
	}
	if err := command.Printf(c, out, "%s\n", summary); err != nil || !isUnapplied {
		return err
	}
	return core.Errorf(core.Conflict, `not every daemon has applied version %d: "rowel status" names them until they have`, out.Version)
}
