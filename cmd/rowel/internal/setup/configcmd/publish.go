package configcmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// publishOutput is the JSON output of config apply and config rollback.
type publishOutput struct {
	Version     uint64       `json:"version"`     // the newest one, after the command
	Changed     bool         `json:"changed"`     // the text differs from the previous version, also with --dry-run
	Diff        string       `json:"diff"`        // in unified format
	Differences []difference `json:"differences"` // the machines that differ from it when the command ends
}

type difference struct {
	Kind  string `json:"kind"`  // pending, blocked, failed, silent, unfollowed, override, own, missing or lost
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
