package configcmd

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup"
)

// adoptOutput is the JSON output of config adopt.
type adoptOutput struct {
	Version   uint64   `json:"version"`   // of the shared settings, after the command
	Diff      string   `json:"diff"`      // what was added to them, in unified format
	Moved     []string `json:"moved"`     // the keys that were removed from the file, because they are shared
	Kept      []string `json:"kept"`      // the keys that could be shared, and stay in the file
	Changed   bool     `json:"changed"`   // the file or the shared settings were changed, or would be with --dry-run
	Restarted bool     `json:"restarted"` // the machine's daemons were restarted
}

func adoptCommand() *cli.Command {
	return &cli.Command{
		Name:  "adopt",
		Usage: "have this machine follow the shared settings, and on a controller share its own",
		Description: command.Manual(`Run it as root on one controller first: that publishes the controller's keys, and those that "rowel init --from"
has imported. Then run it on each other machine, or repeat "rowel join" there. It sets shared_settings = true in the file,
removes the keys that are now shared with the same value, and restarts the packaged units. Jobs keep running.
On a controller, repeat it to share keys that were added to the file. See docs/configuration.md.`,
			`rowel config adopt --dry-run`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable, "73 a file cannot be written",
			"78 invalid configuration"),
		Flags: []cli.Flag{
			configFlag(),
			&cli.BoolFlag{Name: "dry-run", Usage: "show what would be shared and removed, and change nothing"},
			command.JSONFlag(),
		},
		Before: command.Args(0, 0),
		Action: adopt,
	}
}

func adopt(c *cli.Context) error {
	host, err := setup.HostOf(c.String("config"))
	if err != nil {
		return err
	}
	m := &setup.Machine{Host: host, Warn: func(text string) { command.Warn(c.App.ErrWriter, "warning: "+text) }}
	done, err := m.Adopt(c.Context, c.Bool("dry-run"))
	if err != nil {
		return err
	}
	out := adoptOutput{
		Version: done.Version, Diff: done.Diff, Moved: append([]string{}, done.Moved...), Kept: append([]string{}, done.Kept...),
		Changed: m.Changed, Restarted: done.Restarted,
	}
	text := printableLines(done.Diff)
	if len(done.Moved) > 0 {
		text += fmt.Sprintf("Shared, and no longer in %s: %s\n", c.String("config"), strings.Join(done.Moved, ", "))
	}
	if len(done.Kept) > 0 {
		text += fmt.Sprintf("Still set by this machine alone: %s\n", strings.Join(done.Kept, ", "))
	}
	if done.Proposal != "" {
		text += "To share them, add this with \"rowel config apply\" on a controller, and repeat:\n" + printableLines(done.Proposal)
	}
	switch {
	case c.Bool("dry-run"):
		text += "Nothing was changed.\n"
	case done.NeedsRestart:
		text += fmt.Sprintf("Restart this machine's daemons: then they follow version %d of the shared settings.\n", done.Version)
	default:
		text += fmt.Sprintf("%s follows version %d of the shared settings.\n", m.Holder.Name, done.Version)
	}
	return command.Printf(c, out, "%s", text)
}
